/** A migration that cannot be repeated runs once on a key, and never a second time. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { Migrate } from "../../../src/definition/migration.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { Draft } from "../../../src/state/draft.ts";
import { Entity } from "../../../src/state/entity.ts";
import { pastOf, versionOf } from "../../../src/state/envelope/code-version.ts";
import { wholeStateOf } from "../../../src/state/whole-state.ts";

const state = { price: crdt.register(0), cents: crdt.register(0), name: crdt.register("") };
const codeOf = (version = 1, migrate?: Migrate<typeof state>) => ({
  product: defineFunction({
    state,
    version,
    ...(migrate && { migrate }),
    whenSplit: "serve",
    handlers: {
      setPrice: (ctx, price: number) => ctx.state.price.set(price),
      rename: (ctx) => ctx.state.name.set(`tea ${ctx.now()}`),
    },
    queries: { prices: ({ state }) => [state.price.value, state.cents.value] },
  }),
});
const old = codeOf();
const inPlace = codeOf(2, ({ price }) => price.set(price.value * 100));
const twice = { code: "handler_error", message: /would change \w+ a second time/ };

async function teaUnder(t: TestContext, functions: typeof old, nodes = 1) {
  const cluster = await createTestCluster({ functions, nodes, partitions: 4, dataDir: true });
  t.after(() => cluster[Symbol.asyncDispose]());
  const tea = cluster.client.get("product", "tea");
  async function restart(code: typeof old, ids = cluster.nodes.map(({ id }) => id)) {
    for (const id of ids) {
      await cluster.leave(id);
      await cluster.restart(id, { functions: code });
      await cluster.settled();
    }
  }
  /** Lets each of these versions write the key in turn. */
  async function renameUnder(...versions: (typeof old)[]) {
    for (const code of versions) await restart(code).then(() => tea.rename());
  }
  return { cluster, tea, restart, renameUnder };
}

test("a migration in place succeeds once, fails after a rollback, and can be mended", async (t) => {
  const { tea, renameUnder } = await teaUnder(t, old);
  await tea.setPrice(5);
  await renameUnder(inPlace, old);
  await assert.rejects(renameUnder(inPlace), twice);
  await assert.rejects(tea.prices(), twice);
  await renameUnder(
    codeOf(2, ({ price }) => {
      if (price.value < 100) price.set(price.value * 100);
    }),
  );
  assert.deepEqual(await tea.prices(), [500, 0]);
});

test("a key that the newer code has begun is not converted after a rollback either", async (t) => {
  const { tea, renameUnder } = await teaUnder(t, inPlace);
  await tea.setPrice(500);
  await assert.rejects(renameUnder(old, inPlace), twice);
});

test("a migration that has emptied its source does not copy the emptiness in a second run", async (t) => {
  const moving = codeOf(2, ({ price, cents }) => {
    cents.set(price.value * 100);
    price.set(0);
  });
  const { tea, renameUnder } = await teaUnder(t, old);
  await tea.setPrice(5);
  await assert.rejects(renameUnder(moving, old, moving), twice);
  await renameUnder(old);
  assert.deepEqual(await tea.prices(), [0, 500]);
});

test("each version may convert in place once, and a step that can be repeated may follow any rollback", async (t) => {
  const steps = (version: number) =>
    codeOf(version, ({ price, cents }, from) => {
      if (from < 2) price.set(price.value * 100);
      if (from < 3) price.set(price.value + 1);
      if (version > 3) cents.set(price.value);
    });
  const { tea, renameUnder } = await teaUnder(t, old);
  await tea.setPrice(5);
  await renameUnder(inPlace, steps(3), steps(4), steps(3));
  await tea.setPrice(7);
  await renameUnder(steps(4));
  assert.deepEqual(await tea.prices(), [7, 7]);
});

test("what older code writes on the small side of a split does not lead to a second conversion", async (t) => {
  const { cluster, tea, restart } = await teaUnder(t, old, 3);
  await tea.setPrice(5);
  const [a, b, c] = cluster.ownersOf("product", "tea") as [string, string, string];
  await restart(inPlace, [a, b]);
  cluster.split([a, b], [c]);
  await cluster.advance(20_000);
  await cluster.node(a).get("product", "tea").rename();
  await cluster.node(c).get("product", "tea").rename();
  cluster.heal();
  await cluster.settled();
  await assert.rejects(cluster.node(a).get("product", "tea").prices(), twice);
});

/** A key whose price version 2 has converted in place, and which version 1 has written since. */
const stored =
  "BQCCgIDVtrubAwIHA///98r3vZEMAQACB3IvcHJpY2UBAQOCgIDVtrubAwPNAfQCbi8BAQOCgIDVtrubAyiDp3ZlcnNpb24Bp3JlYWNoZWQCrHVucmVwZWF0YWJsZYGlcHJpY2UCAAAAAAAAAA==";

test("a key's past is read from its stored form, and travels with its whole state", () => {
  const entity = Entity.decode("product/tea", Buffer.from(stored, "base64"));
  const copy = Entity.create("product/tea");
  const draft = new Draft({ entity: copy, shape: state, writer: 2, hybridTime: 1 });
  draft.adopt(wholeStateOf(entity, []), { before: 0, isDryRun: false });
  copy.apply(draft.finish()!);
  for (const each of [entity, copy])
    assert.deepEqual(
      [versionOf(each), pastOf(each)],
      [1, { reached: 2, unrepeatable: { price: 2 } }],
    );
});
