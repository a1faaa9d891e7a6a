/** The command's writer and the node's route together, while the calls that write keys fail for a time. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { LineWriter, type Problem } from "../../../src/cli/state/write-lines.ts";
import { crdt, defineFunction, LatticeError } from "../../../src/entry/main.ts";
import { writeLines } from "../../../src/gateway/admin/transfer-route.ts";
import { bodyText } from "../../../src/transport/http-body.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";

const tally = defineFunction({
  state: { count: crdt.counter() },
  queries: { count: (ctx) => ctx.state.count.value },
});

/** Whether an attempt misses its deadline before it runs, or after it has run. */
type Fault = "not run" | "answer lost" | undefined;

/** Imports keys. Each request takes 70 s on the command's clock, which is more than it retries for. */
async function importing(t: TestContext, faults: Record<string, Fault[]>, isDryRun = false) {
  const cluster = await SimulatedCluster.create({ functions: { tally }, seed: 1 });
  cluster.start("a", { join: [] });
  await cluster.time.sleep(500);
  const node = cluster.running()[0]!;
  const entryOf = (key: string) => ({ function: "tally", key, state: { count: 5 } });
  await cluster.time.settled(node.writeState(entryOf("old")));
  const { caller } = node.parts;
  const change = caller.change.bind(caller);
  t.mock.method(caller, "change", async (...call: Parameters<typeof change>) => {
    const [name, operation] = call;
    const fault = faults[name.slice("tally/".length)]!.shift();
    const result = fault === "not run" ? undefined : await change(...call);
    if (fault === undefined) return result;
    const message = `${name} ${operation}: no answer in 10000 ms`;
    throw new LatticeError("deadline_exceeded", message, { indeterminate: fault !== "not run" });
  });
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const send = (_page: string, body: string) => {
    now += 70_000;
    const request = { http: { readBody: () => Promise.resolve(Buffer.from(body)) } } as never;
    const write = (line: Uint8Array) => node.writeState(entryOf(bodyText(line)), { isDryRun });
    return cluster.time.settled(writeLines(node, request, write));
  };
  const pinned = () => ({ status: () => Promise.resolve() });
  const done = () => Promise.resolve();
  const refused: (Problem | undefined)[] = [];
  const writer = new LineWriter({
    cluster: { next: () => ({ send, pinned }), look: done, whenSaved: done } as never,
    page: "import",
    refused: (_line, problem) => void refused.push(problem),
  });
  await writer.write(Object.keys(faults).map((text, at) => ({ number: at + 1, text })));
  await writer.end();
  return { written: writer.written, same: writer.same, refused };
}

test("an import retries lines that miss their deadline, and counts each as what it was", async (t) => {
  const outcome = await importing(t, {
    quick: [],
    late: ["not run"],
    lost: ["answer lost"],
    both: ["answer lost", "not run"],
    old: ["not run"],
  });
  assert.deepEqual(outcome, { written: 4, same: 1, refused: [] });
});

test("a lost answer in a dry run does not count as a write", async (t) => {
  const outcome = await importing(t, { old: ["answer lost"] }, true);
  assert.deepEqual(outcome, { written: 0, same: 1, refused: [] });
});

test("an import that gives up says whether a line may be written, and names no internal operation", async (t) => {
  const { refused } = await importing(t, {
    a: ["not run", "not run", "not run"],
    b: ["answer lost", "not run", "not run"],
  });
  const cause = "a node was slow or the key was unavailable for a minute, so the line";
  assert.deepEqual(
    refused.map((problem) => problem?.message),
    [
      `${cause} was not written (tally/a: no answer in 10000 ms)`,
      `${cause} may not have been written (tally/b: no answer in 10000 ms)`,
    ],
  );
});
