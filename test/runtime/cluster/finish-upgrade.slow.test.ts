/**
 * `upgrade finish` in clusters whose nodes crash, split, restart and join meanwhile. No step lies
 * beyond the oldest format, so these tests lower that, and take the step to 13.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { LatticeError } from "../../../src/model/error.ts";
import { randomBelow } from "../../../src/model/random.ts";
import type { NodeParts } from "../../../src/node/node-parts.ts";
import type { Buggify } from "../../../src/runtime/buggify.ts";
import { finishUpgrade } from "../../../src/runtime/cluster/finish-upgrade.ts";
import { stepDemandedAt } from "../../../src/runtime/cluster/format-stage.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { whyBusy } from "../../../src/testing/why-busy.ts";
import { isThorough } from "../../support/is-thorough.ts";

const tally = defineFunction({
  acks: "durable",
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});
const functions = { tally };
const ids = ["a", "b", "c"];

/** Three nodes with disks, which have yet to take the step to 13. */
async function upgraded(seed = 1, buggify: Buggify = { format: 12 }): Promise<SimulatedCluster> {
  const options = { functions, seed, partitionCount: 8, hasDisks: true, buggify };
  const cluster = await SimulatedCluster.create(options);
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await atRest(cluster);
  return cluster;
}

function partsOf(cluster: SimulatedCluster, id: string): NodeParts {
  return cluster.life(id).node!.parts;
}

function stagesOf(cluster: SimulatedCluster): string[] {
  return cluster.running().map(({ parts }) => parts.format.stages.stage13);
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

test("what needs the newest format is refused until the upgrade is finished", async () => {
  const cluster = await upgraded();
  const { format } = partsOf(cluster, "c");
  assert.equal(format.current, 12);
  assert.throws(() => format.require(13, "a marvel"), {
    code: "failed_precondition",
    message: /^a marvel needs cluster format 13.*`latticework upgrade finish`$/,
  });
  assert.deepEqual(await finish(cluster), { format: 13, changed: true, unconfirmed: [] });
  for (const node of cluster.running()) {
    node.parts.format.require(13, "a marvel");
    assert.equal(node.status().format, 13);
  }
  assert.deepEqual(await finish(cluster, "b"), { format: 13, changed: false, unconfirmed: [] });
});

test("a cluster below the oldest format is finished by the nodes that open its disks, whenever the power fails", async () => {
  const buggify: { oldestFormat?: 8; format?: 8 } = {};
  const seen = new Set<string>();
  for (const afterMs of [0, 1, 2, 3, 5, 8, 13, 50]) {
    const cluster = await upgraded(
      1 + afterMs,
      Object.assign(buggify, { oldestFormat: 8, format: 8 }),
    );
    const count = () => cluster.life("b").node!.get<typeof tally>("tally", "k");
    await cluster.time.settled(count().add());
    for (const id of ids) cluster.powerOff(id);
    delete buggify.oldestFormat;
    delete buggify.format;
    cluster.start("a", { join: [] });
    await cluster.time.sleep(afterMs);
    cluster.powerOff("a");

    // The nodes of the last release, which run in any format, find the disks as before or finished.
    buggify.oldestFormat = 8;
    cluster.start("a", { join: [] });
    await cluster.time.sleep(1_000);
    const { stage, stage10, stage11, stage12 } = partsOf(cluster, "a").format.stages;
    seen.add([...new Set([stage, stage10, stage11, stage12])].join());
    cluster.start("b", { join: ["a"] });
    delete buggify.oldestFormat;
    cluster.start("c", { join: ["a"] });
    await atRest(cluster);
    assert.deepEqual(
      cluster.running().map((node) => node.status().format),
      [12, 12, 12],
    );
    assert.equal(await cluster.time.settled(count().count()), 1);
  }
  assert.deepEqual([...seen].sort(), ["finished", "upgrading"]);
});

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
  partsOf(cluster, "a").format.require(11, "an older feature");
  assert.throws(() => partsOf(cluster, "a").format.require(13, "a marvel"));
  await cluster.time.sleep(10_000);
  assert.equal((await finish(cluster, "c")).changed, true);
});

test("a cluster that begins in the old format finishes without disks too", async () => {
  const cluster = await SimulatedCluster.create({
    functions,
    seed: 1,
    buggify: { format: 12 },
  });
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
    ({ node }) => node?.parts.format.stages.stage13 === "finished",
  );
  for (const id of ids) cluster.powerOff(id);
  cluster.network.split(...[...cluster.lives.keys()].map((id) => [id]));
  for (const id of ids) cluster.start(id, { join: [] });
  await time.sleep(1_000);
  const mayGoBack = ids.filter(
    (id) => stepDemandedAt(partsOf(cluster, id).format.stages)!.format < 13,
  );
  if (hasSwitched) assert.deepEqual(mayGoBack, [], `seed ${seed}`);
  return hasSwitched ? "switched" : mayGoBack.length < ids.length ? "halfway" : "not begun";
}

test("whatever strikes during a finish, no member can go back once one has switched", async () => {
  const outcomes = new Set<string>();
  for (let seed = 1; seed <= (isThorough ? 500 : 30); seed++) {
    const cluster = await upgraded(seed);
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
