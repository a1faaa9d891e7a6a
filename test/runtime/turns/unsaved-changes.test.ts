/** A function loses no change to a copy of its state, and refuses no change that is saved. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { compileFunction } from "node:vm";
import {
  crdt,
  defineFunction,
  transaction,
  type LatticeError,
  type Value,
} from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

const fields = { name: "", money: { usd: 100, eur: 0 }, tags: [] as string[] };
const state = {
  cell: crdt.register<Value>({ n: 0 }),
  row: crdt.record(fields),
  rows: crdt.map(crdt.record(fields)),
  items: crdt.map<Value>(),
  members: crdt.set<Value>(),
  groups: crdt.map(crdt.set<Value>()),
  sums: crdt.map(crdt.map(crdt.counter())),
  cells: crdt.map(crdt.register<Value>(null)),
  log: crdt.table(),
  todos: crdt.list(),
  board: crdt.document(),
  count: crdt.counter(),
};
const filling = `
  s.rows.at("a").update({ name: "a" }); s.items.set("k", { n: 1 }); s.members.add({ n: 1 });
  s.groups.at("g").add(1); s.sums.at("g").at("a").add(1); s.log.set(1, { n: 1 });
  s.cells.at("k").set({ n: 1 }); s.log.set(5, { n: 1 });
  s.todos.push({ id: 1, done: false }, { id: 2, done: false }, { id: 3, done: false });
  s.board.set("a", { n: 1 }); s.board.set("steps", [{ done: false }, { done: false }])`;

function run(ctx: { state: unknown }, source: string): Value {
  return (compileFunction(source, ["ctx", "s"]) as (...given: unknown[]) => Value)(ctx, ctx.state);
}
const functions = { thing: defineFunction({ state, handlers: { run }, queries: { ask: run } }) };

/** Returns a way to run source text as a handler on a new, filled key. That gives its error, or "". */
async function started(t: TestContext) {
  const cluster = await createTestCluster({ functions, nodes: 1, partitions: 4 });
  t.after(() => cluster[Symbol.asyncDispose]());
  let keyCount = 0;
  return async (source: string, operation: "run" | "ask" = "run") => {
    const handle = cluster.client.get("thing", String(keyCount++));
    await handle.run(filling);
    return handle[operation](source).then(
      () => "",
      (error: unknown) => `${(error as LatticeError).code}: ${(error as LatticeError).message}`,
    );
  };
}

test("a change to a copy of any kind of state is refused unless it is written back", async (t) => {
  const refusalOf = await started(t);
  for (const source of [
    "s.cell.value.n = 1",
    "s.items.get('k').n = 2",
    "s.log.range({ limit: 1 })[0][1].n = 2",
    "for (const member of s.members.values()) member.n = 2",
    "s.row.value.money.usd -= 30",
    "s.row.get('tags').push('x')",
    "delete s.row.value.name",
    "s.rows.get('a').money.usd -= 30",
    "s.rows.at('new').value.tags.push('x')",
    "for (const [, row] of s.rows.entries()) row.name = 'b'",
    "s.groups.get('g').push(2)",
    "s.sums.get('g').a += 1",
    "s.todos.get(0).done = true",
    "s.todos.toArray().reverse()",
    "s.board.value.a.n = 2",
    "s.board.list('steps').get(1).done = true",
  ])
    assert.match(await refusalOf(source), /^invalid_argument.*not written back/, source);
});

test("another read, an earlier write or a write elsewhere does not hide a lost change", async (t) => {
  const refusalOf = await started(t);
  for (const source of [
    "const mine = s.row.value; s.row.value; mine.money.usd -= 30",
    "const all = s.todos.toArray(); for (let i = 0; i < 500; i++) s.todos.toArray(); all.pop()",
    "const old = s.cell.value; s.cell.set({ n: 5 }); const now = s.cell.value; now.n = 6",
    "const v = s.cell.value; v.n = 1; s.cell.set(v); v.n = 2",
    "const v = s.items.get('k'); v.n = 2; s.items.set('k', v); s.items.get('k'); v.n = 3",
    "const v = s.log.get(1); v.n = 2; s.log.set(1, v); v.n = 3",
    "const v = s.row.value; v.money.usd -= 30; s.row.update(v); s.row.value; v.money.usd -= 1",
    "const v = s.board.get('a'); v.n = 2; s.board.set('a', v); v.n = 3",
    "const v = s.row.value; v.money.usd -= 30; s.log.set(2, v)",
    "s.row.value.money.usd -= 30; s.row.update({ name: 'x' })",
    "s.rows.get('a').money.usd -= 30; s.rows.at('a').update({ name: 'x' })",
    "s.sums.get('g').a += 1; s.sums.at('g').at('b').add(1)",
    "s.groups.get('g').pop(); s.groups.at('g').add(2)",
    "s.board.value.a.n = 2; s.board.set('b', 1)",
    "s.todos.toArray()[0].done = true; s.todos.push({ id: 4 })",
    "s.todos.toArray().push({ id: 4 }); s.todos.delete(0)",
    "s.todos.get(0).done = true; s.todos.push({ id: 4 })",
    "s.row.get('tags').push('x'); s.row.update({ tags: s.row.get('tags') })",
    "s.row.value.name = 'x'; s.row.update(s.row.value)",
    "s.cell.value; s.row.update({ tags: [] }); s.row.value.tags.push('x'); s.row.update(s.row.value)",
    "s.row.value.money.usd -= 30; s.row.update({ money: { ...s.row.get('money'), eur: 5 } })",
    "s.rows.get('a').tags.push('x'); s.rows.at('a').update(s.rows.at('a').value)",
    "s.board.get('a').n = 2; s.board.set('a', s.board.get('a'))",
  ])
    assert.match(await refusalOf(source), /^invalid_argument.*not written back/, source);
});

test("a change that is written back, overwritten or deleted is not refused", async (t) => {
  const refusalOf = await started(t);
  for (const source of [
    "const v = s.cell.value; v.n = 1; v.note = undefined; s.cell.set(v)",
    "const v = s.cell.value; v.list = [{ note: undefined }]; s.cell.set(v)",
    "const v = s.cell.value; for (v.n = 1; ; v.n++) { s.cell.set(v); if (v.n > 2) break }",
    "const v = s.cell.value; v.n = 1; s.items.set('old', v); s.cell.set({ n: 0 })",
    "const v = s.items.get('k'); v.n = 2; s.log.set(2, v); s.items.delete('k')",
    "for (const v of [...s.members.values()]) { s.members.delete(v); v.n = 2; s.members.add(v) }",
    "const v = s.row.value; v.money.usd -= 30; v.tags.push('x'); s.row.update(v)",
    "const v = s.row.value; v.money.usd -= 30; s.row.update({ money: v.money })",
    "const v = s.row.get('money'); v.eur -= 5; s.row.update({ money: { ...v, eur: 0 } })",
    "for (const by of [-30, 30]) { const v = s.row.get('money'); v.usd += by; s.row.update({ money: v }) }",
    "const v = s.rows.get('a'); v.tags.push('x'); s.rows.at('a').update(v)",
    "const v = s.rows.at('a').value; v.tags.push('left'); s.log.set(2, v); s.rows.delete('a')",
    "s.row.value.tags.push('x'); ctx.delete()",
    "s.items.get('k').note = undefined; s.row.value.money.note = undefined",
    "const v = s.row.value; v.money.usd -= 30; s.row.get('money'); s.row.update({ money: { ...v.money } })",
    "const v = s.row.value; v.money.usd -= 1; s.row.update(v); const m = s.row.get('money'); m.usd += 1; s.row.update({ money: m })",
    "s.sums.get('g').a += 1; s.sums.at('g').at('a').add(1)",
    "const v = s.board.get('a'); v.n = 2; s.board.set('a', v); v.n = 3; s.board.set(['a', 'n'], 3)",
    "const v = s.board.value; v.steps[1].done = true; s.board.set(['steps', 1, 'done'], true)",
    "const v = s.board.get(['steps', 0]); v.done = true; s.log.set(2, v); s.board.delete(['steps', 0])",
    "const v = s.todos.get(0); v.done = true; s.todos.delete(0); s.todos.push(v)",
    "const all = s.todos.toArray(); all.shift(); s.todos.delete(0)",
    "const all = s.todos.toArray(); all.push({ id: 4 }); s.todos.push(all.at(-1))",
    "const all = s.todos.toArray(); all.push(0); s.todos.delete(0, 3); s.todos.push(...all.slice(0, 3))",
    "s.todos.toArray().push(4); s.todos.push(4); s.todos.toArray().pop(); s.todos.delete(3)",
    "const v = structuredClone(s.row.value); v.money.usd = 0; return s.todos.toArray().toReversed()",
  ])
    assert.equal(await refusalOf(source), "", source);
  assert.equal(await refusalOf("return s.todos.toArray().reverse()", "ask"), "");
});

test("a changed copy may become another entry of its table or map, and its own entry stays", async (t) => {
  const refusalOf = await started(t);
  const stays = (read: string) => `if (${read}.n !== 1) throw new Error("the entry has changed")`;
  for (const source of [
    "const [[key, v]] = s.log.range({ limit: 1 }); v.n = 2; s.log.set(key + 1, v)",
    `s.log.get(1); const v = s.log.get(1); v.n = 2; s.log.set(2, v); ${stays("s.log.get(1)")}`,
    `const v = s.items.get('k'); v.n = 2; s.items.set('l', v); ${stays("s.items.get('k')")}`,
    `const v = s.cells.get('k'); v.n = 2; s.cells.at('l').set(v); ${stays("s.cells.get('k')")}`,
    "const v = s.log.get(1); for (const n of [2, 3]) { v.n = n; s.log.set(n, v) }",
    "for (const n of [2, 3]) { const v = s.log.get(1); v.n += n; s.log.set(n, v) }",
    "const v = s.log.get(1); v.n = 2; s.log.set(1, v); v.n = 3; s.log.set(2, v)",
    "const v = s.log.get(1); v.n = 2; s.log.set(2, v); s.items.set('latest', v)",
    "const v = s.rows.get('a'); v.name = 'b'; v.tags.push('x'); s.rows.at('b').update(v)",
    "const v = s.rows.at('a').value; v.name = 'b'; s.rows.at('b').update(v)",
    "const money = s.rows.at('a').get('money'); money.usd = 0; s.rows.at('b').update({ money })",
    "s.log.get(1).n = 2; s.log.set(2, s.log.get(1)); s.log.set(1, s.log.get(1)); if (s.log.get(1).n !== 2) throw 0",
  ])
    assert.equal(await refusalOf(source), "", source);
  for (const source of [
    "const v = s.log.get(1); s.log.set(2, v); v.n = 2",
    "const v = s.log.get(1); v.n = 2; s.log.set(2, v); s.log.get(1); v.n = 3",
    "const v = s.log.get(1); v.n = 2; s.log.set(2, v); s.log.get(1).n = 2",
    "const v = s.log.get(1); v.n = 2; s.items.set('l', v)",
    "const [a, b] = [s.log.get(1), s.log.get(5)]; a.n = b.n = 2; s.log.set(5, b)",
    "s.log.get(1).n = 2; s.log.set(2, s.log.get(1)); return s.log.get(1)",
    "const v = s.rows.get('a'); v.name = 'b'; s.rows.at('b').update(v); v.name = 'c'",
    "const v = s.rows.get('a'); delete v.name; s.rows.at('a').update(v)",
    "const v = s.rows.at('a').get('tags'); v.push('x'); s.rows.at('a').update({ money: v })",
    "const v = s.board.get('a'); v.n = 2; s.board.set('b', v)",
  ])
    assert.match(await refusalOf(source), /^invalid_argument.*not written back/, source);
});

test("a loop of reads past the memory for copies still notices a lost change", async (t) => {
  const refusalOf = await started(t);
  const reads = `s.row.update({ name: "x".repeat(500000) }); for (let i = 0; i < 50; i++) s.row.value;`;
  assert.equal(await refusalOf(reads), "");
  assert.match(
    await refusalOf(`${reads} s.row.value.tags.push("x"); s.row.value`),
    /not written back/,
  );
});

test("a field that is spread in place of its value is refused, also in a query", async (t) => {
  const refusalOf = await started(t);
  for (const source of [
    // A counter spreads to nothing, as its value does.
    ...Object.keys(state)
      .filter((name) => name !== "count")
      .map((name) => `s.log.set(2, { ...s.${name}, at: 1 })`),
    "s.log.set(2, Object.assign({}, s.rows.at('a')))",
    "s.log.set(2, structuredClone(s.board.list('steps')))",
    "s.log.set(2, Object.values(s.items))",
  ]) {
    assert.match(
      await refusalOf(source),
      /^invalid_argument.*a field of the state.*\.value/,
      source,
    );
  }
  assert.match(await refusalOf("return { ...s.row }", "ask"), /a field of the state/);
  assert.equal(
    await refusalOf("const { row } = { ...s }; return JSON.stringify([s, row]) + row"),
    "",
  );
});

test("a lost debit fails its transaction, and a lost change fails a migration", async () => {
  const state = { row: crdt.record(fields) };
  const account = defineFunction({
    state,
    handlers: {
      set: (ctx, usd: number) => ctx.state.row.update({ money: { usd, eur: 0 } }),
      pay: transaction(async (ctx): Promise<void> => {
        ctx.state.row.value.money.usd -= 30;
        await ctx.get(account, "bob").set(130);
      }),
    },
    queries: { usd: (ctx) => ctx.state.row.get("money").usd },
  });
  await using cluster = await createTestCluster({
    functions: { account },
    nodes: 1,
    dataDir: true,
  });
  const ann = cluster.client.get("account", "ann");
  await assert.rejects(ann.pay(), { code: "invalid_argument", message: /not written back/ });
  assert.deepEqual(await cluster.client.queryMany("account", ["ann", "bob"], "usd"), [100, 100]);

  await ann.set(1);
  const next = defineFunction({
    state,
    version: 2,
    migrate: (state) => void state.row.value.tags.push("migrated"),
    handlers: { set: () => null },
  });
  await cluster.leave("node-1");
  await cluster.restart("node-1", { functions: { account: next } });
  await cluster.settled();
  await assert.rejects(ann.set(2), { message: /not written back/ });
});
