/** Which handlers are pointed out, in functions that have not chosen `whenSplit`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect, types } from "node:util";
import type { HandlerContext } from "../../../src/definition/contexts.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import type { SplitRisk } from "../../../src/features/split-risks/split-risk.ts";
import { createTestCluster } from "../../../src/testing/test-cluster.ts";

const state = {
  name: crdt.register(""),
  isOn: crdt.flag(),
  count: crdt.counter(),
  tags: crdt.set<string>(),
  prices: crdt.map<number>(),
  rows: crdt.table<number>(),
  user: crdt.record({ age: 0, bio: "" }),
  users: crdt.map(crdt.record({ age: 0 })),
};
type Run = (ctx: HandlerContext<typeof state>) => unknown;
const rewrite: Run = ({ state: { name } }) => name.set(`${name.value}!`);

const risky: Record<string, Run> = {
  register: rewrite,
  flag: ({ state: { isOn } }) => (isOn.value ? isOn.disable() : isOn.enable()),
  map: ({ state: { prices } }) => prices.set("a", (prices.get("a") ?? 0) + 1),
  table: ({ state: { rows } }) => rows.set([rows.size, "a"], 1),
  field: ({ state: { user } }) => user.update({ age: user.get("age") + 1 }),
  spread: ({ state: { user } }) => user.update({ ...user.value, bio: "new" }),
  nested: ({ state: { users } }) => users.at("a").update({ age: users.get("a")?.age ?? 1 }),
  refusal: (ctx) => ctx.state.count.value < 5 && ctx.fail("failed_precondition", "too little"),
  async awaiting(ctx) {
    const old = ctx.state.name.value;
    await ctx.sleep(10);
    ctx.state.name.set(`${old}!`);
  },
};
const harmless: Record<string, Run> = {
  blindWrite({ state: { name } }) {
    name.set("a");
    return name.value;
  },
  addition: ({ state: { count, tags } }) => tags.add(String(count.value + tags.size)),
  otherKey: ({ state: { prices } }) => prices.set("b", prices.get("a") ?? 0),
  otherField: ({ state: { user } }) => user.update({ bio: `${user.get("age")}`, age: undefined }),
  badInput: (ctx) => ctx.fail("invalid_argument", "no"),
  bug: ({ state }) => assert.ok(state.isOn.value),
};

test("a handler that relies on what it has read is pointed out once, unless its function has chosen", async () => {
  const definitions = Object.entries({ ...risky, ...harmless }).map(
    ([name, run]) => [name, defineFunction({ state, handlers: { run } })] as const,
  );
  const parts = { state, handlers: { run: rewrite } };
  const functions: Record<string, (typeof definitions)[0][1]> = {
    ...Object.fromEntries(definitions),
    serves: defineFunction({ ...parts, whenSplit: "serve" }),
    refuses: defineFunction.with({ whenSplit: "refuse" })(parts),
    durable: defineFunction({ ...parts, acks: "durable" }),
  };
  const risks: SplitRisk[] = [];
  await using cluster = await createTestCluster({
    functions,
    onSplitRisk: (risk) => risks.push(risk),
  });
  for (const name of Object.keys(functions))
    await Promise.allSettled(Array.from("abcdef", (key) => cluster.client.get(name, key).run()));

  assert.deepEqual(
    risks.map((risk) => risk.function),
    Object.keys(risky),
  );
  assert.match(
    risks[0]!.message,
    /^register\.run overwrites state\.name after .*\n.*loses one side/,
  );
  assert.match(risks.at(-2)!.message, /^refusal\.run refuses a call after reading state\.count/);
  for (const { message } of risks)
    assert.match(message, /whenSplit: "refuse".*whenSplit: "serve"/s);
});

test("observed state behaves as usual, and is observed only on request", async () => {
  const run: Run = ({ state }) => {
    state.users.at("a").update({ age: 3 });
    assert.throws(() => Object.assign(state.count, { value: 1 }), /assignment/);
    const shown = [inspect(state), inspect({ ...state }.users), JSON.stringify(state)];
    return [types.isProxy(state.count), ...shown, ...state.users.entries(), Number(state.count)];
  };
  const functions = { box: defineFunction({ state, handlers: { run } }) };
  await using plain = await createTestCluster({ functions, nodes: 1 });
  await using observed = await createTestCluster({ functions, nodes: 1, onSplitRisk: () => 0 });
  const [isObserved, ...seen] = (await plain.client.get("box", "a").run()) as unknown[];
  assert.equal(isObserved, false);
  assert.deepEqual(await observed.client.get("box", "a").run(), [true, ...seen]);
});
