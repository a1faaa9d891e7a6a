/** What `defineFunction` refuses at run time, where JavaScript has no types to help. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "../../src/definition/define-function.ts";
import {
  isFunctionDefinition,
  type AnyFunction,
} from "../../src/definition/function-definition.ts";
import { crdt } from "../../src/definition/kinds.ts";
import { timerDelayMsMax } from "../../src/definition/timers.ts";
import { kindDepthMax } from "../../src/definition/checks/shape.ts";
import { refuses } from "../support/refuses.ts";

/** As plain JavaScript would call it. */
const define = defineFunction as unknown as (parts: unknown) => object;
const handlers = { add: () => 1 };

test("a definition is frozen data with its options filled in", () => {
  const state = { count: crdt.counter() };
  const definition = defineFunction({ state, handlers, queries: { sum: () => 2 }, acks: "all" });
  assert.deepEqual(definition.settings, {
    acks: "all",
    autonomous: false,
    whenSplit: "refuse",
    deadlineMs: 30_000,
    watchState: undefined,
    ttlMs: undefined,
    cache: false,
    eventsKept: undefined,
    eventsKeptMs: undefined,
    version: 1,
    description: "",
  });
  assert.equal(Object.isFrozen(definition) && Object.isFrozen(definition.handlers), true);
  assert.deepEqual(Object.keys(definition.queries), ["sum"]);
});

test("defaults fill in what a function leaves out, as far as it can have them", () => {
  const own = defineFunction.with({ whenSplit: "serve", acks: "all" }).with({ deadlineMs: 5 });
  const optionsOf = ({ settings }: AnyFunction) => [
    settings.whenSplit,
    settings.acks,
    settings.deadlineMs,
  ];
  assert.deepEqual(optionsOf(own({ state: {}, whenSplit: undefined })), ["serve", "all", 5]);
  assert.deepEqual(optionsOf(own({ state: {}, whenSplit: "refuse" })), ["refuse", "all", 5]);
  assert.deepEqual(optionsOf(own({ handlers })), ["serve", undefined, 5]);
  assert.deepEqual(optionsOf(defineFunction({ state: {} })), ["refuse", undefined, 30_000]);
  assert.deepEqual(optionsOf(defineFunction({ handlers })), ["serve", undefined, 30_000]);
  const brief = defineFunction.with({ ttlMs: 300 });
  assert.equal(brief({ state: {} }).settings.ttlMs, 300);
  assert.equal(brief({ state: {}, ttlMs: undefined }).settings.ttlMs, undefined);
  for (const wrong of [{ whenSplit: "wait" }, { whensplit: "refuse" }, { state: {} }, undefined])
    refuses(() => defineFunction.with(wrong as never), "invalid_argument", /^defineFunction\.with/);
});

test("strict and watchReads change nothing, and cannot be turned off", () => {
  const state = {};
  const released = defineFunction.with({ strict: true, watchReads: true });
  for (const parts of [{ state }, { state, watchReads: true }, { handlers }] as const)
    assert.deepEqual(released(parts as never).settings, defineFunction(parts as never).settings);
  for (const [wrong, advice] of [
    [() => released.with({ strict: false }), /strict cannot.*whenSplit: "serve"/],
    [() => released.with({ watchReads: false }), /watchReads cannot.*Leave it out/],
    [() => define({ state, strictAcks: true }), /strictAcks is gone.*give acks the number/],
    [() => define({ state, watchReads: false }), /watchReads cannot.*Leave it out/],
  ] as const)
    refuses(wrong, "invalid_argument", advice);
});

test("only a definition that names no state is without one, and has no options about it", () => {
  const isStateless = (parts: object): boolean =>
    (define({ handlers, ...parts }) as { readonly isStateless: boolean }).isStateless;
  assert.equal(isStateless({}), true);
  assert.equal(isStateless({ state: undefined, deadlineMs: 5, description: "adds" }), true);
  assert.equal(isStateless({ state: {} }), false);
  for (const option of [
    { acks: 2 },
    { whenSplit: "serve" },
    { watchState: false },
    { ttlMs: 5 },
    { cache: true },
    { onExpire: () => 1 },
    { version: 2 },
  ]) {
    refuses(
      () => isStateless(option),
      "invalid_argument",
      /is about state, which this function does/,
    );
    assert.equal(isStateless({ ...option, state: {} }), false);
  }
});

test("a definition is recognised by structure", () => {
  const definition = define({ handlers });
  assert.equal(isFunctionDefinition({ ...definition }), true);
  for (const other of [null, undefined, 1, "function", {}, { handlers }, () => 1]) {
    assert.equal(isFunctionDefinition(other), false);
  }
});

test("kinds made by another copy of the package are recognised by structure", () => {
  const state = { a: { kind: "counter" }, b: { kind: "map", of: { kind: "max" } } };
  assert.deepEqual(Object.keys((define({ state, handlers }) as { state: object }).state), [
    "a",
    "b",
  ]);
});

test("an unknown option is refused with the option that was meant", () => {
  refuses(
    () => define({ handlers, dedlineMs: 5 }),
    "invalid_argument",
    /did you mean 'deadlineMs'/,
  );
  refuses(() => define({ handler: handlers }), "invalid_argument", /did you mean 'handlers'/);
  refuses(
    () => define({ handlers, zzzzz: 5 }),
    "invalid_argument",
    /unknown option 'zzzzz'; known/,
  );
});

test("an option that is planned but not built is refused, not ignored", () => {
  for (const name of ["idleMs", "collaboration", "mcp"]) {
    refuses(() => define({ handlers, [name]: 1 }), "invalid_argument", /not available in this ver/);
  }
});

test("migrate is an ordinary function of a definition with state and a version", () => {
  const state = { count: crdt.counter() };
  const migrate = (): void => undefined;
  const parts = { state, handlers, version: 2 };
  assert.equal((define({ ...parts, migrate }) as AnyFunction).migrate, migrate);
  assert.equal((define(parts) as AnyFunction).migrate, undefined);
  const wrong: readonly (readonly [object, RegExp])[] = [
    [{ ...parts, migrate: 2 }, /migrate must be a function of the state, got 2$/],
    [{ state, handlers, migrate }, /migrate needs a version: say version: 2/],
    [{ ...parts, migrate: () => 1, version: 1 }, /migrate needs a version/],
    [{ ...parts, migrate: async () => Promise.resolve() }, /migrate must be an ordinary function/],
    [
      {
        ...parts,
        *migrate() {
          yield 1;
        },
      },
      /migrate must be an ordinary function/,
    ],
    [{ handlers, migrate }, /migrate is about state, which this function does not have/],
  ];
  for (const [given, message] of wrong) refuses(() => define(given), "invalid_argument", message);
});

test("options with unusable values are refused", () => {
  const wrong = [
    { acks: 0 },
    { acks: 1.5 },
    { acks: 255 },
    { acks: "most" },
    { watchState: "no" },
    { whenSplit: "maybe" },
    { deadlineMs: 0 },
    { deadlineMs: 300_001 },
    { deadlineMs: Number.NaN },
    { ttlMs: 0 },
    { cache: 1 },
    { ttlMs: timerDelayMsMax + 1 },
    { onExpire: 5 },
    { version: 0 },
    { description: 7 },
  ];
  for (const option of wrong) {
    const [name] = Object.keys(option);
    refuses(
      () => define({ handlers, ...option }),
      "invalid_argument",
      new RegExp(`${name ?? ""} m`),
    );
  }
});

test("names that every handle has are refused for handlers and queries", () => {
  for (const name of ["then", "with", "watch", "open", "delete"]) {
    refuses(() => define({ handlers: { [name]: () => 1 } }), "invalid_argument", /reserved: /);
    refuses(
      () => define({ handlers, queries: { [name]: () => 1 } }),
      "invalid_argument",
      /reserved/,
    );
  }
});

test("names that every object has are refused for operations and fields", () => {
  const names = ["constructor", "prototype", "toString", "valueOf", "hasOwnProperty", "toJSON"];
  for (const name of names) {
    refuses(
      () => define({ handlers: { [name]: () => 1 } }),
      "invalid_argument",
      /every object has/,
    );
    const state = { [name]: crdt.counter() };
    refuses(() => define({ handlers, state }), "invalid_argument", /every object has/);
  }
  const own = JSON.parse('{ "__proto__": { "kind": "counter" } }') as object;
  refuses(() => define({ handlers, state: own }), "invalid_argument", /'__proto__' cannot be/);
});

test("operations hidden in a prototype are refused, not dropped", () => {
  const hidden = Object.create({ add: () => 1 }) as object;
  refuses(() => define({ handlers: hidden }), "invalid_argument", /plain object/);
  class Handlers {
    add(): void {
      return;
    }
  }
  refuses(() => define({ handlers: new Handlers() }), "invalid_argument", /plain object/);
});

test("one name for a handler and a query is refused", () => {
  refuses(
    () => define({ handlers, queries: { add: () => 1 } }),
    "invalid_argument",
    /'add' is both a handler and a query/,
  );
});

test("a state field that is no kind is refused by its path", () => {
  const cases: [unknown, RegExp][] = [
    [{ n: 0 }, /state\.n must be a kind/],
    [{ n: null }, /state\.n must be a kind/],
    [{ n: crdt.counter }, /call it, as in crdt\.counter\(\)/],
    [{ n: { kind: "conter" } }, /did you mean 'counter'/],
    [{ n: { kind: "map" } }, /state\.n\.of must be a kind/],
    [[], /state must be an object/],
    [{ "": crdt.counter() }, /cannot be the name of a state field/],
  ];
  for (const [state, message] of cases) {
    refuses(() => define({ handlers, state }), "invalid_argument", message);
  }
});

test("maps nested beyond the limit are refused", () => {
  let kind: object = crdt.counter();
  for (let depth = 0; depth < kindDepthMax; depth++) kind = { kind: "map", of: kind };
  define({ handlers, state: { kind } });
  refuses(
    () => define({ handlers, state: { kind: { kind: "map", of: kind } } }),
    "invalid_argument",
    /at most 8 maps/,
  );
});

test("a text inside a map is refused when the function is defined, with the way out", () => {
  const texts = { kind: "map", of: crdt.text() };
  for (const kind of [texts, { kind: "map", of: texts }]) {
    refuses(
      () => define({ handlers, state: { notes: kind } }),
      "invalid_argument",
      /state\.notes\.of.*: a map cannot hold texts; .*one key of the function per text/,
    );
  }
  define({ handlers, state: { note: crdt.text() } });
});

test("a kind with unusable parts is refused by its path", () => {
  const of = { kind: "register", default: new Date(0) };
  refuses(
    () => define({ handlers, state: { due: of } }),
    "invalid_argument",
    /defineFunction: state\.due: initial: .*Date/,
  );
  refuses(() => define({ handlers, state: { due: { kind: "map", of } } }), "invalid_argument");
  const flag = { kind: "flag", wins: "both" };
  refuses(
    () => define({ handlers, state: { flag } }),
    "invalid_argument",
    /state\.flag: wins must/,
  );
});

test("what is no definition at all is refused", () => {
  for (const parts of [undefined, null, 1, "x", [], () => 1]) {
    refuses(() => define(parts), "invalid_argument");
  }
  refuses(() => define({ handlers: [] }), "invalid_argument", /handlers must be/);
  refuses(() => define({ handlers: { add: 1 } }), "invalid_argument", /add is not a function/);
});
