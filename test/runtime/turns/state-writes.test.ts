/** What a handler writes to its state is kept or refused, however it writes it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { compileFunction } from "node:vm";
import * as Y from "yjs";
import { crdt, defineFunction, type HandlerContext, type Value } from "../../../src/entry/main.ts";
import { useYjs } from "../../../src/state/yjs.ts";
import { TurnStage } from "../../support/turn-stage.ts";

useYjs(Y);
const state = {
  count: crdt.counter(),
  best: crdt.max(),
  open: crdt.flag(),
  profile: crdt.register<Value>({ tags: [] }),
  bytes: crdt.register(Uint8Array.of(1)),
  members: crdt.set<Value>(),
  items: crdt.map<Value>(),
  rows: crdt.map(crdt.register<Value>({ n: 0 })),
  groups: crdt.map(crdt.set<Value>()),
  sums: crdt.map(crdt.counter()),
  body: crdt.text(),
  todos: crdt.list(),
  board: crdt.document(),
};
const empty = {
  count: 0,
  open: false,
  profile: { tags: [] },
  bytes: { 0: 1 },
  members: [],
  items: {},
  rows: {},
  groups: {},
  sums: {},
  body: "",
  todos: [],
  board: {},
};

/** Runs source text as a handler, in sloppy mode as CommonJS does. */
const thing = defineFunction({
  state,
  handlers: {
    run(ctx, source: string) {
      const run = compileFunction(source, ["ctx", "s", "inspect"]);
      return (run as (...given: unknown[]) => Value)(ctx, ctx.state, inspect);
    },
    late(ctx: HandlerContext<typeof state>) {
      const { count } = ctx.state;
      ctx.afterCommit(() => void printedLate.push(inspect(count)));
    },
  },
  queries: { all: (ctx) => JSON.stringify(ctx.state) },
});
const printedLate: string[] = [];

function staged() {
  const stage = new TurnStage({ thing });
  const run = (source: string, key = "a") => stage.call(`thing/${key} run`, source);
  const stateOf = (key = "a") =>
    JSON.parse(JSON.parse(stage.call(`thing/${key} all`).end) as string) as Record<string, Value>;
  const refusalOf = (source: string): string => {
    const { outcome } = run(source);
    assert.equal(outcome?.type, "failed", source);
    return `${outcome.error.code}: ${outcome.error.message}`;
  };
  return { stage, run, stateOf, refusalOf };
}

test("an assignment to the state is refused, in sloppy and in strict mode", () => {
  const { refusalOf, stateOf } = staged();
  const assignments = [
    ...Object.keys(state).flatMap((field) => [`s.${field} = 1`, `s.${field}.value = 1`]),
    ...["ctx.state = {}", "s.unknown = 1", "s.count++", "s.count.value += 1", "delete s.count"],
    ...["Object.assign(s, { count: 1 })", "Object.defineProperty(s, 'x', { value: 1 })"],
    ...["s.items.tea = 1", "s.items.size = 0", "s.sums.at('a').value = 1", "s.sums['a'] = 1"],
    ...["s.todos[0] = 1", "s.todos.length = 0", "s.board.title = 1", "s.board.list('a')[0] = 1"],
  ];
  for (const mode of ["", "'use strict';"]) {
    for (const source of assignments)
      assert.match(refusalOf(`${mode} s.count.add(1); ${source}`), /^invalid_argument/, source);
  }
  assert.match(refusalOf("s.cuont = 1"), /no such field \(did you mean 'count'\?\)/);
  assert.deepEqual(stateOf(), empty);
});

test("a value that was read can be changed and written back", () => {
  const { run, stateOf, stage } = staged();
  const add = `
    const profile = s.profile.value; profile.tags.push("x"); s.profile.set(profile);
    const list = s.items.get("k") ?? []; list.push(1); s.items.set("k", list);
    const row = s.rows.at("r").value; row.n += 1; s.rows.at("r").set(row);
    const todo = s.todos.get(0) ?? { n: 0 }; todo.n += 1;
    s.todos.delete(0, s.todos.length); s.todos.push(todo);`;
  assert.deepEqual([run(add).end, run(add).end], ["done", "done"]);
  const changed = { profile: { tags: ["x", "x"] }, items: { k: [1, 1] }, rows: { r: { n: 2 } } };
  assert.deepEqual(stateOf(), { ...empty, ...changed, todos: [{ n: 2 }] });
  assert.deepEqual(stateOf("b"), empty);
  assert.deepEqual(stage.warnings, []);
});

test("a change of a stored value that is not written back is refused, and reaches no other key", () => {
  const { run, refusalOf, stateOf } = staged();
  run(`s.items.set("k", { n: 1 }); s.members.add({ n: 1 }); s.rows.at("r").set({ n: 1 })`);
  for (const source of [
    "s.profile.value.tags.push('x')",
    "s.profile.value.name = 'Ann'",
    "delete s.profile.value.tags",
    "s.bytes.value[0] = 7",
    "s.items.get('k').n += 1; s.items.set('other', 1)",
    "for (const [, item] of s.items.entries()) item.n = 2",
    "for (const member of s.members.values()) member.n = 2",
    "s.rows.get('r').n = 2",
    "s.rows.at('new').value.n = 2",
    "s.profile.set({ n: 1 }); s.profile.value.n = 2",
  ])
    assert.match(refusalOf(source), /^invalid_argument.*not written back/);
  assert.deepEqual(stateOf("b"), empty);
});

test("arguments that a write would drop are refused", () => {
  const { run, refusalOf, stateOf } = staged();
  run("s.items.set('5', 1); s.sums.at('5').add(1); [1, 2].forEach(s.members.add, s.members)");
  assert.deepEqual(stateOf()["members"], [1, 2]);
  for (const source of ["s.profile.set('name', 'Ann')", "s.members.add(3, 4)"])
    assert.match(refusalOf(source), /too many arguments/);
  for (const source of ["s.items.delete(5)", "s.sums.delete(5)"])
    assert.match(refusalOf(source), /a key must be a string, not a number/);
});

test("what a handler overwrites or removes again does not count towards the limit", () => {
  const { run } = staged();
  for (const step of [
    "s.profile.set(big)",
    "s.items.set('k', big)",
    "s.items.set('k' + i, big); s.items.delete('k' + i)",
    "s.items.set('k' + i, big); s.items.clear()",
    "s.members.add(big)",
    "s.rows.at('k' + i).set(big); s.rows.delete('k' + i)",
    "s.groups.at('k' + i).add(big); s.groups.clear()",
    "s.items.set('k' + i, big); ctx.delete()",
    "s.board.set('k', big)",
    "ctx.schedule('late', { inMs: 1000, id: 'one' }, big)",
  ]) {
    const source = `const big = "x".repeat(50000); for (let i = 0; i < 100; i++) { ${step} }`;
    assert.equal(run(source).end, "done", step);
  }
  assert.equal(run("for (let i = 0; i < 1e5; i++) s.count.add(i % 2 ? -1 : 1)").end, "done");
});

test("a handler that catches too_large can go on writing", () => {
  const { run, stateOf } = staged();
  run(`try { s.items.set("k", "x".repeat(2 ** 20)) } catch { s.items.set("k", "short") }`);
  assert.deepEqual(stateOf()["items"], { k: "short" });
});

test("the state and its fields are printed as their values", () => {
  const { run, stage } = staged();
  const printed = (what: string): unknown => JSON.parse(run(`return inspect(${what})`).end);
  run("s.count.add(2); s.items.set('k', [1]); s.sums.at('a').add(3); s.body.insert(0, 'hi')");
  for (const whole of ["s", "{ ...s }"])
    assert.match(printed(whole) as string, /count: 2,[^]*items: { k: \[ 1 \] }[^]*body: .hi./);
  const fields = [
    "s.count",
    "s.open",
    "s.sums",
    "s.sums.at('a')",
    "s.members",
    "s.todos",
    "s.board",
  ];
  assert.deepEqual(fields.map(printed), ["2", "false", "{ a: 3 }", "3", "[]", "[]", "{}"]);
  assert.equal(
    printed("`${s.count} ${s.items} ${s.body} ${s.count < 3}`"),
    `'2 {"k":[1]} hi true'`,
  );
  stage.call("thing/a late");
  assert.match(printedLate[0]!, /this turn is over/);
});

test("what is no value is refused with advice", () => {
  const { refusalOf } = staged();
  for (const [source, advice] of [
    ["return s", /the state itself is not a value; read its fields/],
    ["return { ...s }", /result.count: the state itself is not a value/],
    ["return s.items.keys()", /an iterator is not a value; collect it in an array/],
    ["return [1].values()", /an iterator is not a value/],
    ["return { a: Promise.resolve(1) }", /await it first/],
    ["return { a: { then() {} } }", /await it first/],
    ["s.count.add(Promise.resolve(1))", /is an await missing/],
    ["s.items.set(undefined, 1)", /must be a string, not undefined/],
    ["s.count.add({})", /cannot add an object/],
  ] as const)
    assert.match(refusalOf(source), advice);
});
