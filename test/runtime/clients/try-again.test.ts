/** An outage behind `auth` means "try again" to every kind of client; what is final does not. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, test } from "node:test";
import { EventSource } from "eventsource";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { connect } from "../../../src/entry/client.ts";
import { startNode } from "../../../src/entry/node.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { limits } from "../../../src/model/limits.ts";
import { tallyOptions } from "../../gateway/support/tally.ts";
import { yjsClient } from "../../support/yjs-client.ts";
import { userNamed } from "../../support/user.ts";

let failure: Error | undefined;
const failedTokens = new Set<string | undefined>();
const node = await startNode({
  ...tallyOptions,
  auth({ token }) {
    if (failure === undefined) return userNamed("ann");
    failedTokens.add(token);
    throw failure;
  },
});
after(() => node.leave());
const url = `${node.address.replace("ws:", "http:")}/fn/tally/a`;
const refused = Object.assign(new Error("the database"), { code: "ECONNREFUSED" });

test("HTTP answers 503 when auth cannot reach what it needs, and 401 when it throws otherwise", async () => {
  for (const [error, status] of [
    [refused, 503],
    [new TypeError("fetch failed", { cause: refused }), 503],
    [new LatticeError("overloaded", "the database"), 503],
    [new Error("the database knows no such session"), 401],
  ] as const) {
    failure = error;
    const answer = await fetch(url);
    assert.deepEqual([answer.status, answer.headers.has("retry-after")], [status, status === 503]);
    assert.doesNotMatch(await answer.text(), /database/);
  }
  failure = undefined;
});

test("a client, an EventSource and y-websocket get in once the outage is over", async (t) => {
  failure = refused;
  const connecting = connect({ nodes: [node.address], auth: "client", timeoutMs: 60_000 });
  using editor = yjsClient(node.address, "note/a", { token: "editor" });
  const source = new EventSource(url);
  t.after(() => source.close());
  const shown = new Promise((resolve) => source.addEventListener("message", resolve));
  await once(source, "problem");
  await until("all are refused", patienceMs, () =>
    ["client", "editor"].every((token) => failedTokens.has(token)),
  );
  failure = undefined;
  await Promise.all([editor.synced, shown, (await connecting).close()]);
});

test("a token either gets in or is refused as too long, whatever its length", async () => {
  const outcomes = new Set<string>();
  const max = limits.helloFrameBytesMax;
  const lengths = Array.from({ length: 80 }, (_, index) => max + 1 - index);
  for (const auth of [...lengths.map((length) => "t".repeat(length)), "ü".repeat(max / 2)]) {
    const outcome = await connect({ nodes: [node.address], auth, timeoutMs: 60_000 }).then(
      (client) => client.close().then(() => "in"),
      (error: unknown) => {
        const { code, message } = error as LatticeError;
        return `${code}: ${message.split(":", 1).join()}`;
      },
    );
    outcomes.add(outcome);
  }
  assert.deepEqual([...outcomes], ["unauthenticated: the token is too long", "in"]);
});
