/**
 * A primary that has been replaced makes no nested call. The table crosses the work that its successor
 * can call off with the faults that hide the successor from it.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { createTestCluster, type TestCluster } from "latticework/testing";

/** The columns, each with the handler that makes a charge due. */
const works = {
  "a timer that was cancelled": "schedule",
  "the onExpire of a key that was kept": "expire",
  "a handler that refuses splits": "chargeLater",
} as const;

/** The rows. Between `begin` and `end`, the work falls due, and another node tries to call it off. */
const faults: Record<string, { begin(stage: Stage): void; end(stage: Stage): unknown }> = {
  "a pause": {
    begin: ({ cluster, primary }) => cluster.pause(primary),
    end: ({ cluster, primary }) => cluster.resume(primary),
  },
  "a split": {
    begin: ({ cluster, primary, ally, others }) => cluster.split([primary, ally], others),
    end: ({ cluster }) => cluster.heal(),
  },
  "a pause that ends in a split": {
    begin: ({ cluster, primary }) => cluster.pause(primary),
    async end({ cluster, primary, ally, others }) {
      cluster.split([primary, ally], others);
      cluster.resume(primary);
      await cluster.advance(10_000);
      cluster.heal();
    },
  },
};

/** Charges are due before, while and after the primary is replaced, but only once it is out of touch. */
const duesMs = Array.from({ length: 12 }, (_, index) => 2_000 + 1_000 * index);

const define = defineFunction.with({ deadlineMs: 120_000 });
const account = define({
  state: { charges: crdt.counter() },
  handlers: { charge: (ctx) => ctx.state.charges.add(1) },
  queries: { charges: (ctx) => ctx.state.charges.value },
});
const trial = define({
  state: { isOpen: crdt.register(false) },
  handlers: {
    begin: (ctx) => ctx.state.isOpen.set(true),
    schedule: (ctx, inMs: number) => ctx.schedule("chargeLater", { inMs, id: "end" }, 0),
    expire: (ctx, inMs: number) => ctx.expireIn(inMs),
    async chargeLater(ctx, inMs: number) {
      if (inMs > 0) await ctx.sleep(inMs);
      if (!ctx.state.isOpen.value) return;
      await ctx.get(account, ctx.key).charge();
      ctx.state.isOpen.set(false);
    },
    /** Returns whether it has come in time. */
    callOff(ctx) {
      const wasOpen = ctx.state.isOpen.value;
      ctx.state.isOpen.set(false);
      ctx.cancelTimer("end");
      ctx.expireIn(Infinity);
      return wasOpen;
    },
  },
  onExpire: (ctx) => ctx.get(account, ctx.key).charge(),
});
const functions = { account, trial };
type Cluster = TestCluster<typeof functions>;

interface Stage {
  readonly cluster: Cluster;
  /** The primary of the trials. */
  readonly primary: string;
  /** The primary of the accounts. With `primary`, it has a majority of their owners, but not of the trials'. */
  readonly ally: string;
  readonly others: readonly string[];
}

for (const [name, fault] of Object.entries(faults)) {
  test(`work that is called off during ${name} charges nothing, and the rest once`, async (t) => {
    const cluster = await createTestCluster({ functions, nodes: 5, partitions: 8 });
    t.after(() => cluster.close());
    const { stage, keys } = stageOf(cluster, Object.keys(works).length * duesMs.length);
    const at = (node: string, key: string) => cluster.node(node).get("trial", key);
    await Promise.all(keys.map((key) => at(stage.primary, key).begin()));
    const cells = Object.entries(works).map(([work, handler]) => {
      const own = keys.splice(0, duesMs.length);
      const calls = own.map((key, index) => at(stage.primary, key)[handler](duesMs[index]!));
      return { work, own, begun: Promise.allSettled(calls) };
    });
    await cluster.advance(100);

    fault.begin(stage);
    const callOff = (key: string) => at(stage.others[0]!, key).callOff();
    const calledOff = Promise.all(cells.map(({ own }) => Promise.all(own.map(callOff))));
    await cluster.advance(duesMs.at(-1)! + 1_000);
    await fault.end(stage);
    const [inTime] = await Promise.all([calledOff, ...cells.map(({ begun }) => begun)]);
    await cluster.advance(10_000);
    await cluster.settled();

    for (const [index, { work, own }] of cells.entries()) {
      await t.test(work, async () => {
        const charges = own.map((key) => cluster.client.get("account", key).charges());
        const wanted = inTime[index]!.map((wasCalledOff) => (wasCalledOff ? 0 : 1));
        assert.ok(wanted.includes(0), "nothing was called off in time");
        assert.deepEqual(await Promise.all(charges), wanted);
      });
    }
  });
}

/** Finds keys whose accounts the primary of their trials can still charge after a split. */
function stageOf(cluster: Cluster, keyCount: number): { stage: Stage; keys: string[] } {
  const primariesOf = (key: string) =>
    [cluster.primaryOf("trial", key), cluster.primaryOf("account", key)] as const;
  const fitting = Array.from({ length: 128 * keyCount }, (_, index) => `key-${index}`).filter(
    (key) => {
      const [primary, ally] = primariesOf(key);
      const isApart = !cluster.ownersOf("trial", key).includes(ally);
      return isApart && cluster.ownersOf("account", key).includes(primary);
    },
  );
  const [primary, ally] = primariesOf(fitting[0]!);
  const keys = fitting.filter((key) => primariesOf(key).join() === [primary, ally].join());
  assert.ok(keys.length >= keyCount);
  const others = cluster.nodes.map(({ id }) => id).filter((id) => id !== primary && id !== ally);
  return { stage: { cluster, primary, ally, others }, keys: keys.slice(0, keyCount) };
}
