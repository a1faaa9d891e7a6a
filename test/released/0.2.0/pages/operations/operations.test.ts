// operations.test.ts
import assert from "node:assert/strict";
import { test } from "node:test";

const traceId = "4bf92f3577b34da6a3ce929d0e0e4736";

/** Calls `look` until it is true: what a node does by itself has no end that one could wait for. */
async function until(look: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await look())) await new Promise(setImmediate);
}

test("a node tells of a refused call, sends it again, counts it and leaves when it is told to", async (t) => {
  const said: string[] = [];
  t.mock.method(console, "log", (line: string) => said.push(line));
  const others = process.listeners("SIGTERM");
  const catchers = process.listeners("unhandledRejection");
  const { node } = await import("./node.ts");
  const listen = t.mock.method(node, "events");
  const events = import("./events.ts");
  await until(() => listen.mock.callCount() > 0);

  const headers = { traceparent: `00-${traceId}-00f067aa0ba902b7-01` };
  const request = new Request("http://localhost/", { headers });
  const cart = node.get("cart", "alice");
  await cart.with({ traceparent: request.headers.get("traceparent") }).checkOut();
  assert.equal(await cart.trace(), traceId);
  await until(() => said.length > 0 && node.failedSends().length > 0);
  assert.match(said[0] ?? "", /^cart\/alice: .*the shop is closed/);

  const main = node.get("shop", "main");
  await main.unlock();
  await import("./redeliver.ts");
  await until(async () => (await main.sold()) === 1);
  const [use] = node.stats({ function: "cart", keys: 10 }).functions;
  assert.equal(use?.top?.[0]?.key, "alice");

  for (const listener of process.listeners("SIGTERM")) {
    if (others.includes(listener)) continue;
    listener("SIGTERM");
    process.off("SIGTERM", listener).off("SIGINT", listener);
  }
  await Promise.all([node.stopped, events]);
  for (const listener of process.listeners("unhandledRejection")) {
    if (!catchers.includes(listener)) process.off("unhandledRejection", listener);
  }
});
