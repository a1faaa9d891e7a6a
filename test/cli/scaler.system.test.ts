/** How many nodes scripted loads call for, and what `--scale` makes of its flags. */
import assert from "node:assert/strict";
import { hostname } from "node:os";
import { test } from "node:test";
import * as fc from "fast-check";
import { durationOf } from "../../src/cli/duration.ts";
import { rangeOf, ScalePlan, type ScaleFlags } from "../../src/cli/scale/scale-plan.ts";
import { Scaler, type ScaleRules } from "../../src/cli/scale/scaler.ts";
import { UsageError } from "../../src/cli/usage-error.ts";
import { seededRandom } from "../../src/platform/seeded-random.ts";
import { nodesWanted, type Demand, type NodeDemand } from "../../src/views/nodes-wanted.ts";

const rules: ScaleRules = { min: 1, max: 8, downAfterMs: 300_000, replicas: 3, minNodes: 1 };

function demandOf(count: number, figures: Partial<NodeDemand>, isSettled = true): Demand {
  const idle = { busy: 0, hottest: 0, memory: 0 };
  const nodes = Array.from({ length: count }, (_, at) => ({ node: `n${at}`, ...idle, ...figures }));
  return { nodes, memberCount: count, isSettled };
}

/** Each change in the number of nodes. @param loadAt in processors, by the second */
function steps(count: number, seconds: number, loadAt: (s: number) => number, shape = demandOf) {
  const scaler = new Scaler(rules);
  const changes: [second: number, count: number][] = [];
  for (let second = 0, now = count; second < seconds; second += 2) {
    const demand = shape(now, { busy: Math.min(1, loadAt(second) / now) });
    const own = Array.from({ length: now }, (_, at) => `n${at}`);
    const step = scaler.decide(second * 1_000, own, demand);
    if (step !== undefined) changes.push([second, (now += step === "up" ? 1 : -1)]);
  }
  return changes;
}

test("the gauge follows time and memory, and asks for one node fewer at most", () => {
  assert.equal(nodesWanted(demandOf(3, { busy: 1 }), 3), 5);
  assert.equal(nodesWanted(demandOf(3, { memory: 0.8 }), 3), 4);
  assert.equal(nodesWanted(demandOf(8, {}), 3), 7);
  assert.equal(nodesWanted(demandOf(8, {}, false), 3), 8);
  assert.equal(nodesWanted(demandOf(3, {}), 3), 3);
  assert.equal(nodesWanted(demandOf(1, { busy: 1, hottest: 0.98 }), 1), 1);
});

test("a load that rises and falls takes 1..8 up to 8, and down one node in five minutes", () => {
  const changes = steps(1, 3_600, (second) => (second < 600 ? 20 : 0.1));
  assert.deepEqual(
    changes.map(([, count]) => count),
    [2, 3, 4, 5, 6, 7, 8, 7, 6, 5, 4, 3, 2, 1],
  );
  const downs = changes.slice(7).map(([second]) => second);
  assert.ok(downs.every((second, at) => second - (downs[at - 1] ?? 600) >= 300));
});

test("no steady load with noise flaps, and a short peak adds nothing", () => {
  for (let load = 0.1; load < 6; load += 0.13) {
    for (const from of [1, 8]) {
      const random = seededRandom(1, "noise");
      const counts = steps(from, 3_000, () => load * (0.9 + 0.2 * random())).map(
        ([, count]) => count,
      );
      assert.equal(new Set([from, ...counts]).size, counts.length + 1, `${load}: ${counts.join()}`);
    }
  }
  assert.deepEqual(
    steps(1, 600, (second) => (second % 60 < 8 ? 1 : 0.1)),
    [],
  );
});

test("no node is removed while a copy is missing, or if the others could not hold its keys", () => {
  const quiet = (shape: typeof demandOf) =>
    steps(4, 3_600, () => 0, shape).map(([, count]) => count);
  assert.deepEqual(
    quiet((count, figures) => demandOf(count, figures, false)),
    [],
  );
  assert.deepEqual(
    quiet((count) => demandOf(count, { memory: 0.7 })),
    [],
  );
  assert.deepEqual(
    quiet((count) => demandOf(count, { memory: 0.3 })),
    [3, 2, 1],
  );
});

test("the load of other machines adds no node to this one", () => {
  const withOthers: typeof demandOf = (count, figures) => {
    const others = demandOf(4, { node: "elsewhere", busy: 1 }).nodes;
    return {
      nodes: [...demandOf(count, figures).nodes, ...others],
      memberCount: count + 4,
      isSettled: true,
    };
  };
  assert.deepEqual(
    steps(1, 600, () => 0.2, withOthers),
    [],
  );
});

const flags: ScaleFlags = {
  scale: "1..8",
  scaleDownAfter: "5m",
  host: "127.0.0.1",
  port: "7400",
  minNodes: "1",
  replicas: "3",
};

test("there are no more nodes than processors, unless the range begins higher", () => {
  const maxOf = (scale: string): number => new ScalePlan({ ...flags, scale }, 4).rules.max;
  assert.deepEqual(["1..8", "1..2", "6..8", "3"].map(maxOf), [4, 2, 6, 3]);
});

test("each node has a port, an id and a folder of its own, and the machine as its zone", () => {
  const plan = new ScalePlan({ ...flags, host: "::1", id: "web", dataDir: "data" }, 8);
  const { port, id, dataDir, zone, join } = plan.flagsOf(3, [1, 2]);
  assert.deepEqual(
    [port, id, dataDir?.replace("\\", "/"), zone, join],
    ["7402", "web-3", "data/node-3", hostname(), ["ws://[::1]:7400", "ws://[::1]:7401"]],
  );
  assert.deepEqual([plan.flagsOf(1, []).id, plan.dataDirOf(1)], ["web", "data"]);
  const wrong = [{ port: "0" }, { advertise: "wss://a:1" }, { idleExit: "5m" }, { minNodes: "3" }];
  for (const each of wrong)
    assert.throws(() => new ScalePlan({ ...flags, ...each }, 8), UsageError);
});

test("each node has a port for its routes, unless those ports overlap with the nodes' own", () => {
  const planOf = (routesPort: string) => new ScalePlan({ ...flags, routesPort }, 8);
  assert.equal(planOf("7408").flagsOf(3, []).routesPort, "7410");
  for (const port of ["7393", "7407", "0", "65530", "x"])
    assert.throws(() => planOf(port), UsageError);
});

test("only the first node may create a cluster, and other machines count as the operator has listed them", () => {
  const [first, second, other] = ["ws://127.0.0.1:7400", "ws://127.0.0.1:7401", "ws://other:7400"];
  const listsOf = (join: string[]) => {
    const plan = new ScalePlan({ ...flags, join }, 8);
    return [plan.flagsOf(1, [2]).join, plan.flagsOf(2, [1]).join];
  };
  assert.deepEqual(listsOf([]), [[first, second], [first]]);
  assert.deepEqual(listsOf([other]), [[other], [first, other]]);
});

test("ranges and durations are read as written, and any other text is refused", async () => {
  const count = fc.integer({ min: 1, max: 9_999 });
  await fc.assert(
    fc.property(count, count, (a, b) => {
      if (a <= b) assert.deepEqual(rangeOf(`${a}..${b}`), [a, b]);
      else assert.throws(() => rangeOf(`${a}..${b}`), UsageError);
      assert.deepEqual(
        ["ms", "s", "m", "h"].map((unit) => durationOf("--x", `${a}${unit}`) / a),
        [1, 1_000, 60_000, 3_600_000],
      );
    }),
  );
  await fc.assert(
    fc.property(
      fc.string({ unit: fc.constantFrom(..."019.-e msh".split("")), maxLength: 6 }),
      (text) => {
        for (const read of [() => rangeOf(text)[0], () => durationOf("--x", text, 1)]) {
          try {
            assert.ok(Number.isSafeInteger(read()) && read() >= 1);
          } catch (error) {
            assert.ok(error instanceof UsageError, text);
          }
        }
      },
    ),
  );
  assert.throws(() => durationOf("--idle-exit", "300"), /with its unit/);
});
