/** A watched query of a strict function follows its reads. The developer of another one is told. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import {
  crdt,
  defineFunction,
  type FunctionDefaults,
  type LatticeError,
} from "../../../src/entry/main.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const group = defineFunction({
  state: { owed: crdt.counter() },
  index: { owed: ({ owed }) => owed.value },
  handlers: { spend: (ctx) => ctx.state.owed.add(1) },
  queries: { owed: (ctx) => ctx.state.owed.value },
});
const pure = defineFunction({ queries: { one: () => 1 } });

/** Watches a query while a group changes. Returns the last result, and the advice in the log. */
async function watched(
  t: TestContext,
  query: string,
  defaults: FunctionDefaults,
  exposeErrors = true,
) {
  const person = defineFunction.with(defaults)({
    state: {},
    queries: {
      get: (ctx) => ctx.get(group, "trip").owed(),
      many: async (ctx) => (await ctx.queryMany(group, ["trip", "flat"], "owed"))[0],
      total: async (ctx) => (await ctx.total(group)).count,
      pure: (ctx) => ctx.get(pure, "p").one(),
    },
  });
  const cluster = new VirtualCluster();
  t.after(() => cluster.end());
  await cluster.form(["a"], { functions: { group, person, pure }, exposeErrors });
  const node = cluster.node("a");
  const abort = new AbortController();
  let shown: unknown;
  for (const key of ["ann", "bob"]) {
    const handle = node.get<typeof person>("person", key).with({ signal: abort.signal });
    void (async () => {
      for await (shown of handle.watch(query as "get"));
    })().catch((error: unknown) => assert.equal((error as LatticeError).code, "cancelled"));
  }
  await cluster.sleep(1_000);
  await cluster.settled(node.get<typeof group>("group", "trip").spend());
  await cluster.sleep(1_000);
  abort.abort();
  const advice = cluster.lines("warn").filter(({ message }) => message.includes("watchReads"));
  return [shown, advice.map(({ message }) => /of (\w+) reads/.exec(message)?.[1])];
}

for (const query of ["get", "many", "total"]) {
  test(`a read by ${query} is followed if the function is strict, and named once if not`, async (t) => {
    assert.deepEqual(await watched(t, query, { strict: true }), [1, []]);
    assert.deepEqual(await watched(t, query, {}), [0, ["person"]]);
  });
}

test("no advice is given in production, against a choice, or for a call that reads nothing", async (t) => {
  assert.deepEqual(await watched(t, "get", {}, false), [0, []]);
  assert.deepEqual(await watched(t, "get", { strict: true, watchReads: false }), [0, []]);
  assert.deepEqual(await watched(t, "pure", {}), [1, []]);
});
