/** State of older code in turns: brought up in front of the call that finds it, and in its commit. */
import assert from "node:assert/strict";
import { before, test } from "node:test";
import type { HandlerContext } from "../../../src/definition/contexts.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import type { AnyFunction } from "../../../src/definition/function-definition.ts";
import { crdt, type Register } from "../../../src/definition/kinds.ts";
import type { Migrate } from "../../../src/definition/migration.ts";
import type { LatticeError } from "../../../src/model/error.ts";
import { migrate, broughtUp, tryMigration } from "../../../src/features/migration/migration.ts";
import { Registry } from "../../../src/runtime/registry/registry.ts";
import { Draft } from "../../../src/state/draft.ts";
import type { Entity } from "../../../src/state/entity.ts";
import { loadYjs } from "../../../src/state/yjs.ts";
import { TurnStage, type CallDetails } from "../../support/turn-stage.ts";

before(loadYjs);

const older = defineFunction({
  state: { cents: crdt.counter(), lines: crdt.map(crdt.counter()) },
  handlers: {
    add(ctx, cents: number) {
      ctx.state.cents.add(cents);
      ctx.state.lines.at("old").add(1);
    },
  },
  queries: { cents: (ctx) => ctx.state.cents.value },
});

/** Keeps the sum in another unit besides. */
const newer = defineFunction({
  version: 2,
  state: {
    cents: crdt.counter(),
    total: crdt.register(0),
    calls: crdt.counter(),
    lines: crdt.map(crdt.counter()),
  },
  migrate(state) {
    state.total.set(state.cents.value / 100);
    state.calls.add((state.lines.get("old") ?? 0) - state.calls.value);
  },
  handlers: {
    add(ctx, cents: number) {
      ctx.state.cents.add(cents);
      ctx.state.lines.at("old").add(1);
      ctx.state.calls.add(1);
      ctx.state.total.set(ctx.state.cents.value / 100);
    },
    look: (ctx) => ctx.state.total.value,
    refuse(ctx) {
      ctx.fail("failed_precondition", "as asked");
    },
    async later(ctx) {
      await ctx.sleep(5);
      return ctx.state.total.value;
    },
  },
  queries: { read: ({ state }) => [state.total.value, state.calls.value] },
});

/** A stage of this code, which goes on with what another one has written. */
function stageOf(account: AnyFunction, after?: TurnStage): TurnStage {
  const stage = new TurnStage({ account });
  for (const commit of after?.store.commits ?? []) {
    stage.store.commits.push(commit);
    stage.store.entity(commit.entity).apply(commit);
  }
  return stage;
}

function written(): TurnStage {
  const stage = stageOf(older);
  for (const cents of [150, 50]) stage.call("account/a add", cents);
  return stage;
}

function failureOf(stage: TurnStage, address: string, details?: CallDetails): LatticeError {
  const call = stage.call(address, undefined, details);
  assert.ok(call.outcome?.type === "failed", call.end);
  return call.outcome.error;
}

function entityOf(stage: TurnStage): Entity {
  return stage.store.entity("account/a");
}

test("a handler finds its state brought up, in one commit with what it does", () => {
  const stage = stageOf(newer, written());
  const before = stage.store.commits.length;
  assert.equal(stage.call("account/a look").end, "2");
  assert.equal(stage.store.commits.length, before + 1);
  stage.call("account/a add", 100);
  assert.equal(stage.store.commits.length, before + 2);
  assert.equal(stage.call("account/a read").end, "[3,3]");
  assert.equal(stage.call("account/a look").end, "3");
  assert.equal(stage.store.commits.length, before + 2, "nothing is left to bring up");
});

test("queries see it brought up, and write nothing", () => {
  const stage = stageOf(newer, written());
  const before = stage.store.commits.length;
  assert.equal(stage.call("account/a read").end, "[2,2]");
  stage.store.copiesRead = 2;
  assert.equal(stage.call("account/a read", undefined, { readFrom: "any" }).end, "[2,2]");
  assert.equal(stage.store.commits.length, before);
});

test("an asynchronous handler too", async () => {
  const stage = stageOf(newer, written());
  const call = stage.call("account/a later");
  await stage.pass(5);
  assert.equal(call.end, "2");
});

test("both versions take turns, and nothing is lost", () => {
  let stage = written();
  for (const account of [newer, older, newer, older, older, newer])
    (stage = stageOf(account, stage)).call("account/a add", 100);
  assert.equal(stage.call("account/a read").end, "[8,8]");
  assert.equal(stageOf(older, stage).call("account/a cents").end, "800");
});

test("where the handler refuses, nothing is brought up either", () => {
  const stage = stageOf(newer, written());
  const before = stage.store.commits.length;
  assert.equal(failureOf(stage, "account/a refuse").code, "failed_precondition");
  assert.equal(stage.store.commits.length, before);
});

test("a key that newer code begins is not migrated", () => {
  let runs = 0;
  const counting = defineFunction({
    version: 2,
    state: { cents: crdt.counter() },
    migrate() {
      runs += 1;
    },
    handlers: {
      add(ctx) {
        ctx.state.cents.add(1);
      },
    },
    queries: { cents: (ctx) => ctx.state.cents.value },
  });
  const stage = stageOf(counting);
  for (const operation of ["cents", "add", "add", "cents"]) stage.call(`account/a ${operation}`);
  assert.equal(runs, 0);
});

test("the version alone changes nothing", () => {
  const { state, handlers, queries } = older;
  const stage = stageOf(defineFunction({ version: 7, state, handlers, queries }), written());
  stage.call("account/a add", 1);
  assert.deepEqual(
    entityOf(stage)
      .contents.entries(true)
      .map(([field]) => field),
    ["c/cents", "mc/lines"],
  );
});

test("migrate is told which version wrote last", () => {
  const told: number[] = [];
  const noting = (version: number) =>
    defineFunction({
      version,
      state: { cents: crdt.counter() },
      migrate: (_, from) => void told.push(from),
      handlers: {
        add(ctx) {
          ctx.state.cents.add(1);
        },
      },
    });
  let stage = written();
  for (const version of [3, 4, 4, 2, 5])
    (stage = stageOf(noting(version), stage)).call("account/a add");
  assert.deepEqual([...new Set(told)], [1, 3, 2]);
  assert.equal(told.length, 6, "twice each");
});

/** Broken in one way each, and what its callers are told. */
const broken: readonly (readonly [string, (state: never) => unknown, RegExp])[] = [
  [
    "throws",
    () => {
      throw new Error("no such currency");
    },
    /^account\/a add: migrate from version 1 to 2 failed: no such currency; nothing took effect$/,
  ],
  ["returns a promise", () => Promise.reject(new Error("later")), /migrate must be an ordinary fu/],
  [
    "adds again when it runs again",
    (state: { readonly sum: { add(by: number): void }; readonly cents: { value: number } }) => {
      state.sum.add(state.cents.value);
    },
    /adds the same again when it runs again: let it add only what is missing/,
  ],
  [
    "adds to a map again",
    (state: { readonly sums: { at(key: string): { add(by: number): void } } }) => {
      state.sums.at("a").add(0.1);
    },
    /adds the same again/,
  ],
  [
    "writes a text again",
    (state: { readonly note: { insert(index: number, text: string): void } }) => {
      state.note.insert(0, "from version 1");
    },
    /adds the same again/,
  ],
  [
    "deletes a field",
    (state: Record<string, unknown>) => {
      delete state["cents"];
    },
    /migrate cannot delete fields: leave them out/,
  ],
];

for (const [what, run, message] of broken) {
  test(`a migrate that ${what} fails the call, and nothing changes`, async () => {
    const account = defineFunction({
      version: 2,
      state: {
        cents: crdt.counter(),
        sum: crdt.counter(),
        sums: crdt.map(crdt.counter()),
        note: crdt.text(),
      },
      migrate: run as () => void,
      handlers: { add: () => 1 },
      queries: { sum: (ctx) => ctx.state.sum.value },
    });
    const stage = stageOf(account, written());
    const before = [stage.store.commits.length, entityOf(stage).contentHash()];
    for (const operation of ["add", "sum"]) {
      const { code, message: told } = failureOf(stage, `account/a ${operation}`);
      assert.equal(code, "handler_error");
      assert.match(told.replace("a sum:", "a add:"), message);
    }
    const sent = { caller: "@8:shop/a", number: 1, outbox: true, endsAt: Infinity };
    assert.equal(failureOf(stage, "account/a add", sent).code, "unavailable", "sends are kept");
    assert.deepEqual([stage.store.commits.length, entityOf(stage).contentHash()], before);
    await stage.pass();
  });
}

test("what migrate threw is not told where errors are not exposed", () => {
  const account = defineFunction({
    version: 2,
    state: {},
    migrate() {
      throw new Error("secret");
    },
    handlers: { add: () => 1 },
  });
  const stage = new TurnStage({ account }, { exposeErrors: false });
  for (const commit of written().store.commits) entityOf(stage).apply(commit);
  const { message } = failureOf(stage, "account/a add");
  assert.match(message, /migrate from version 1 to 2 failed; the log of its node says why/);
});

test("a field that has changed its kind is refused with the way out", () => {
  const state = { cents: crdt.register("0") };
  const handlers = {
    set: (ctx: HandlerContext<typeof state>) => {
      ctx.state.cents.set("1");
    },
  };
  const account = defineFunction({ version: 2, state, handlers, migrate: () => undefined });
  assert.match(
    failureOf(stageOf(account, written()), "account/a set").message,
    /state\.cents has become a register, but holds a counter: restart with the old kind/,
  );
});

test("watchers see the state as queries do", () => {
  const entity = entityOf(written());
  const [registered, plain] = [newer, older].map((account) =>
    new Registry({ account }).find("account"),
  );
  const { digest } = entity;
  assert.deepEqual(broughtUp(entity, registered!)!.plain(), {
    cents: 200,
    total: 2,
    calls: 2,
    lines: { old: 2 },
  });
  assert.equal(broughtUp(entity, plain!), undefined);
  assert.equal(entity.digest, digest);
});

/** A version 2 that keeps `total`, with this `migrate`. */
function totalling(run: (total: Register<number>) => void) {
  return defineFunction({
    version: 2,
    state: { total: crdt.register(3) },
    migrate: (state) => run(state.total),
    handlers: { look: (ctx) => ctx.state.total.value },
  });
}

test("the trial of a second run changes nothing, and names what that run would change", () => {
  const cases: readonly (readonly [(total: Register<number>) => void, string[]])[] = [
    [(total) => total.set(300), []],
    [(total) => total.set(100 * total.value), ["total"]],
    [(total) => total.set(total.value === 3 ? 300 : assert.fail("not in euros")), ["total"]],
  ];
  for (const [run, fields] of cases) {
    const account = totalling(run);
    const registered = new Registry({ account }).find("account");
    const entity = entityOf(written());
    const draft = new Draft({ ...registered, entity, writer: 0, hybridTime: 0 });
    assert.deepEqual(migrate(draft, entity, registered), fields);
    const stage = stageOf(account, written());
    for (let left = 2; left > 0; left--) assert.equal(stage.call("account/a look").end, "300");
  }
});

test("a trial finds what only a commit would: a lost change, and a key that grows too large", () => {
  const state = { old: crdt.register({ text: "" }), copy: crdt.register("") };
  const stage = stageOf(
    defineFunction({
      state,
      handlers: { fill: (ctx) => ctx.state.old.set({ text: "x".repeat(600_000) }) },
    }),
  );
  stage.call("account/a fill");
  const cases: readonly (readonly [Migrate<typeof state>, RegExp])[] = [
    [({ old }) => void Object.assign(old.value, { text: "" }), /changed but not written back/],
    [({ old, copy }) => copy.set(old.value.text), /with what migrate adds, its state would take/],
  ];
  for (const [run, message] of cases) {
    const account = defineFunction({
      version: 2,
      state,
      migrate: run,
      handlers: { look: () => 1 },
    });
    assert.throws(
      () => tryMigration(entityOf(stage), new Registry({ account }).find("account")),
      message,
    );
    assert.match(failureOf(stageOf(account, stage), "account/a look").message, message);
    if (run !== cases[1]![0]) continue;
    const sent = { caller: "@8:shop/a", number: 1, outbox: true, endsAt: Infinity };
    assert.equal(failureOf(stageOf(account, stage), "account/a look", sent).code, "unavailable");
  }
});
