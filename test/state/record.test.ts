/** `crdt.record`, as handlers, queries, indexes and watchers see it. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { defineFunction } from "../../src/definition/define-function.ts";
import { crdt, type Live } from "../../src/definition/kinds.ts";
import { createTestCluster } from "../../src/testing/test-cluster.ts";
import { VirtualCluster } from "../node/support/virtual-cluster.ts";
import { collect } from "../support/collect.ts";
import { refuses } from "../support/refuses.ts";

const blank = { email: "", bio: "none" as string | null, tags: [] as string[] };
const state = { profile: crdt.record(blank), friends: crdt.map(crdt.record(blank)) };
type State = Live<typeof state>;

/** Starts a node, and returns a way to run code in a handler on it. */
async function started(t: TestContext) {
  let next: (state: State) => unknown;
  const handlers = { run: (ctx: { state: unknown }) => next(ctx.state as State) };
  const user = defineFunction({ state, handlers });
  const cluster = new VirtualCluster();
  t.after(() => cluster.end());
  await cluster.form(["a"], { functions: { user }, exposeErrors: true });
  const node = cluster.node("a");
  return {
    run: (code: typeof next) => {
      next = code;
      return cluster.settled(node.get<typeof user>("user", "ann").run());
    },
    redefine: (profile: ReturnType<typeof crdt.record<object>> | ReturnType<typeof crdt.counter>) =>
      cluster.settled(node.reload({ user: defineFunction({ state: { profile }, handlers }) })),
  };
}

test("both sides of a split change different fields, and the merge keeps both", async () => {
  const user = defineFunction({
    whenSplit: "serve",
    state,
    index: {
      email: ({ profile }) => profile.get("email"),
      bio: ({ profile }) => profile.value.bio,
    },
    handlers: {
      save({ state }, change: Partial<typeof blank>) {
        state.profile.update(change);
        state.friends.at("bob").update(change);
      },
    },
  });
  await using cluster = await createTestCluster({ functions: { user } });
  const ann = cluster.client.get("user", "ann");
  await ann.save({ email: "old", bio: "old" });
  cluster.split(["node-1"], ["node-2", "node-3"]);
  await cluster.node("node-2").get("user", "ann").save({ email: "new" });
  await cluster.node("node-1").get("user", "ann").save({ bio: "new" });
  cluster.heal();
  await cluster.settled();

  const merged = { email: "new", bio: "new", tags: [] };
  const first = await ann.watch()[Symbol.asyncIterator]().next();
  assert.deepEqual(first.value, { profile: merged, friends: { bob: merged } });
  const found = await collect(cluster.client.find("user", { email: "new", bio: "new" }));
  assert.deepEqual(
    found.map(({ key }) => key),
    ["ann"],
  );
});

test("update writes null, skips undefined, and changes nothing if it refuses", async (t) => {
  const { run } = await started(t);
  await run(({ profile }) => profile.update({ email: "a" }));
  await run(({ profile }) => {
    profile.update({ email: undefined, bio: null });
    for (const [changes, problem] of [
      [{ email: "b", boi: "" }, /no field 'boi' \(did you mean 'bio'/],
      [{ email: "b", toString: "" }, /no field 'toString'/],
      [{ email: "b", bio: new Date(0) }, /profile\.bio/],
      ["email", /takes an object/],
      [undefined, /takes an object/],
    ] as const)
      assert.throws(() => profile.update(changes as never), problem);
    assert.throws(() => profile.get("boi" as never), /no field/);
    assert.throws(() => Object.assign(profile, { email: "b" }), /use update/);
  });
  const read = await run(({ profile }) => [profile.value, profile.get("bio")]);
  assert.deepEqual(read, [{ email: "a", bio: null, tags: [] }, null]);
});

test("each read is a copy of its own, and a change that is not written back is refused", async (t) => {
  const { run } = await started(t);
  const tags = await run(({ profile }) => {
    const [before, after] = [profile.value, profile.value];
    after.tags.push("a");
    const between = profile.get("tags");
    profile.update(after);
    return [before.tags, between, profile.get("tags")];
  });
  assert.deepEqual(tags, [[], [], ["a"]]);
  const lost = run(({ profile }) => {
    profile.value.tags.push("lost");
    profile.update({ email: "a" });
  });
  await assert.rejects(lost, { code: "invalid_argument", message: /not written back/ });
  assert.deepEqual(await run(({ profile }) => profile.get("tags")), ["a"]);
});

test("a deleted entry of a map starts again from the initial values", async (t) => {
  const { run } = await started(t);
  await run(({ friends }) => friends.at("bob").update({ email: "a", bio: "b" }));
  await run(({ friends }) => {
    friends.delete("bob");
    assert.deepEqual([friends.at("bob").value, friends.get("bob")], [blank, undefined]);
    friends.at("bob").update({ bio: "c" });
  });
  assert.deepEqual(await run(({ friends }) => [...friends.values()]), [{ ...blank, bio: "c" }]);
});

test("fields come and go without a migration, and keep their data meanwhile", async (t) => {
  const { run, redefine } = await started(t);
  await run(({ profile }) => profile.update({ email: "a", bio: "b" }));
  await redefine(crdt.record({ email: "", plan: "free" }));
  await run(({ profile }) => profile.update({ email: "c" }));
  assert.deepEqual(await run(({ profile }) => profile.value), { email: "c", plan: "free" });
  await redefine(crdt.record(blank));
  assert.deepEqual(await run(({ profile }) => profile.value), { email: "c", bio: "b", tags: [] });
  await assert.rejects(redefine(crdt.counter()), /has become a counter, but holds a record/);
});

test("a record declares each field with a value", () => {
  for (const [initial, problem] of [
    [undefined, /takes an object with all its fields/],
    [{}, /use crdt\.map\(\)/],
    [["a"], /takes an object/],
    [{ bio: undefined }, /bio is undefined: give it an initial value/],
    [{ likes: crdt.counter() }, /likes: a record holds plain values/],
    [{ at: new Date(0) }, /initial\.at/],
  ] as const) {
    const profile = crdt.record(initial as object);
    refuses(() => defineFunction({ state: { profile } }), "invalid_argument", problem);
  }
});
