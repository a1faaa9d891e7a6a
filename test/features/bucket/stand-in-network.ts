/** Replaces `fetch` and the environment for one test, so that no request leaves the process. */
import type { TestContext } from "node:test";
import { openStore } from "../../../src/features/bucket/stores/open-store.ts";
import type { StoreAddress } from "../../../src/features/bucket/stores/store-address.ts";
import type { Timers } from "../../../src/platform/platform.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";

export const ok = (etag = '"1"'): Response => new Response("", { headers: { etag } });
export const refuse = (status: number, code: string, headers = {}, message = ""): Response =>
  new Response(`<Error><Code>${code}</Code><Message>${message}</Message></Error>`, {
    status,
    headers,
  });

export function standInNetwork(
  t: TestContext,
  variables: Readonly<Record<string, string>>,
  answer: (request: Request, now: number) => Response | Promise<Response>,
) {
  const time = new VirtualTime({ seed: 1 });
  const requests: Request[] = [];
  const { env } = process;
  t.after(() => (process.env = env));
  process.env = { ...variables };
  t.mock.method(globalThis, "fetch", async (url: URL, init: RequestInit) => {
    requests.push(new Request(url, init));
    return answer(requests.at(-1)!, time.now);
  });
  // Pauses pass at once. Time limits, which are 10 s or 30 s, are left pending.
  const timers: Timers = {
    ...time.timers,
    afterPoll: (run) => void setImmediate(run),
    after(delayMs, run) {
      const isPause = delayMs < 10_000 || delayMs === 15_000;
      if (isPause) setImmediate(() => time.advance(time.now + delayMs));
      return time.timers.after(delayMs, run);
    },
  };
  const { clock, ids, random } = time.node("a");
  const platform = { clock, ids, random, timers };
  const open = (address: Partial<StoreAddress> = {}) => {
    const store = openStore({ url: "s3://shop/prod", ...address }, platform);
    t.after(() => store.close());
    return store;
  };
  return { open, requests, time, platform };
}
