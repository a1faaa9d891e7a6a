/** Schemas that cannot work are refused when they are defined, or else at their first use. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import * as v from "valibot";
import { z } from "zod";
import { outputOf, type Misfit } from "../../src/definition/checks/value-schema.ts";
import { crdt, defineFunction, type StandardSchema, type Value } from "../../src/entry/main.ts";
import { forStoredCode, schemaFlawsOf } from "../../src/features/deploy/stored-code.ts";
import { Registry } from "../../src/runtime/registry/registry.ts";

/** `crdt` as code sees it whose types are not checked. */
type Untyped = Record<keyof typeof crdt, (...given: unknown[]) => never>;
const untyped = crdt as unknown as Untyped;

class Member {
  strikes = 0;
}
const asMember = z.object({ strikes: z.int().default(0) }).transform(() => new Member());
const seconds = () => Math.floor(Date.now() / 1_000);
/** The tests stop the clock here, because a default counts as the time of loading only for seconds. */
const loadedAt = 1_790_000_000_500;
const stopClock = (t: TestContext) => t.mock.timers.enable({ apis: ["Date"], now: loadedAt });
const jsonSchema = { type: "object", properties: { up: { type: "number" } } };

const mistakes: [keyof Untyped, unknown[], RegExp][] = [
  ["table", [{ up: z.number() }], /must be a Standard Schema.*z\.object/],
  ["table", [jsonSchema], /must be a Standard Schema/],
  ["register", [jsonSchema, {}], /must be a Standard Schema/],
  ["register", [{ ...jsonSchema, [Symbol.for("TypeBox.Kind")]: "Object" }], /Standard Schema/],
  ["register", [0, z.number()], /must be a Standard Schema/],
  ["record", [{ up: 0 }, z.object({ up: z.number() })], /must be a Standard Schema/],
  ["map", [crdt.counter(), z.number()], /must be a Standard Schema/],
  ["counter", [5], /takes no schema and no initial value/],
  ["flag", [true], /takes no schema and no initial value/],
  ...(["counter", "max", "min", "flag", "set", "text", "list", "document"] as const).map(
    (kind): [keyof Untyped, unknown[], RegExp] => [kind, [z.number()], /takes no schema/],
  ),
  ["table", [v.objectAsync({ up: v.number() })], /returns a promise/],
  ["map", [v.objectAsync({ up: v.number() })], /returns a promise/],
  ["register", [asMember, { strikes: 0 }], /Member is not a value/],
  ["record", [z.object({ at: z.int().default(seconds) })], /initial\.at: .* the clock/],
  ["record", [z.object({ at: z.number().default(loadedAt) })], /initial\.at: .* the clock/],
];

test("a kind refuses what it would ignore, and a schema that would fail every use", (t) => {
  stopClock(t);
  for (const [kind, given, message] of mistakes)
    assert.throws(() => untyped[kind](...given), { code: "invalid_argument", message }, kind);
});

test("a stored release with such a mistake still loads, and its flaw is named", (t) => {
  stopClock(t);
  const modules = forStoredCode({ latticework: { crdt, defineFunction } });
  const stored = (modules["latticework"] as { crdt: Untyped }).crdt;
  for (const [kind, given, message] of mistakes) {
    const state = { fine: stored.table(z.number()), field: stored[kind](...given) };
    const [flaw, ...others] = schemaFlawsOf(new Registry({ shop: defineFunction({ state }) }));
    assert.match(flaw!, /^shop\.state\.field: /);
    assert.match(flaw!, message);
    assert.deepEqual(others, []);
  }
});

test("a schema may refer to one that is declared after its table", () => {
  const Folder = z.object({
    get files() {
      return z.array(File);
    },
  });
  crdt.table(Folder);
  crdt.table(v.lazy(() => Link));
  const File = z.object({ name: z.string() });
  const Link = v.string();
  assert.deepEqual(outputOf(Folder, { files: [{ name: "a" }] }), { files: [{ name: "a" }] });
});

function firstUseOf(schema: StandardSchema, row: Value) {
  const registry = new Registry({ shop: defineFunction({ state: { rows: crdt.table(schema) } }) });
  return { output: outputOf(schema, row), flaws: schemaFlawsOf(registry) };
}

test("a default that depends on the clock is refused at its first use, however coarse it is", (t) => {
  stopClock(t);
  const { Temporal } = globalThis as unknown as { Temporal: { Now: { plainDateISO(): object } } };
  const realDate = Date;
  for (const column of [
    z.int().default(seconds),
    z.int().default(seconds()),
    z.int().default(Date.now()),
    z.int().default(() => new Date().getFullYear()),
    z.string().default(() => new Date().toISOString().slice(0, 10)),
    z.string().default(new Date().toISOString()),
    // eslint-disable-next-line @typescript-eslint/no-base-to-string -- it is a date
    z.string().default(() => String(Temporal.Now.plainDateISO())),
  ]) {
    const ahead = z.number().refine((at) => at > Date.now());
    const Row = z.object({ due: ahead, lines: z.array(z.object({ at: column })) });
    const { output, flaws } = firstUseOf(Row, { due: Date.now() + 3_600_000, lines: [{}] });
    assert.match((output as Misfit).defect!, /the clock/);
    assert.match(flaws.join(), /^shop\.state\.rows: the schema .* the clock/);
  }
  assert.equal(Date, realDate);
});

test("a constant time is a good default, also beside a rule that reads the clock", () => {
  const now = Date.now();
  const Row = z.object({
    seenAt: z.number().refine((at) => Math.abs(at - Date.now()) < 3_600_000),
    since: z.number().default(() => new Date("2020-01-01").getTime()),
  });
  assert.deepEqual(firstUseOf(Row, { seenAt: now }), {
    output: { seenAt: now, since: 1_577_836_800_000 },
    flaws: [],
  });
});

test("an instance of a class is refused at any depth, although it equals the stored value", () => {
  const Row = z.object({ note: z.string().default(""), members: z.array(asMember) });
  outputOf(Row, { members: [] });
  for (const row of [{ note: "" }, {}] as Record<string, Value>[]) {
    const { output } = firstUseOf(Row, { ...row, members: [{ strikes: 0 }] });
    assert.match((output as Misfit).at("row"), /members\[0\]: Member is not a value/);
  }
});

test("a refinement of Zod that throws is not taken for an asynchronous one", () => {
  const Url = z.string().refine((url) => new URL(url).protocol === "https:");
  const { issue, defect } = outputOf(Url, "no address") as Misfit;
  assert.deepEqual([issue?.message, defect], ["Invalid URL", undefined]);
});
