/** `latticework slow` against a real node. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { startNode } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import type { SlowView } from "../../src/views/slow-views.ts";
import { runCli } from "./cli-process.ts";

const report = defineFunction({
  deadlineMs: patienceMs,
  state: { count: crdt.counter() },
  handlers: { render: (ctx) => ctx.sleep(30) },
});
const unused = defineFunction({ handlers: { run: () => 1 } });
const node = await startNode({
  functions: { report, unused },
  logger: "silent",
  listen: { port: 0 },
});
after(() => node.leave());
const key = "may\u202Ejune";
await node.get("report", key).render();

function slow(...words: readonly string[]) {
  return runCli(["slow", ...words, "--node", node.address]);
}

test("a slow call is listed with its times, and its key cannot control the terminal", async () => {
  const { stdout } = await slow();
  assert.match(stdout, /^Longest running\n.*queued ms +running ms +copies ms/);
  assert.match(stdout, /report\/may\\u202ejune +render +\d+ +[\d,]{2,} +\d+ +ok\n/);
  const { running } = JSON.parse((await slow("report", "--json")).stdout) as SlowView;
  assert.equal(running[0]?.key, key);
});

test("a function without slow calls says so, and an unknown one is an error", async () => {
  assert.match((await slow("unused")).stdout, /^No slow calls/);
  const { how, stderr } = await slow("reprot");
  assert.equal(how, 1);
  assert.match(stderr, /reprot/);
});
