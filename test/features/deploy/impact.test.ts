/** What deploys, checks and rollbacks report about the stored data, on virtual time. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Functions } from "../../../src/definition/function-definition.ts";
import type { Migrate } from "../../../src/definition/migration.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import type { Impact } from "../../../src/model/deploy-impact.ts";
import { sha256 } from "../../../src/platform/node/sha256.ts";
import { loadYjs } from "../../../src/state/yjs.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const state = {
  euros: crdt.register(0),
  cents: crdt.register(0),
  note: crdt.text(),
  rows: crdt.table<string, number>(),
  parts: crdt.map<string>(),
};
const itemOf = (migrate?: Migrate<typeof state>) =>
  defineFunction({
    state,
    ...(migrate && { version: 2, migrate }),
    handlers: {
      set: ({ state }, euros: number) => state.euros.set(euros),
      describe({ state }) {
        state.note.insert(0, "new");
        state.rows.set(1, "one");
      },
      remove: (ctx) => ctx.delete(),
    },
  });
const inCents = itemOf(({ cents, euros }) => cents.set(euros.value * 100));
const other = defineFunction({ state: { cents: state.cents }, handlers: { touch: () => 0 } });

/** Starts three nodes with 30 items, whose prices are their keys. */
async function start() {
  await loadYjs();
  const cluster = new VirtualCluster();
  const own = { item: itemOf(), unused: itemOf() };
  const bundles: Functions[] = [];
  const sourceOf = (functions: Functions) => Uint8Array.of(bundles.push(functions) - 1);
  cluster.settings = { functions: own, partitionCount: 16 };
  cluster.featureOptions = () => ({
    deploy: {
      own,
      sha256,
      remembered: undefined,
      remember: () => Promise.resolve(),
      close: () => undefined,
      residentBytes: () => 0,
      probation: { begin: () => undefined, faultOf: () => undefined },
      load: (_, [at]) => Promise.resolve(bundles[at!]!),
    },
  });
  await cluster.form(["a", "b", "c"]);
  const deploys = cluster.node("a").deploys!;
  const item = (key: number) => cluster.node("a").get<typeof own.item>("item", String(key));
  const fill = () =>
    cluster.settled(Promise.all(Array.from({ length: 30 }, (_, n) => item(n).set(n))));
  await fill();
  const order = () => ({ id: String(cluster.time.now), by: "ann" });
  async function check(functions: Functions, onStep?: () => unknown): Promise<readonly Impact[]> {
    for await (const { impact } of await deploys.check("new.ts", sourceOf(functions), 0)) {
      if (impact !== undefined) return impact;
      await onStep?.();
    }
    assert.fail("the check ended without a report");
  }
  return Object.assign(cluster, {
    item,
    fill,
    check: (functions: Functions, onStep?: () => unknown) =>
      cluster.settled(check(functions, onStep)),
    deploy: (functions: Functions) =>
      cluster.settled(deploys.deploy(order(), "new.ts", sourceOf(functions), 100)),
    rollBack: (to: number) => cluster.settled(deploys.rollBack(order(), to)),
    hashes: () =>
      [...cluster.node("a").parts.partitions.held()].flatMap(([, replica]) =>
        [...replica.entityNames()].map((name) => replica.glance(name)!.contentHash(Infinity)),
      ),
  });
}

const countsOf = (impact: readonly Impact[] = []) =>
  Object.fromEntries(
    impact.flatMap(({ function: name, findings }) =>
      findings.map(({ type, detail, keyCount }) => [`${name} ${type} ${detail}`.trim(), keyCount]),
    ),
  );

test("deploys and rollbacks name only the functions and fields that hold data", async () => {
  const stage = await start();
  await stage.settled(Promise.all([stage.item(1).describe(), stage.item(2).remove()]));
  const hidden = {
    "item hidden-field euros": 29,
    "item hidden-field note": 1,
    "item hidden-field rows": 1,
  };
  assert.deepEqual(countsOf((await stage.deploy({ item: other })).impact), hidden);
  assert.equal("impact" in (await stage.rollBack(0)), false);
  assert.deepEqual(countsOf((await stage.rollBack(1)).impact), hidden);
  assert.deepEqual(countsOf((await stage.deploy({ other })).impact), {
    "item hidden-function": 29,
  });
  await stage.end();
});

test("a check names the removed fields of records that hold data", async () => {
  const stage = await start();
  const withRecords = (initial: { euros?: number; old?: number; unused?: number }) =>
    defineFunction({
      state: { one: crdt.record<object>(initial), many: crdt.map(crdt.record<object>(initial)) },
      handlers: {
        set: ({ state }, old: number) =>
          (old < 10 ? state.one : state.many.at("a")).update({ euros: 1, old }),
      },
    });
  await stage.deploy({ item: withRecords({ euros: 0, old: 0, unused: 0 }) });
  await stage.fill();
  assert.deepEqual(countsOf(await stage.check({ item: withRecords({ euros: 0 }) })), {
    "item hidden-field one.old": 10,
    "item hidden-field many.old": 20,
  });
  await stage.end();
});

test("a check finds keys that fail or grow too large and changes nothing, and a deploy warns of them", async () => {
  const stage = await start();
  await stage.settled(stage.item(1).describe());
  const item = defineFunction({
    state,
    version: 2,
    migrate({ euros, cents, note, parts }) {
      if (euros.value % 10 === 0) throw new Error(`${euros.value} is round`);
      if (euros.value === 7) for (const key of "abcdef") parts.set(key, key.repeat(900_000));
      note.delete(0, note.length);
      cents.set(euros.value * 100);
    },
    index: {
      cents: ({ cents }) =>
        cents.value === 300 ? assert.fail() : "x".repeat(cents.value === 400 ? 2_000 : 1),
    },
    handlers: { touch: () => 0 },
  });
  const failures = {
    "item migrate-failed thrown": 3,
    "item migrate-failed too_large": 1,
    "item index-failed thrown": 1,
    "item unindexed cents": 1,
  };
  await stage.sleep(1_000);
  const hashes = stage.hashes();
  assert.deepEqual(countsOf(await stage.check({ item })), {
    ...failures,
    "item migrated from version 1 to 2": 26,
  });
  assert.deepEqual(stage.hashes(), hashes);
  const { impact, release } = await stage.deploy({ item });
  assert.deepEqual([countsOf(impact), release.number], [failures, 1]);
  await stage.end();
});

test("a migration that repeats, will not run, or is removed too early gets a warning", async () => {
  const stage = await start();
  const inPlace = itemOf(({ euros }) => euros.set(euros.value * 100));
  assert.equal(countsOf(await stage.check({ item: inPlace }))["item repeated euros"], 29);
  assert.equal((await stage.deploy({ item: inCents })).impact, undefined);
  await stage.settled(stage.item(1).set(1));
  assert.equal((await stage.deploy({ item: inCents })).impact, undefined);
  assert.equal(countsOf(await stage.check({ item: inPlace }))["item skipped 2"], 1);
  assert.deepEqual(countsOf(await stage.check({ item: itemOf() })), {
    "item outdated 2": 29,
    "item lowered 1": 1,
  });
  await stage.fill();
  assert.deepEqual(countsOf(await stage.check({ item: itemOf() })), { "item lowered 1": 30 });
  await stage.end();
});

test("a check follows partitions to their new primaries, and says if some have none", async () => {
  const stage = await start();
  const losing = (host: string) => () => {
    stage.crash(host);
    return new Promise<void>((resolve) => stage.time.timers.after(100, resolve));
  };
  const [whole] = await stage.check({ item: inCents }, losing("c"));
  assert.deepEqual([whole!.keyCount, whole!.isComplete], [30, true]);
  const [part] = await stage.check({ item: inCents }, losing("b"));
  assert.equal(part!.isComplete, false);
  await stage.end();
});

test("a migrate that ends a node is refused before it reaches the next", async () => {
  const stage = await start();
  const leads = (host: string, key: number): boolean => {
    const { partitions } = stage.node(host).parts;
    return partitions.isPrimary(partitions.partitionOf(`item/${key}`));
  };
  const hosts = Array.from({ length: 30 }, (_, key) => ["b", "c"].find((host) => leads(host, key)));
  const item = itemOf(({ euros }) => {
    const host = hosts[euros.value];
    if (host !== undefined) stage.crash(host);
  });
  await assert.rejects(stage.deploy({ item }), /nothing was changed: item: . stopped answering/);
  assert.equal(stage.nodes.size, 2);
  await stage.end();
});
