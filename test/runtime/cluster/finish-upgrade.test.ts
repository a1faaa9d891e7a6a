/** `upgrade finish` in clusters whose nodes crash, split, restart and join meanwhile. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow } from "../../../src/model/random.ts";
import type { NodeParts } from "../../../src/node/node-parts.ts";
import { finishUpgrade } from "../../../src/runtime/cluster/finish-upgrade.ts";
import { formatDemandedAt } from "../../../src/runtime/cluster/format-stage.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { whyBusy } from "../../../src/testing/why-busy.ts";
import type { FormatStages } from "../../../src/wire/messages.ts";
import { isThorough } from "../../support/is-thorough.ts";
import { releasedStages } from "./released-stages.ts";

const tally = defineFunction({
  acks: "durable",
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});
const functions = { tally };
const ids = ["a", "b", "c"];

/** Three nodes with disks, which have replaced those of the last release at one of its stages. */
async function upgraded(
  seed = 1,
  stages: Partial<FormatStages> = { stage: "native", stage10: "native", stage11: "native" },
): Promise<SimulatedCluster> {
  const options = { functions, seed, partitionCount: 8, hasDisks: true };
  const cluster = await SimulatedCluster.create(options);
  cluster.start("a", { join: [] });
  await atRest(cluster);
  partsOf(cluster, "a").format.advance({ ...stages, stage12: "upgrading" });
  for (const id of ["b", "c"]) cluster.start(id, { join: ["a"] });
  await atRest(cluster);
  return cluster;
}

function partsOf(cluster: SimulatedCluster, id: string): NodeParts {
  return cluster.life(id).node!.parts;
}

function stagesOf(cluster: SimulatedCluster): string[] {
  return cluster.running().map(({ parts }) => parts.format.stages.stage12);
}

async function atRest(cluster: SimulatedCluster): Promise<void> {
  const why = (): string | undefined =>
    [...cluster.lives.values()].some(({ state, node }) => state === "up" && node === undefined)
      ? "a node starts"
      : whyBusy(cluster.running());
  for (let looks = 0; looks < 1_200 && why() !== undefined; looks++) await cluster.time.sleep(100);
  assert.equal(why(), undefined, `seed ${cluster.time.seed}`);
}

function finish(cluster: SimulatedCluster, id = "a") {
  return cluster.time.settled(finishUpgrade(partsOf(cluster, id)));
}

for (const { stages, format: before } of releasedStages) {
  const stage = Object.values(stages).join(" and ");

  test(`a cluster that the last release left ${stage} gets the newest format by one finish`, async () => {
    const cluster = await upgraded(1, stages);
    const { format } = partsOf(cluster, "c");
    assert.equal(format.current, before);
    assert.throws(() => format.require(12, "a marvel"), {
      code: "failed_precondition",
      message: /^a marvel needs cluster format 12.*`latticework upgrade finish`$/,
    });
    assert.deepEqual(await finish(cluster), { format: 12, changed: true, unconfirmed: [] });
    for (const node of cluster.running()) {
      node.parts.format.require(12, "a marvel");
      assert.equal(node.status().format, 12);
    }
    assert.deepEqual(await finish(cluster, "b"), { format: 12, changed: false, unconfirmed: [] });
  });

  test(`what needs format ${before} works in the middle of a finish from ${stage}`, async () => {
    const cluster = await upgraded(1, stages);
    cluster.disks.get("b")!.failsNextSync = true;
    await assert.rejects(finish(cluster), /interrupted/);
    for (const { parts } of cluster.running()) parts.format.require(before, "a feature");
    await cluster.time.sleep(10_000);
    assert.equal((await finish(cluster)).changed, true);
  });
}

test("a finished upgrade outlasts a power cut of all nodes, and so does an unfinished one", async () => {
  const cluster = await upgraded();
  for (const stage of ["upgrading", "finished"]) {
    if (stage === "finished") await finish(cluster);
    for (const id of ids) cluster.powerOff(id);
    cluster.network.split(["a"], ["b"], ["c"]);
    for (const id of ids) cluster.start(id, { join: [] });
    await cluster.time.sleep(1_000);
    assert.deepEqual(stagesOf(cluster), [stage, stage, stage]);
    cluster.network.heal();
    await atRest(cluster);
  }
});

test("a member that is down holds the upgrade up until it is forgotten, and follows when it is back", async () => {
  const cluster = await upgraded();
  cluster.crash("c");
  await cluster.time.sleep(20_000);
  await assert.rejects(finish(cluster), {
    code: "failed_precondition",
    message: /c cannot be reached.*`latticework forget c`/,
  });
  assert.deepEqual(stagesOf(cluster), ["upgrading", "upgrading"]);
  cluster.life("a").node!.forget("c");
  await cluster.time.sleep(2_000);
  assert.equal((await finish(cluster)).changed, true);
  cluster.start("c", { join: ["a"] });
  await atRest(cluster);
  assert.deepEqual(stagesOf(cluster), ["finished", "finished", "finished"]);
});

test("a node that restarts alone does not finish without the members on its disk", async () => {
  const cluster = await upgraded();
  for (const id of ids) cluster.powerOff(id);
  cluster.start("a", { join: [] });
  await cluster.time.sleep(5_000);
  await assert.rejects(finish(cluster), /b cannot be reached.*c cannot be reached/);
  assert.deepEqual(stagesOf(cluster), ["upgrading"]);
});

test("neither side of a split can finish, and nothing changes by trying", async () => {
  const cluster = await upgraded();
  cluster.network.split(["a", "b"], ["c"]);
  for (const id of ["a", "c", "b"]) {
    await assert.rejects(finish(cluster, id), { code: "failed_precondition" });
  }
  assert.deepEqual(stagesOf(cluster), ["upgrading", "upgrading", "upgrading"]);
});

test("a disk that fails is named before any node has promised", async () => {
  const cluster = await upgraded();
  cluster.disks.get("b")!.problem = "EIO";
  partsOf(cluster, "b").foundation.disk!.note({});
  await cluster.time.sleep(1_000);
  await assert.rejects(
    finish(cluster),
    /cannot finish the upgrade yet: b cannot write to its disk/,
  );
  assert.deepEqual(stagesOf(cluster), ["upgrading", "upgrading", "upgrading"]);
});

test("nobody switches while one promise is not on its disk; the command can be repeated", async () => {
  const cluster = await upgraded();
  cluster.disks.get("b")!.failsNextSync = true;
  await assert.rejects(finish(cluster), { code: "unavailable", message: /interrupted.*again$/ });
  assert.deepEqual(stagesOf(cluster), ["promised", "promised", "promised"]);
  assert.throws(() => partsOf(cluster, "a").format.require(12, "a marvel"));
  await cluster.time.sleep(10_000);
  assert.equal((await finish(cluster, "c")).changed, true);
});

test("a cluster that begins in the old format finishes without disks too", async () => {
  const cluster = await SimulatedCluster.create({ functions, seed: 1, buggify: { format: 8 } });
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await atRest(cluster);
  assert.equal((await finish(cluster)).changed, true);
  cluster.crash("b");
  cluster.start("b", { join: ["a"] });
  await atRest(cluster);
  assert.deepEqual(stagesOf(cluster), ["finished", "finished", "finished"]);
});

const faults: readonly ((cluster: SimulatedCluster, id: string) => void)[] = [
  (cluster, id) => cluster.crash(id),
  (cluster, id) => cluster.powerOff(id),
  (cluster) => ids.forEach((id) => cluster.powerOff(id)),
  (cluster, id) =>
    cluster.network.split(
      [id],
      ids.filter((other) => other !== id),
    ),
  (cluster, id) => void cluster.start("d", { join: [id] }),
];

/** Strikes at some moment of a finish, then lets each node show alone what its disk knows. */
async function disturbFinish(cluster: SimulatedCluster, seed: number): Promise<string> {
  const { time } = cluster;
  const wasCutOff = (error: unknown): void => assert.ok(error instanceof LatticeError);
  const finishing = finishUpgrade(partsOf(cluster, "a")).catch(wasCutOff);
  await time.sleep(6 * time.random());
  faults[seed % faults.length]!(cluster, ids[randomBelow(time.random, ids.length)]!);
  await time.settled(Promise.race([finishing, time.sleep(30_000)]));
  const hasSwitched = cluster.allLives.some(
    ({ node }) => node?.parts.format.stages.stage12 === "finished",
  );
  for (const id of ids) cluster.powerOff(id);
  cluster.network.split(...[...cluster.lives.keys()].map((id) => [id]));
  for (const id of ids) cluster.start(id, { join: [] });
  await time.sleep(1_000);
  const mayGoBack = ids.filter((id) => formatDemandedAt(partsOf(cluster, id).format.stages) < 12);
  if (hasSwitched) assert.deepEqual(mayGoBack, [], `seed ${seed}`);
  return hasSwitched ? "switched" : mayGoBack.length < ids.length ? "halfway" : "not begun";
}

test("whatever strikes during a finish, no member can go back once one has switched", async () => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= (isThorough ? 500 : 30); seed++) {
    const cluster = await upgraded(seed, releasedStages[seed % releasedStages.length]!.stages);
    const count = () => cluster.life("a").node!.get<typeof tally>("tally", "k");
    await cluster.time.settled(count().add());
    outcomes.add(await disturbFinish(cluster, seed));
    cluster.network.heal();
    await atRest(cluster);
    await finish(cluster, "b");
    assert.deepEqual(new Set(stagesOf(cluster)), new Set(["finished"]), `seed ${seed}`);
    assert.equal(await cluster.time.settled(count().count()), 1);
  }
  assert.deepEqual([...outcomes].sort(), ["halfway", "not begun", "switched"]);
});
