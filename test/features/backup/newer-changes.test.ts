/** What counts as a newer change, which an import leaves alone. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  crdt,
  defineFunction,
  event,
  type ContextOf,
  type QueryContext,
} from "../../../src/entry/main.ts";
import type { StateEntry } from "../../../src/features/backup/state-entry.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { collect } from "../../support/collect.ts";

const tally = defineFunction({
  state: { count: crdt.counter() },
  handlers: { add: (ctx, by: number) => ctx.state.count.add(by) },
  queries: { count: (ctx) => ctx.state.count.value },
});
const state = { euros: crdt.register(0), cents: crdt.register(0), tags: crdt.set<string>() };
const events = { paid: event() };
type Context = ContextOf<typeof state, typeof events>;
const members = {
  state,
  events,
  eventsKeptMs: 60_000,
  handlers: {
    set: (ctx: Context, euros: number) => ctx.state.euros.set(euros),
    look: (ctx: Context) => ctx.state.euros.value,
    claim: (ctx: Context, name: string | null) => ctx.claim("name", name),
    untag: (ctx: Context) => ctx.state.tags.delete("new"),
    pay(ctx: Context) {
      ctx.state.euros.set(0);
      ctx.send(tally, "paid").add(1);
      ctx.emit("paid");
    },
    remind: (ctx: Context) => ctx.schedule("look", { inMs: 3_600_000 }),
    expire: (ctx: Context, inMs: number) => ctx.expireIn(inMs),
    close: (ctx: Context) => ctx.delete(),
  },
  queries: { euros: (ctx: QueryContext<typeof state>) => ctx.state.euros.value },
  onExpire: (ctx: Context) => ctx.send(tally, "expired").add(ctx.state.euros.value),
};
const account = defineFunction(members);
const inCents = defineFunction({
  ...members,
  version: 2,
  migrate: ({ euros, cents }: Context["state"]) => cents.set(euros.value * 100),
});

async function started(ids = ["a"]) {
  const functions = { account, tally };
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 1 });
  const { time } = cluster;
  for (const id of ids) cluster.start(id, { join: id === "a" ? [] : ["a"] });
  await time.sleep(15_000);
  const node = cluster.life("a").node!;
  const client = await time.settled(cluster.connect<typeof functions>(["a"]));
  const ann = client.get("account", "ann") as unknown as Record<
    string,
    (input?: unknown) => Promise<unknown>
  >;
  const call = async (name: string, input?: unknown): Promise<unknown> => {
    await time.sleep(100);
    return time.settled(ann[name]!(input));
  };
  const write = (euros: number, more: Partial<StateEntry> = {}) =>
    time.settled(
      node.writeState({
        function: "account",
        key: "ann",
        state: { euros, tags: ["new"] },
        ...more,
      }),
    );
  const exported = async () => {
    const all = cluster.running().map((each) => collect(each.exportState(["account"])));
    return (await time.settled(Promise.all(all))).flat()[0]!;
  };
  const expired = () => time.settled(client.get("tally", "expired").count());
  const now = () => Math.floor(node.parts.clusterNow());
  return { cluster, time, node, call, write, exported, expired, now };
}

test("housekeeping is no newer change, and does not change the time in an export", async () => {
  const { time, call, write, exported, now } = await started();
  await call("pay");
  const before = await exported();
  const editedAt = now() + 50;
  await call("look");
  for (const name of ["ann", "anna", null]) await call("claim", name);
  // The send is confirmed and the event is dropped meanwhile.
  await time.sleep(10 * 60_000);
  assert.deepEqual(await exported(), before);
  assert.equal(await write(7, { changedAt: editedAt }), "written");
});

// A node that is alone stores a migration as an older format does.
for (const ids of [["a"], ["a", "b"]]) {
  test(`a stored migration is a change only with a handler's write, on nodes ${ids.join()}`, async () => {
    const { cluster, call, write, exported, now } = await started(ids);
    const changedAt = now();
    await write(1, { changedAt });
    for (const node of cluster.running()) await node.reload({ account: inCents, tally });
    await call("look");
    const migrated = await exported();
    assert.deepEqual([migrated.version, migrated.changedAt], [2, changedAt]);
    assert.equal(await write(2, { changedAt: changedAt + 1 }), "written");
    await call("set", 3);
    assert.equal(await write(4, { changedAt: changedAt + 2 }), "later");
  });
}

test("a call that has left a key empty or deleted does not keep an older line out", async () => {
  const { call, write, now } = await started();
  const before = now();
  await call("look");
  assert.equal(await write(1, { changedAt: before }), "written");
  await call("close");
  const between = now() + 50;
  await call("look");
  assert.equal(await write(2, { changedAt: between }), "written");
});

test("a write, a removal, a timer, an expiry and a deletion each beat a dated line", async () => {
  const changes = [["set", 5], ["untag"], ["remind"], ["expire", 1], ["close"]] as const;
  for (const [name, input] of changes) {
    const { time, call, write, now } = await started();
    await write(1, { changedAt: now() });
    const changedAt = now() + 50;
    await call(name, input);
    await time.sleep(100);
    assert.equal(await write(2, { changedAt }), "later", name);
  }
});

test("a line without changedAt creates a key that is deleted or expired, and changes no other", async () => {
  const { time, call, write, expired } = await started();
  await call("look");
  assert.equal(await write(1), "written");
  assert.equal(await write(2), "later");
  await call("close");
  assert.deepEqual([await write(3), await call("euros")], ["written", 3]);
  await call("expire", 1);
  await time.sleep(5_000);
  assert.deepEqual([await write(4), await call("euros"), await expired()], ["written", 4, 3]);
});

test("onExpire sees an expired key before a line creates it anew, and runs once", async () => {
  const { time, node, call, write, expired, now } = await started();
  const line = { function: "account", key: "ann", state: { euros: 1 }, expiresAt: now() - 1 };
  await time.settled(node.writeState(line, { isOneOfMany: true }));
  await time.sleep(5_000);
  assert.equal(await write(2), "written");
  await call("close");
  assert.equal(await time.settled(node.writeState(line)), "later");
  await time.sleep(30_000);
  assert.equal(await expired(), 1);
});
