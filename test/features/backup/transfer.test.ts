/** Whole states that leave one cluster and come into another. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt } from "../../../src/definition/kinds.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { LatticeError } from "../../../src/model/error.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import type { AnyEntry, StateEntry } from "../../../src/features/backup/state-entry.ts";
import type { Adoption } from "../../../src/state/whole-state.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { collect } from "../../support/collect.ts";

const tally = defineFunction({
  state: { count: crdt.counter(), notes: crdt.map<string>() },
  handlers: {
    add(ctx, by: number) {
      ctx.state.count.add(by);
    },
    note(ctx, text: string) {
      ctx.state.notes.set(text, "noted");
    },
    remind(ctx, { inMs, key }: { inMs: number; key: string }) {
      ctx.schedule("ring", { inMs, id: "bell" }, key);
    },
    crowd(ctx, count: number) {
      for (let by = 1; by <= count; by++) ctx.whileConnected("add", by, { graceMs: 2_000 });
    },
    expire(ctx, inMs: number | null) {
      ctx.state.count.add(1);
      ctx.expireIn(inMs ?? Infinity);
    },
    ring(ctx, key: string) {
      ctx.state.count.add(1);
      ctx.send(tally, key).add(100);
    },
  },
  queries: { count: (ctx) => ctx.state.count.value },
});
const session = defineFunction({
  ttlMs: 60_000,
  watchState: true,
  state: { user: crdt.register("") },
  index: { user: (state) => state.user.value },
  handlers: {
    signIn(ctx, user: string) {
      ctx.state.user.set(user);
    },
  },
  queries: { user: (ctx) => ctx.state.user.value },
  onExpire(ctx) {
    ctx.send(tally, "ended").add(1);
  },
});
const functions = { tally, session };
const partitionCount = 4;

async function started(seed: number): Promise<SimulatedCluster> {
  const cluster = await SimulatedCluster.create({ functions, seed, partitionCount });
  cluster.start("a", { join: [] });
  await cluster.time.sleep(500);
  for (const id of ["b", "c"]) cluster.start(id, { join: ["a"] });
  await cluster.time.sleep(5_000);
  return cluster;
}

function leaderOf(cluster: SimulatedCluster, partition: number): LatticeNode {
  const leads = ({ parts }: LatticeNode): boolean => parts.partitions.isPrimary(partition);
  return cluster.running().find(leads) ?? assert.fail("nobody leads it");
}

async function read(cluster: SimulatedCluster, form: "values" | "images"): Promise<AnyEntry[]> {
  const entries: AnyEntry[] = [];
  for (let partition = 0; partition < partitionCount; partition += 1) {
    const options = { functions: undefined, after: "", form };
    const slices = leaderOf(cluster, partition).readPartition(partition, options);
    for (;;) {
      const slice = await cluster.time.settled(slices.next());
      if (slice.done === true) break;
      entries.push(...slice.value);
    }
  }
  return entries;
}

/** As whoever imports does: what fails for now is written again, by the next node. */
async function write(cluster: SimulatedCluster, entry: AnyEntry, first = 0): Promise<Adoption> {
  for (let turn = first; ; turn += 1) {
    const nodes = cluster.running();
    try {
      return await cluster.time.settled(
        nodes[turn % nodes.length]!.writeState(entry, { isOneOfMany: true }),
      );
    } catch (error) {
      if (!(error instanceof LatticeError) || !(error.retryable || error.indeterminate))
        throw error;
      await cluster.time.sleep(100);
    }
  }
}

test("what one cluster holds is written into another, by values and by images", async () => {
  const source = await started(1);
  const { time } = source;
  const client = await time.settled(source.connect<typeof functions>(["a"]));
  const keys = Array.from({ length: 300 }, (_, index) => `key-${index}`);
  await time.settled(
    Promise.all(keys.map((key, index) => client.get("tally", key).add(index + 1))),
  );
  await time.settled(client.get("tally", "key-7").note("a"));
  await time.settled(client.get("tally", "key-8").remind({ inMs: 3_600_000, key: "key-9" }));
  await time.sleep(60_000);
  const awake = (): number =>
    source
      .running()
      .flatMap(({ parts }) =>
        [...parts.partitions.held()].flatMap(([, replica]) => [...replica.awakeEntities()]),
      ).length;
  const awakeBefore = awake();
  for (const form of ["values", "images"] as const) {
    const entries = await read(source, form);
    assert.equal(entries.length, 300);
    assert.equal(awake(), awakeBefore);
    const target = await started(2);
    const ends: Adoption[] = [];
    for (const [index, entry] of entries.entries()) {
      if (index === 100) target.crash("b");
      ends.push(await write(target, entry, index));
    }
    // After a failure nobody knows whether it was written before.
    assert.ok(ends.filter((end) => end === "same").length <= 1);
    assert.ok(!ends.includes("later"));
    await target.time.sleep(10_000);
    assert.deepEqual(await read(target, "values"), await read(source, "values"));
    const again = await Promise.all(entries.slice(0, 50).map((entry) => write(target, entry)));
    assert.deepEqual(new Set(again), new Set(["same"]));
  }
});

test("what has expired is in no export, and what will expire expires elsewhere, too", async () => {
  const source = await started(4);
  const client = await source.time.settled(source.connect<typeof functions>(["a"]));
  const wishes = { gone: 1_000, soon: 600_000, kept: null };
  for (const [key, inMs] of Object.entries(wishes))
    await source.time.settled(client.get("tally", key).expire(inMs));
  await source.time.sleep(5_000);
  const entries = (await read(source, "values")) as StateEntry[];
  assert.deepEqual(entries.map(({ key }) => key).sort(), ["kept", "soon"]);
  assert.equal(entries.find(({ key }) => key === "kept")?.expiresAt, Infinity);
  const target = await started(5);
  for (const entry of entries) assert.equal(await write(target, entry), "written");
  assert.deepEqual(await read(target, "values"), entries);
  await target.time.sleep(700_000);
  const left = (await read(target, "values")) as StateEntry[];
  assert.deepEqual(
    left.map(({ key }) => key),
    ["kept"],
  );
});

/** Sessions as everybody can see them: by query, watch, keys, find, total and export. */
async function seenOfSessions(cluster: SimulatedCluster, key: string): Promise<unknown[]> {
  const client = await cluster.time.settled(cluster.connect<typeof functions>(["a"]));
  const look = async (): Promise<unknown[]> => {
    const handle = client.get("session", key);
    const [watched] = await collect(handle.watch(), 1);
    return [
      await handle.user(),
      watched?.user,
      (await collect(client.keys("session"))).length,
      (await collect(client.find("session", { user: "ann" }))).length,
      (await client.total("session", {})).count,
    ];
  };
  const seen = await cluster.time.settled(look());
  await cluster.time.settled(client.close());
  const exported = await read(cluster, "values");
  return [...seen, exported.filter((entry) => entry.function === "session").length];
}
const nothingSeen = ["", "", 0, 0, 0, 0];
const annSeen = ["ann", "ann", 1, 1, 1, 1];

for (const form of ["values", "images"] as const) {
  test(`writing ${form} renews no ttlMs, and what has expired meanwhile is never seen`, async () => {
    const source = await started(6);
    const [node] = source.running();
    await source.time.settled(node!.get<typeof session>("session", "s").signIn("ann"));
    const [entry] = await read(source, form);

    const early = await started(7);
    await early.time.sleep(40_000);
    assert.equal(await write(early, entry!), "written");
    assert.deepEqual(await seenOfSessions(early, "s"), annSeen);
    await early.time.sleep(30_000);
    assert.deepEqual(await seenOfSessions(early, "s"), nothingSeen);

    const late = await started(8);
    await late.time.sleep(70_000);
    assert.equal(await write(late, entry!), "written");
    assert.deepEqual(await seenOfSessions(late, "s"), nothingSeen);
    await late.time.sleep(20_000);
    const ended = late.running()[0]!.get<typeof tally>("tally", "ended");
    assert.equal(await late.time.settled(ended.count()), 1);
  });
}

test("the import of a row inherits no expiry that has passed", async () => {
  const cluster = await started(9);
  const { time } = cluster;
  const node = cluster.running()[0]!;
  const line = { function: "session", key: "s", state: { user: "ann" } };
  await time.settled(node.writeState({ ...line, expiresAt: 0 }));
  assert.deepEqual(await seenOfSessions(cluster, "s"), nothingSeen);
  const options = { leavesTimers: true, replaceBefore: Number.MAX_SAFE_INTEGER };
  await time.settled(node.writeState(line, options));
  assert.deepEqual(await seenOfSessions(cluster, "s"), annSeen);
});

test("timers of imported keys wait until the keys that they reach are there, too", async () => {
  const cluster = await started(3);
  const { time } = cluster;
  const overdue = { id: "bell", handler: "ring", at: 1, input: "later" };
  const ringing = {
    function: "tally",
    key: "early",
    state: { count: 1 },
    timers: [overdue],
    changedAt: 2,
  };
  assert.equal(await write(cluster, ringing), "written");
  const begunAt = time.now;
  const others = { function: "tally", state: {}, timers: [{ ...overdue, at: 2 }], changedAt: 2 };
  while (time.now < begunAt + 30_000) {
    await time.sleep(5_000);
    for (let index = 0; index < 20; index += 1)
      await write(cluster, { ...others, key: `other-${index}-${time.now}` });
  }
  const reached = { function: "tally", key: "later", state: { count: 5 }, changedAt: 2 };
  assert.equal(await write(cluster, reached), "written");
  const client = await time.settled(cluster.connect<typeof functions>(["a"]));
  const counts = () =>
    Promise.all(["early", "later"].map((key) => time.settled(client.get("tally", key).count())));
  assert.deepEqual(await counts(), [1, 5]);
  await time.sleep(60_000);
  const [early, later = 0] = await counts();
  assert.equal(early, 2);
  assert.ok(later > 105);
});

test("what waits for clients to leave goes on waiting after an import, however many", async () => {
  const cluster = await started(1);
  const { time } = cluster;
  const [node, , guest] = cluster.running();
  const count = () => time.settled(node!.get<typeof tally>("tally", "new").count());
  await time.settled(guest!.get<typeof tally>("tally", "old").crowd(300));
  const [entry] = await read(cluster, "values");
  await time.settled(node!.writeState({ ...entry!, key: "new" }));
  await time.sleep(15_000);
  assert.equal(await count(), 0);
  cluster.crash(guest!.identity.id);
  await time.sleep(30_000);
  assert.equal(await count(), (300 * 301) / 2);
});

test("what waits for clients is imported within the limits that a handler has", async () => {
  const cluster = await started(1);
  const writeLeases = (count: number, whileConnected: unknown, more = {}) => {
    const timer = { handler: "add", at: 0, whileConnected: whileConnected as never, ...more };
    const timers = Array.from({ length: count }, (_, id) => ({ ...timer, id: String(id) }));
    const entry = { function: "tally", key: "k", state: {}, timers };
    return cluster.time.settled(leaderOf(cluster, 0).writeState(entry));
  };
  const lease = { client: "c", graceMs: 5_000 };
  for (const wrong of [null, { graceMs: 0 }, { ...lease, graceMs: -1 }, { ...lease, grace: 1 }]) {
    await assert.rejects(writeLeases(1, wrong), { code: "invalid_argument" });
  }
  await assert.rejects(writeLeases(1, lease, { every: 60_000 }), { code: "invalid_argument" });
  await assert.rejects(writeLeases(1, lease, { input: "x".repeat(70_000) }), { code: "too_large" });
  await assert.rejects(writeLeases(4_097, lease), { code: "too_large" });
  assert.equal(await writeLeases(4_096, lease), "written");
});
