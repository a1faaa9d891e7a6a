/** When a blocked node blames a call, and when it ends its process. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Stall } from "../../../src/features/quarantine/stall.ts";
import type { NodeSettings } from "../../../src/node/options.ts";
import { Stage } from "./stage.ts";

/** What `onStall` is told while `a` runs one call after the other, each doing one of `runs`. */
async function phasesOf(changes: Partial<NodeSettings>, ...runs: Parameters<Stage["stall"]>[1][]) {
  const phases: Stall["phase"][] = [];
  const onStall = ({ phase }: Stall): void => void phases.push(phase);
  const stage = await Stage.form(["a", "b", "c"], { watchdog: "exit", onStall, ...changes });
  const { cluster } = stage;
  const handle = stage.get("a", cluster.keyLedBy("a")).with({ timeoutMs: 100 });
  for (const run of runs) {
    stage.onRun = () => {
      stage.stall("a", run);
    };
    await cluster.settled(handle.run());
  }
  assert.equal(stage.exits.length > 0, phases.includes("exit"));
  await cluster.end();
  return phases.join(" ");
}

const overdue = { toMs: 8_000, heardBy: 2 };
const cases: readonly (readonly [string, string, ...Parameters<typeof phasesOf>])[] = [
  ["a stall below half a second raises no alarm", "", {}, { toMs: 400 }],
  ["nor does Latticework's own code", "", {}, { toMs: 6_000, isOwn: true }],
  ["nor does a quick call after a long collection", "", {}, { fromMs: 9_000, toMs: 9_000 }],
  [
    "nor do many calls in a row",
    "",
    {},
    { toMs: 400 },
    { fromMs: 500, toMs: 700 },
    { fromMs: 800, toMs: 1_000 },
  ],
  [
    "the function's deadline counts, not the caller's",
    "began ended",
    {},
    { ...overdue, toMs: 7_900 },
  ],
  [
    "each call has its own deadline",
    "began ended began ended",
    {},
    { ...overdue, toMs: 5_000 },
    { fromMs: 5_100, toMs: 10_000, heardBy: 2 },
  ],
  [
    "a call that fills the memory is blamed at once",
    "began ended",
    {},
    { toMs: 200, isFillingMemory: true },
  ],
  ["after it, the process ends", "began exit ended", {}, overdue],
  ["but not unless a majority has heard", "began ended", {}, { ...overdue, heardBy: 1 }],
  ["nor with the only copies", "began ended", { replicas: 1 }, overdue],
  ["nor if it is only to warn", "began ended", { watchdog: "warn" }, overdue],
  [
    "always-exit waits for nobody",
    "began exit ended",
    { watchdog: "always-exit" },
    { ...overdue, heardBy: 0 },
  ],
];
for (const [name, phases, ...given] of cases) {
  test(name, async () => {
    assert.equal(await phasesOf(...given), phases);
  });
}

test("if the majority stops hearing a blocked node, it exits only if it has a data folder", async () => {
  for (const dataDir of [undefined, "data"]) {
    const stage = await Stage.form(["a", "b", "c"], { watchdog: "exit", dataDir });
    stage.onRun = () => {
      stage.onRun = () => undefined;
      stage.stall("a", { toMs: 2_000, heardBy: 2 });
      stage.stall("a", { fromMs: 2_100, toMs: 8_000, heardBy: 1 });
    };
    await stage.cluster.settled(stage.get("a", stage.cluster.keyLedBy("a")).run());
    assert.deepEqual(stage.exits, dataDir === undefined ? [] : ["a"]);
    await stage.cluster.end();
  }
});

test("a program that exits right after a long call leaves no quarantine in its data folder", async () => {
  const stage = await Stage.form(["a"]);
  const { cluster } = stage;
  stage.onRun = () => {
    stage.stall("a");
  };
  await cluster.settled(stage.get("a", "x").run());
  cluster.crash("a");
  await cluster.start("a", { functions: { ledger: stage.ledger } });
  assert.equal(stage.countOn("a"), 0);
  await cluster.end();
});

test("a backlog of short calls is not taken for code outside of any call", async () => {
  const stage = await Stage.form(["a"]);
  const { cluster } = stage;
  for (let fromMs = 200; fromMs < 8_000; fromMs += 200) {
    await cluster.settled(stage.get("a", "x").run());
    stage.stall("a", { fromMs, toMs: fromMs + 100 });
  }
  assert.deepEqual(cluster.lines("warn"), []);
  stage.stall("a", { fromMs: 8_000, toMs: 13_000 });
  assert.equal(cluster.lines("warn").length, 1);
  await cluster.end();
});

test("code outside of any call is logged once, and nothing is quarantined or ended", async () => {
  const stage = await Stage.form(["a"], { watchdog: "always-exit" });
  stage.stall("a", { toMs: 60_000 });
  const lines = stage.cluster
    .lines("warn")
    .map(({ message, fields }) => [message, fields["stack"]]);
  assert.deepEqual(lines, [
    ["code outside of any call blocks this node", ["run (functions.js:7:3)"]],
  ]);
  assert.deepEqual(stage.exits, []);
  await stage.cluster.end();
});

test("only nodes that have others to warn load the code for that ahead of a stall", async () => {
  for (const hosts of [["a"], ["a", "b"]]) {
    const stage = await Stage.form(hosts);
    assert.deepEqual(stage.prepared, new Set(hosts.length > 1 ? hosts : []));
    await stage.cluster.end();
  }
});

test("a handler that blocks its node is excused while it makes hundreds of calls, but not if it makes only a few", async () => {
  for (const [countPerRound, expected] of [
    [200, ""],
    [2, "began ended"],
  ] as const) {
    const phases: Stall["phase"][] = [];
    const onStall = ({ phase }: Stall): void => void phases.push(phase);
    const stage = await Stage.form(["a"], { onStall });
    let stalledMs = 400;
    stage.onRun = () => stage.stall("a", { fromMs: (stalledMs += 100), toMs: stalledMs });
    await stage.cluster.settled(stage.get("a", "root").spread(countPerRound));
    await stage.cluster.end();
    assert.equal(phases.join(" "), expected);
  }
});
