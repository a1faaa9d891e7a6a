/** The cells of a CSV file are read as the types that the schemas of their fields want. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type } from "arktype";
import * as v from "valibot";
import { z } from "zod";
import { crdt, defineFunction, type StandardSchema } from "../../../src/entry/main.ts";
import { fieldTypesOf } from "../../../src/gateway/views/field-types.ts";
import { Registry } from "../../../src/runtime/registry/registry.ts";
import { readerOf, user } from "./read-rows.ts";

function readerFor(state: object) {
  const registry = new Registry({ user: defineFunction({ state: state as never }) });
  return readerOf(fieldTypesOf(registry.find("user")));
}

const orNull = <T extends z.ZodType>(schema: T) => schema.nullable().default(null);
const vOrNull = (schema: v.GenericSchema) => v.optional(v.nullable(schema), null);
const profiles: Record<string, StandardSchema<unknown, object>> = {
  Zod: z.object({
    zip: orNull(z.string().regex(/^0\d{4}$/)),
    born: orNull(z.int().min(1900).max(2100)),
    isAdmin: orNull(z.coerce.boolean()),
    plan: orNull(z.enum(["t", "2"])),
    home: orNull(z.object({ city: z.string() })),
    ids: z.array(z.int()).default([]),
    codes: orNull(z.array(z.string()).min(2)),
  }),
  Valibot: v.object({
    zip: vOrNull(v.pipe(v.string(), v.regex(/^0\d{4}$/))),
    born: vOrNull(v.pipe(v.number(), v.minValue(1900), v.maxValue(2100))),
    isAdmin: vOrNull(v.boolean()),
    plan: vOrNull(v.picklist(["t", "2"])),
    home: vOrNull(v.object({ city: v.string() })),
    ids: v.optional(v.array(v.number()), []),
    codes: vOrNull(v.pipe(v.array(v.string()), v.minLength(2))),
  }),
  ArkType: type({
    zip: type(/^0\d{4}$/)
      .or("null")
      .default(null),
    born: type("1900 <= number <= 2100").or("null").default(null),
    isAdmin: "boolean | null = null",
    plan: "'t' | '2' | null = null",
    home: type({ city: "string" }).or("null").default(null),
    ids: type("number[]").default(() => []),
    codes: "string[] | null = null",
  }),
};

for (const [library, Profile] of Object.entries(profiles))
  test(`with ${library}, columns that start as null or empty need no flags`, async () => {
    const read = readerFor({ profile: crdt.record(Profile) });
    const header = "id,zip,born,isAdmin,plan,home,ids,codes";
    const row = 'ann,02134,1984,no,2,"{""city"":""Graz""}","{1,2}","{1,2}"';
    const scalars = { zip: "02134", born: 1984, isAdmin: false, plan: "2" };
    const profile = { ...scalars, home: { city: "Graz" }, ids: [1, 2], codes: ["1", "2"] };
    assert.deepEqual(await read(`${header}\n${row}`), [user("ann", { profile })]);
  });

test("a register has its schema's type too, and a schema of several types still needs a flag", async () => {
  const read = readerFor({
    age: crdt.register(orNull(z.int())),
    code: crdt.register(orNull(z.union([z.string(), z.number()]))),
  });
  const [known, open] = await read("id,age,code\nann,41,x\nbob,41,7");
  assert.deepEqual(known, user("ann", { age: 41, code: "x" }));
  assert.match(open as string, /'7' may be text or not.*--column code=text/);
});
