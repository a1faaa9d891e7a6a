/** What `dev` prints, without its processes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, transaction } from "latticework";
import { defineSink, defineSource, redisStream } from "latticework/connectors";
import type { NodeStatus } from "latticework/node";
import { addressesOf, asGiven } from "../../src/cli/addresses.ts";
import { copiesMade } from "../../src/cli/dev/copies-made.ts";
import { exampleCall } from "../../src/cli/dev/example-call.ts";
import { devLogger } from "../../src/cli/dev/dev-logger.ts";
import { logText } from "../../src/cli/dev/log-text.ts";
import { readableFields } from "../../src/platform/readable-fields.ts";

test("an error is printed with the user's frames and its cause, and cannot steer the terminal", () => {
  const error = new TypeError("no \u001B[2Jtea", { cause: "empty" });
  const frames = ["add (/shop/cart.ts:3:9)", "read (/node_modules/ws/a.js:1:1)", "node:net:1:1"];
  error.stack = ["TypeError", ...frames].join("\n    at ");
  assert.deepEqual(logText(["7400", "failed"], readableFields({ error, n: 1 })).split("\n"), [
    "  7400  failed  n=1",
    "    TypeError: no \\u001b[2Jtea",
    "      at add (/shop/cart.ts:3:9)",
    `    caused by "empty"`,
  ]);
});

test("the suggested first call is not one to a source or a sink", () => {
  const stream = redisStream({ url: "redis://127.0.0.1:1", stream: "readings" });
  const meter = defineFunction({
    state: { count: crdt.counter() },
    handlers: { read: (ctx) => ctx.state.count.add(1) },
  });
  const route = () => ({ key: "a" });
  const readings = defineSource({ from: stream, to: meter, handler: "read", route });
  const functions = { readings, peaks: defineSink({ to: stream }), meter };
  assert.deepEqual(exampleCall(functions), ["call", "meter/alice", "read"]);
});

test("the suggested first call is not a transaction that needs an input", () => {
  const pay = transaction((_ctx: unknown, amount: number) => amount);
  const till = defineFunction({ handlers: { pay, close: transaction(() => 0) } });
  assert.deepEqual(exampleCall({ till }), ["call", "till/alice", "close"]);
});

test("the wait for copies ends with what is missing, even if a node never answers", async () => {
  const isOwn = (): boolean => true;
  const status = {
    node: "a",
    members: [{ id: "a", status: "alive" }],
    copies: 1,
    partitionCount: 1,
    primaries: [{ partition: 0 }],
    underReplicated: [],
  } as unknown as NodeStatus;
  const ending = (...looks: NodeStatus[]): Promise<string> => {
    const answers = [...looks.map((look) => [look]), []];
    return copiesMade({ isOwn, statuses: () => Promise.resolve(answers.shift()!) });
  };
  assert.equal(await ending(status), "whole");
  assert.equal(await ending({ ...status, underReplicated: [0] }), "lacking");
  assert.equal(await ending({ ...status, primaries: [] }), "unled");
  // A partition that is being handed over is not lost.
  assert.equal(
    await ending({ ...status, underReplicated: [0] }, { ...status, primaries: [] }),
    "lacking",
  );
  const statuses = (): Promise<never> => new Promise(() => undefined);
  assert.equal(await copiesMade({ isOwn, statuses }, 1), "lacking");
});

test("an address is understood as it is typed or pasted", () => {
  const plain = ["host:7400", " ws://host:7400/", "http://host:7400", "HTTP://host:7400/"];
  assert.deepEqual(new Set(addressesOf(plain)), new Set(["ws://host:7400"]));
  assert.deepEqual(addressesOf("https://[::1]/lattice/"), ["wss://[::1]/lattice"]);
  const invocation = { words: [], options: { node: ["https://a/lattice/", "https://b/lattice"] } };
  assert.deepEqual(
    addressesOf(invocation.options.node).map((address) => asGiven(address, invocation)),
    ["wss://a/lattice/", "wss://b/lattice"],
  );
});

test("the log of a failed step names its task and step", (t) => {
  const write = t.mock.method(process.stderr, "write", () => true);
  devLogger({ level: "warn" }, ["7400"])
    .child({ function: "poll", key: "film", task: "announce", id: "1" })
    .child({ step: "post", attempt: 2 })
    .warn("failed");
  assert.deepEqual(write.mock.calls[0]?.arguments, [
    '  7400  poll/film announce  step="post"  attempt=2  warn  failed\n',
  ]);
});

test("advice goes to dev, which prints it once, and not to each node's log", (t) => {
  const write = t.mock.method(process.stderr, "write", () => true);
  const advice: string[] = [];
  const logger = devLogger({ level: "warn" }, ["7400"], (text) => advice.push(text));
  logger.warn("give it a limit", { advice: true });
  assert.deepEqual([advice, write.mock.callCount()], [["give it a limit"], 0]);
});
