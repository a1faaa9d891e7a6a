/** A field that a restart declares as another kind is an error, and there are ways out of it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { Draft } from "../../../src/state/draft.ts";
import { Entity } from "../../../src/state/entity.ts";
import { writtenOf } from "../../../src/state/plain.ts";
import { loadYjs } from "../../../src/state/yjs.ts";
import { nextOf } from "../../support/next-of.ts";

type Handle = Record<string, (...values: unknown[]) => unknown>;

/** For each kind, its definition, and a method that writes with its arguments. */
const kinds = {
  register: [crdt.register(0), "set", 5],
  counter: [crdt.counter(), "add", 5],
  table: [crdt.table(), "set", 1, 5],
  text: [crdt.text(), "insert", 0, "five"],
  list: [crdt.list(), "push", 5],
  document: [crdt.document(), "set", "a", 5],
} as const;
type Name = keyof typeof kinds;
const kindOf = (name: Name) => kinds[name][0];

function draftOf(entity: Entity, name: Name) {
  const shape = { field: kindOf(name), other: crdt.text() };
  return new Draft({ entity, shape, writer: 2 ** 52, hybridTime: entity.hybridTime + 1 });
}

test("no kind reads another as empty, and what is stored can still be shown", async () => {
  await loadYjs();
  const names = Object.keys(kinds) as Name[];
  for (const stored of names) {
    const entity = Entity.create("f/k");
    const draft = draftOf(entity, stored);
    const [, method, ...values] = kinds[stored];
    (draft.live.field as unknown as Handle)[method]!(...values);
    entity.apply(draft.finish()!);
    for (const declared of names) {
      const next = draftOf(entity, declared);
      next.live.other.insert(0, "the other fields work");
      const message = new RegExp(`field has become a ${declared}, but holds a ${stored}`);
      if (declared === stored) assert.ok(next.view.field);
      else assert.throws(() => next.view.field, { message });
      next.revoke();
      const shape = { field: kindOf(declared) };
      assert.deepEqual(writtenOf(entity, shape), writtenOf(entity, undefined));
    }
  }
});

test("a field that 0.8.0 has written beside its former kind may become empty", async () => {
  await loadYjs();
  for (const name of ["table", "text"] as const) {
    const entity = Entity.create("f/k");
    const [, method, ...values] = kinds[name];
    const older = draftOf(Entity.create("f/k"), "register");
    (older.live.field as unknown as Handle)["set"]!(5);
    const shape = { field: kindOf(name) };
    const newer = new Draft({ entity, shape, writer: 2, hybridTime: 1 });
    (newer.live.field as unknown as Handle)[method]!(...values);
    for (const commit of [newer.finish()!, older.finish()!]) entity.apply(commit);
    const emptying = draftOf(entity, name);
    (emptying.live.field as unknown as Handle)["delete"]!(...(name === "text" ? [0, 4] : [1]));
    entity.apply(emptying.finish()!);
    assert.doesNotThrow(() => draftOf(entity, name).view.field);
  }
});

const older = defineFunction({
  state: { balance: crdt.register(0) },
  handlers: { create: (ctx) => ctx.state.balance.set(500) },
  queries: { balance: (ctx) => ctx.state.balance.value },
});
const newer = defineFunction({
  state: { balance: crdt.counter() },
  index: { balance: (state) => state.balance.value },
  handlers: { add: (ctx) => ctx.state.balance.add(1), remove: (ctx) => ctx.delete() },
  queries: { balance: (ctx) => ctx.state.balance.value },
});

test("calls, watches and searches fail until the key is deleted, or the old code is back", async () => {
  const functions = { account: older as unknown as typeof newer };
  await using cluster = await createTestCluster({
    functions,
    nodes: 1,
    partitions: 4,
    dataDir: true,
  });
  const restart = async (account: unknown) => {
    await cluster.leave("node-1");
    await cluster.restart("node-1", { functions: { account } as never });
  };
  const get = (key: string) => cluster.client.get("account", key);
  for (const key of ["ann", "bob", "cat"]) await (get(key) as unknown as Handle)["create"]!();
  await restart(newer);
  const message =
    /has become a counter, but holds a register: restart with the old kind.*export.*delete/;
  await assert.rejects(get("ann").balance(), { code: "handler_error", message });
  await assert.rejects(get("ann").add(), { message });
  await assert.rejects(nextOf(get("ann").watch())(), { message });
  await assert.rejects(async () => cluster.client.total("account", { sum: "balance" }), /3 keys/);

  await get("bob").remove();
  assert.equal(await get("bob").balance(), 0);
  await restart(older);
  assert.equal(await get("cat").balance(), 500);
});
