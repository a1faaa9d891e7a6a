/** Backups of one instant: what they hold, what disturbs them, and how they are restored. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { isActive, RestorePlan } from "../../../src/cli/state/restore-plan.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { internal } from "../../../src/definition/internal.ts";
import { event, on } from "../../../src/definition/events.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import type { RestoreOptions } from "../../../src/features/backup/restore-key.ts";
import type { ImageEntry } from "../../../src/features/backup/state-entry.ts";
import type { Cut } from "../../../src/features/backup/take-cut.ts";
import { tables } from "../../../src/features/events/messages.ts";
import { entryOf, lineOf } from "../../../src/features/backup/lines/state-lines.ts";
import type { LatticeNode } from "../../../src/node/lattice-node.ts";
import { partitionOf } from "../../../src/ring/partition.ts";
import { TurnContext } from "../../../src/runtime/context/turn-context.ts";
import { Entity } from "../../../src/state/entity.ts";
import { Feed } from "../../../src/state/envelope/feed.ts";
import { plainOf } from "../../../src/state/plain.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { jitteryLink } from "../../../src/testing/simulated-network.ts";
import { collect } from "../../support/collect.ts";

const dayMs = 24 * 3_600_000;

/** `ctx.callId` of each run of `collect`, in all clusters. */
const collectIds: string[] = [];

const account = defineFunction({
  whenSplit: "serve",
  state: { balance: crdt.counter(), note: crdt.register("") },
  events: { paid: event<number>() },
  handlers: {
    add: (ctx, amount: number) => ctx.state.balance.add(amount),
    async addLater(ctx, afterMs: number) {
      await ctx.sleep(afterMs);
      ctx.state.balance.add(1);
    },
    note: (ctx, text: string) => ctx.state.note.set(text),
    close: (ctx) => ctx.delete(),
    emit: (ctx, amount: number) => ctx.emit("paid", amount),
    pay: (ctx, to: string): void => ctx.send(account, to).add(1),
    payAndClose(ctx, to: string): void {
      ctx.send(account, to).addLater(1_000);
      ctx.delete();
    },
    order: (ctx, { by, from }: { by: string; from: string }): void =>
      ctx.send(account, by).collect(from),
    collectSoon: (ctx, from: string): void => void ctx.schedule("collect", { inMs: 0 }, from),
    async collect(ctx, from: string): Promise<void> {
      collectIds.push(ctx.callId!);
      // Two, because a key drops its only record no sooner than it is changed.
      for (const amount of [1, -2]) await ctx.get(account, from).add(amount);
      await ctx.sleep(1_000);
      ctx.state.balance.add(1);
    },
    bounce: (ctx, to: string): void => ctx.send(account, to).refuse(),
    refuse() {
      throw new Error("closed");
    },
  },
  queries: { balance: (ctx) => ctx.state.balance.value },
});
const auditor = defineFunction({
  state: { seen: crdt.counter() },
  follows: [on(account.events.paid, "see")],
  handlers: {
    audit: (ctx, key: string) => ctx.follow(account, key),
    /** Makes `audit` use a token as releases up to 0.5.0 made them. */
    keepPlainToken(ctx, key: string): void {
      const { draft } = TurnContext.turnOf(ctx as unknown as TurnContext);
      draft!.followed.write(`account/${key}`, `token-${ctx.key}`);
    },
    ignore: (ctx, key: string) => ctx.unfollow(account, key),
    async see(ctx, amount: number) {
      await ctx.sleep(500);
      ctx.state.seen.add(amount);
    },
  },
  queries: { seen: (ctx) => ctx.state.seen.value },
});
/** Name and idempotency key of each run of a step, in all clusters. */
const stepRuns: string[] = [];
let isRepaired = false;
const order = defineFunction({
  state: {},
  tasks: {
    async fulfil(task) {
      const run = (name: string) =>
        task.step(name, ({ idempotencyKey }) => void stepRuns.push(`${name} ${idempotencyKey}`));
      await run("pay");
      if (task.key === "broken" && !isRepaired) throw new Error("a bug");
      await task.sleep("pack", 10_000);
      await run("ship");
    },
  },
  handlers: {
    place: (ctx) => ctx.start("fulfil", null, { onEnd: "book" }),
    retry: (ctx) => ctx.failedTasks().map(({ id }) => ctx.retryTask(id)),
    book: internal((ctx) => ctx.send(account, "shop").add(1)),
  },
});
const functions = { account, auditor, order };
const partitionCount = 8;
const keys = Array.from({ length: 24 }, (_, at) => `k${at}`);

class Bank {
  readonly cluster: SimulatedCluster;

  private constructor(cluster: SimulatedCluster) {
    this.cluster = cluster;
  }

  static async start(ids = ["a", "b", "c"], afterMs = 0, count = partitionCount): Promise<Bank> {
    const options = { functions, seed: 1 + afterMs, partitionCount: count, verifyFrames: false };
    const cluster = await SimulatedCluster.create({
      ...options,
      buggify: { tombstoneMs: 1_000, eventWindow: 32 },
    });
    await cluster.time.sleep(afterMs);
    for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
    // Until each node leads its share.
    await cluster.time.sleep(ids.length === 1 ? 100 : 45_000);
    return new Bank(cluster);
  }

  static async restored(
    lines: readonly string[],
    afterMs = 400 * dayMs,
    count = partitionCount,
  ): Promise<Bank> {
    const bank = await Bank.start(["a"], afterMs, count);
    await bank.restore("reserve", lines);
    await bank.restore("fill", lines);
    await bank.sleep(30_000);
    return bank;
  }

  node(id = "a"): LatticeNode {
    return this.cluster.life(id).node!;
  }

  account(key: string) {
    return this.node().get<typeof account>("account", key);
  }

  done<T>(promise: Promise<T>): Promise<T> {
    return this.cluster.time.settled(promise);
  }

  async sleep(ms: number): Promise<void> {
    await this.cluster.time.sleep(ms);
  }

  balances(some: readonly string[]): Promise<number[]> {
    return this.done(Promise.all(some.map((key) => this.account(key).balance())));
  }

  async addToAll(amount: number): Promise<void> {
    await this.done(Promise.all(keys.map((key) => this.account(key).add(amount))));
  }

  cut(id = "a"): Promise<Cut> {
    return this.done(this.node(id).backups.takeCut());
  }

  async read({ id, holders }: Cut): Promise<string[]> {
    const options = { functions: undefined, after: "", form: "images", cut: id } as const;
    const lines: string[] = [];
    for (const [partition, holder] of holders.entries()) {
      const slices = await this.done(collect(this.node(holder).readPartition(partition, options)));
      lines.push(...slices.flat().map(lineOf));
    }
    return lines;
  }

  async backUp(): Promise<string[]> {
    const cut = await this.cut();
    try {
      return await this.read(cut);
    } finally {
      this.node().backups.endCut(cut.id);
      await this.sleep(100);
    }
  }

  async restore(step: RestoreOptions["step"], lines: readonly string[]): Promise<string[]> {
    const plan = new RestorePlan();
    for (const [at, line] of lines.entries()) plan.note(at + 1, line);
    const ends: string[] = [];
    for (const line of step === "reserve" ? lines : lines.filter(isActive)) {
      const entry = entryOf(plan.trimmed(line)) as ImageEntry;
      ends.push(await this.done(this.node().restoreKey(entry, { step, backup: "b" })));
    }
    return ends;
  }

  get refused(): readonly object[] {
    return this.cluster.running().flatMap((node) => node.failedSends({}));
  }

  get heldBytes(): number {
    return this.cluster.running().reduce((sum, { backups }) => sum + backups.cuts.bytes, 0);
  }
}

function balancesIn(lines: readonly string[]): Record<string, number> {
  const pairs = lines.map((line) => {
    const { key, image } = entryOf(line) as ImageEntry;
    return [key, plainOf(Entity.decode(`account/${key}`, image), account.state).balance] as const;
  });
  return Object.fromEntries(pairs);
}

function allAt(balance: number): Record<string, number> {
  return Object.fromEntries(keys.map((key) => [key, balance]));
}

test("a cut stays as it was while keys change, go and come, and partitions move", async () => {
  const bank = await Bank.start(["a"]);
  await bank.addToAll(1);
  const cut = await bank.cut();
  await bank.done(Promise.all([bank.account("k0").close(), bank.account("new").add(1)]));
  await bank.done(bank.account("k1").add(1));
  for (const id of ["b", "c", "d", "e"]) bank.cluster.start(id, { join: ["a"] });
  // Until the deleted key is reaped, and former owners have dropped their copies.
  for (let step = 0; step < 6; step++) {
    bank.node().backups.keepCut(cut.id);
    await bank.sleep(30_000);
    if (step === 1) await bank.done(Promise.all(keys.slice(12).map((k) => bank.account(k).add(1))));
  }
  assert.ok(cut.holders.some((id, at) => !bank.node(id).parts.partitions.isOwner(at)));
  assert.ok(bank.cluster.running().some(({ parts }) => parts.counts.reaped > 0));
  assert.deepEqual(balancesIn(await bank.read(cut)), allAt(1));
  assert.equal(bank.heldBytes, 0);
});

test("a cut stays as it was on a node that is cut off, replaced, and brought up to date", async () => {
  const bank = await Bank.start();
  await bank.addToAll(1);
  const cut = await bank.cut();
  assert.ok(cut.holders.includes("c"));
  bank.cluster.network.split(["a", "b"], ["c"]);
  await bank.sleep(10_000);
  await bank.addToAll(1);
  bank.cluster.network.heal();
  await bank.sleep(30_000);
  assert.deepEqual(balancesIn(await bank.read(cut)), allAt(1));
});

test("a cut is one instant, also for a client whose calls are all that connects the keys", async () => {
  const bank = await Bank.start();
  const { cluster } = bank;
  // The coordinator's requests reach `c` long after they have reached `b`.
  cluster.network.paths.setLink("a", "c", jitteryLink(20, 0));
  const client = await bank.done(cluster.connect<typeof functions>(["b"]));
  let isOver = false;
  const walk = async (step: (key: string) => Promise<void>, own: string[]): Promise<void> => {
    while (!isOver) for (const key of own) await step(key);
  };
  const away = (name: string): string[] =>
    keys
      .map((key) => name + key)
      .filter((key) => bank.node().where("account", key).primary !== "a");
  const [quick, slow] = [away("q").slice(0, 6), away("s").slice(0, 6)];
  const walking = Promise.all([
    walk((key) => client.get("account", key).add(1), quick),
    walk((key) => client.get("account", key).addLater(3), slow),
  ]);
  for (let round = 0; round < 10; round++) {
    await bank.sleep(101);
    const found = balancesIn(await bank.backUp());
    for (const own of [quick, slow]) {
      const counts = own.map((key) => found[key] ?? 0);
      assert.deepEqual(
        counts.toSorted((a, b) => b - a),
        counts,
      );
      assert.ok(counts[0]! > 0 && counts[0]! - counts.at(-1)! <= 1, counts.join());
    }
  }
  isOver = true;
  // No call was refused.
  await bank.done(walking);
});

test("calls go on when the coordinator of a cut dies, and the cut is dropped", async () => {
  const bank = await Bank.start();
  const key = keys.find((own) => bank.node().where("account", own).primary === "b")!;
  let pauseCount = 0;
  const { turns } = bank.node("b").parts;
  const pause = turns.pause.bind(turns);
  turns.pause = () => {
    pauseCount += 1;
    bank.cluster.powerOff("c");
    return pause();
  };
  void bank.node("c").backups.takeCut();
  await bank.cluster.time.run({ condition: () => pauseCount > 0 });
  const pausedAt = bank.cluster.time.now;
  await bank.done(bank.account(key).with({ acks: "majority" }).add(1));
  const waitedMs = bank.cluster.time.now - pausedAt;
  assert.ok(waitedMs >= 100 && waitedMs < 150, String(waitedMs));
  assert.equal(bank.heldBytes, 0);
});

test("a primary that is cut off without knowing it confirms nothing: it may have been replaced", async () => {
  const bank = await Bank.start();
  const { cuts } = bank.node("c").backups;
  bank.cluster.network.split(["a", "b"], ["c"]);
  const frozen = await cuts.answer({ step: "freeze", id: "x", pauseMs: 100 });
  assert.notDeepEqual(frozen.partitions, []);
  const confirmed = await bank.done(cuts.answer({ step: "confirm", id: "x" }));
  assert.deepEqual(confirmed.partitions, []);
});

test("a fork that is merged while turns pause voids the cut of its partition", async () => {
  const bank = await Bank.start();
  const { cluster } = bank;
  const key = keys.find((own) => bank.node().where("account", own).primary === "b")!;
  const { partition } = bank.node().where("account", key);
  cluster.network.split(["a", "b"], ["c"]);
  await bank.sleep(10_000);
  await bank.done(bank.node("c").get<typeof account>("account", key).add(1));
  const survey = await bank.node("c").backups.cuts.answer({ step: "survey" });
  assert.equal(survey.hasFork, true);
  const { cuts } = bank.node("b").backups;
  const frozen = await cuts.answer({ step: "freeze", id: "x", pauseMs: 60_000 });
  assert.ok(frozen.partitions.includes(partition));
  cluster.network.heal();
  await cluster.time.run({ condition: () => bank.node("c").parts.counts.forksMerged > 0 });
  const confirmed = await bank.done(cuts.answer({ step: "confirm", id: "x" }));
  assert.ok(confirmed.partitions.length > 0 && !confirmed.partitions.includes(partition));
});

test("without a majority there is no cut", async () => {
  const bank = await Bank.start();
  for (const id of ["b", "c"]) bank.cluster.powerOff(id);
  await assert.rejects(bank.cut(), { code: "unavailable", message: /has no primary/ });
});

test("two cuts at once each keep their instant, and one whose reader has gone is dropped", async () => {
  const bank = await Bank.start();
  await bank.addToAll(1);
  const [first, twin] = await bank.done(
    Promise.all([bank.node("a").backups.takeCut(), bank.node("b").backups.takeCut()]),
  );
  await bank.addToAll(1);
  const second = await bank.cut("c");
  await bank.addToAll(1);
  assert.deepEqual(balancesIn(await bank.read(second)), allAt(2));
  assert.deepEqual(balancesIn(await bank.read(first)), allAt(1));
  assert.ok(bank.heldBytes > 0);
  await bank.sleep(62_000);
  assert.equal(bank.heldBytes, 0);
  await assert.rejects(bank.read(twin), { code: "not_found" });
});

test("a backup that takes memory which calls need is given up", async () => {
  const bank = await Bank.start(["a"]);
  const write = (text: string): Promise<unknown> =>
    bank.done(Promise.all(keys.map((key) => bank.account(key).note(text))));
  await write("x".repeat(1_000_000));
  const cut = await bank.cut();
  await write("y");
  await bank.sleep(2_000);
  assert.ok(bank.heldBytes > keys.length * 1_000_000);
  bank.cluster.life("a").platform.memory.used = 0.8;
  await bank.sleep(2_000);
  assert.equal(bank.heldBytes, 0);
  await assert.rejects(bank.read(cut), { code: "too_large", message: /no memory left/ });
});

test("a send whose handler was running runs again under its name, and its asks do not", async () => {
  const bank = await Bank.start();
  await bank.done(bank.account("boss").order({ by: "clerk", from: "debtor" }));
  await bank.sleep(500);
  const cut = await bank.cut();
  // The debtor forgets the asks before it is read.
  for (let step = 0; step < 30; step++) {
    bank.node().backups.keepCut(cut.id);
    await bank.sleep(30_000);
  }
  const anew = await Bank.restored(await bank.read(cut));
  assert.deepEqual(await anew.balances(["clerk", "debtor"]), [1, -1]);
  assert.deepEqual(collectIds, [collectIds[0], collectIds[0]]);
});

test("so does a timer whose handler was running, also after a second restore", async () => {
  collectIds.length = 0;
  const bank = await Bank.start(["a"]);
  await bank.done(bank.account("clerk").collectSoon("debtor"));
  await bank.sleep(500);
  const lines = await bank.backUp();
  const first = await Bank.start(["a"], 400 * dayMs);
  await first.restore("reserve", lines);
  await first.restore("fill", lines);
  while (collectIds.length < 2) await first.sleep(100);
  const second = await Bank.restored(await first.backUp(), 800 * dayMs);
  assert.deepEqual(await second.balances(["clerk", "debtor"]), [1, -1]);
  assert.deepEqual(collectIds, [collectIds[0], collectIds[0], collectIds[0]]);
});

test("a busy node's sends take effect once after a restore, whether they had arrived or not", async () => {
  const bank = await Bank.start(["a"]);
  for (let round = 0; round < 3; round++)
    await bank.done(Promise.all(keys.map((key) => bank.account(key).pay("shop"))));
  await bank.done(bank.account("ann").payAndClose("bob"));
  await bank.sleep(20);
  assert.deepEqual(await bank.balances(["shop"]), [3 * keys.length]);
  const lines = await bank.backUp();
  assert.ok(lines.filter((line) => line.includes('"pendingSends"')).length > keys.length / 2);
  const anew = await Bank.restored(lines);
  assert.deepEqual(await anew.balances(["shop", "bob"]), [3 * keys.length, 1]);
});

test("refused sends are restored with their ids, and stay; records of sends that are over are not", async () => {
  const bank = await Bank.start();
  await bank.done(Promise.all([bank.account("ann").bounce("bob"), bank.account("eve").pay("bob")]));
  await bank.sleep(1_000);
  const refused = bank.refused;
  assert.equal(refused.length, 1);
  const lines = await bank.backUp();
  assert.ok(lines.some((line) => line.includes('"receipts"')));
  const anew = await Bank.restored(lines);
  assert.ok(!(await anew.backUp()).some((line) => line.includes('"receipts"')));
  await anew.sleep(120_000);
  assert.deepEqual(anew.refused, refused);
});

test("events under way arrive once, followers go on following, and readers' cursors hold", async () => {
  const bank = await Bank.start();
  await bank.done(bank.node().get<typeof auditor>("auditor", "x").audit("ann"));
  for (const amount of [1, 10, 100, 1_000]) await bank.done(bank.account("ann").emit(amount));
  await bank.sleep(1_200);
  const reader = bank.account("ann").events()[Symbol.asyncIterator]();
  const { cursor } = (await bank.done(reader.next())).value as { cursor: string };
  await reader.return?.();
  const anew = await Bank.restored(await bank.backUp());
  await anew.done(anew.account("ann").emit(10_000));
  await anew.sleep(2_000);
  assert.equal(await anew.done(anew.node().get<typeof auditor>("auditor", "x").seen()), 11_111);
  const again = anew.account("ann").events({ after: cursor })[Symbol.asyncIterator]();
  assert.equal(((await anew.done(again.next())).value as { data: number }).data, 10);
  await again.return?.();
});

const auditorIn = (bank: Bank, key: string) => bank.node().get<typeof auditor>("auditor", key);

for (const [from, to] of [
  [16, 1],
  [1, 16],
]) {
  for (const isReleased of [false, true]) {
    const whose = isReleased ? "of release 0.5.0 " : "";
    test(`followers ${whose}keep one relay after a restore from ${from} into ${to} partitions`, async () => {
      const bank = await Bank.start(["a"], 0, from);
      const all = <T>(own: Bank, call: (handle: ReturnType<typeof auditorIn>) => Promise<T>) =>
        own.done(Promise.all(keys.map((key) => call(auditorIn(own, key)))));
      if (isReleased) await all(bank, (each) => each.keepPlainToken("ann"));
      await all(bank, (each) => each.audit("ann"));
      await bank.sleep(1_000);
      const lines = await bank.backUp();
      const anew = await Bank.restored(lines, dayMs, to);
      await all(anew, (each) => each.audit("ann"));
      await anew.done(anew.account("ann").emit(1));
      await anew.sleep(5_000);
      assert.deepEqual(new Set(await all(anew, (each) => each.seen())), new Set([1]));

      const other = await Bank.restored(lines, dayMs, to);
      await all(other, (each) => each.ignore("ann"));
      await other.sleep(5_000);
      const replicas = Array.from(other.node().parts.partitions.held(), ([, replica]) => replica);
      for (const replica of replicas)
        for (const name of [...replica.entityNames()])
          assert.ok(new Feed(replica.glance(name)?.feedIfAny).isEmpty(tables.members), name);
    });
  }
}

test("a follower of release 0.5.0 that moves to another relay gets the events that wait in the first", async () => {
  const bank = await Bank.start(["a"], 0, 16);
  const key = keys.find((each) => partitionOf("auditor", each, 32) >= 16)!;
  await bank.done(auditorIn(bank, key).keepPlainToken("ann"));
  await bank.done(auditorIn(bank, key).audit("ann"));
  await bank.done(Promise.all(Array.from({ length: 300 }, () => bank.account("ann").emit(1))));
  const anew = await Bank.restored(await bank.backUp(), dayMs, 1);
  await anew.done(auditorIn(anew, key).audit("ann"));
  await anew.done(anew.account("ann").emit(1_000));
  await anew.sleep(200_000);
  assert.equal(await anew.done(auditorIn(anew, key).seen()), 1_300);
});

test("a call with an idempotency key is recognized after a prompt restore", async () => {
  const bank = await Bank.start();
  const payOnce = (own: Bank): Promise<void> =>
    own.done(own.account("ann").with({ idempotencyKey: "once" }).pay("bob"));
  await payOnce(bank);
  await bank.sleep(1_000);
  const anew = await Bank.restored(await bank.backUp(), 60_000);
  await payOnce(anew);
  await anew.sleep(1_000);
  assert.deepEqual(await anew.balances(["bob"]), [1]);
});

test("a restore that stops halfway refuses calls to what is missing, and can be repeated later", async () => {
  const bank = await Bank.start();
  await bank.done(bank.account("bob").add(10));
  await bank.done(
    Promise.all([bank.account("ann").payAndClose("bob"), bank.account("bob").payAndClose("eve")]),
  );
  const lines = (await bank.backUp()).sort();
  const [ofAnn = ""] = lines;
  const anew = await Bank.start(["a", "b", "c"], dayMs);
  assert.deepEqual(await anew.restore("reserve", lines), ["reserved", "reserved"]);
  assert.deepEqual(await anew.restore("reserve", lines), ["reserved", "reserved"]);
  assert.deepEqual(await anew.restore("ask", [ofAnn]), ["reserved"]);
  assert.deepEqual(await anew.restore("begin", [ofAnn]), ["written"]);
  await assert.rejects(anew.balances(["bob"]), { message: /is still being restored/ });
  await assert.rejects(anew.backUp(), { code: "failed_precondition" });
  await anew.sleep(120_000);
  assert.deepEqual(await anew.restore("fill", lines), ["same", "written"]);
  await anew.sleep(120_000);
  // The note has kept ann, who is deleted, from being reaped.
  assert.deepEqual(await anew.restore("ask", [ofAnn]), ["same"]);
  assert.deepEqual(await anew.restore("fill", lines), ["same", "same"]);
  assert.deepEqual(await anew.balances(["ann", "bob", "eve"]), [0, 1, 1]);
});

test("a restored task goes on once all keys are there, and repeats only later steps", async () => {
  const bank = await Bank.start(["a"]);
  await bank.done(bank.account("shop").add(10));
  await bank.done(bank.node().get<typeof order>("order", "o").place());
  await bank.sleep(1_000);
  const lines = await bank.backUp();
  await bank.sleep(10_000);
  const [pay, ship] = stepRuns;
  const restored = await Bank.start(["a"], dayMs);
  await restored.restore("reserve", lines);
  await restored.sleep(1_000);
  assert.deepEqual(stepRuns, [pay, ship]);
  await restored.restore("fill", lines);
  await restored.sleep(1_000);
  assert.deepEqual([stepRuns, await restored.balances(["shop"])], [[pay, ship, ship], [11]]);
});

test("a failed task is restored, and can be retried", async () => {
  stepRuns.length = 0;
  const orderAt = (bank: Bank) => bank.node().get<typeof order>("order", "broken");
  const bank = await Bank.start(["a"]);
  await bank.done(orderAt(bank).place());
  await bank.sleep(1_000);
  const lines = await bank.backUp();
  const restored = await Bank.start(["a"], dayMs);
  await restored.restore("reserve", lines);
  await restored.restore("fill", lines);
  isRepaired = true;
  assert.deepEqual(await restored.done(orderAt(restored).retry()), [true]);
  await restored.sleep(11_000);
  assert.deepEqual(
    stepRuns.map((run) => run.split(" ")[0]),
    ["pay", "ship"],
  );
});
