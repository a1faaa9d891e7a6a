/** Arrays as PostgreSQL prints them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { valueOf } from "../../../src/cli/state/tabular/cells.ts";
import { postgresArrayIn } from "../../../src/cli/state/tabular/postgres-array.ts";
import { readerOf, sample, user } from "./read-rows.ts";

const arrays = ["tags", "scores", "flags", "times", "items"];
const read = readerOf({ fields: Object.fromEntries(arrays.map((name) => [name, "json"])), arrays });

test("the arrays that PostgreSQL has written are imported", async () => {
  const column = ["scores=number[]", "flags=boolean[]", "times=time[]", "items=json[]"];
  assert.deepEqual(await read(sample("postgres-arrays.csv"), { column }), [
    user("a", {
      tags: ["tea", "a b", "x,y", 'q"\\', "", "NULL", null, "{z}", "007", "Zoë"],
      scores: [1, -2.5, 1.25],
      flags: [true, false, null],
      times: [1_000],
      items: [{ a: [1] }, "s"],
    }),
    user("b", {
      tags: [],
      scores: [
        [1, 2],
        [3, 4],
      ],
      flags: [true, true],
      items: [],
    }),
  ]);
});

test("items that may be texts or not need a stated type, and JSON stays JSON", async () => {
  const tagsOf = async (cell: string, ...column: string[]) =>
    (await read(`key;tags\na;${cell}`, { column }))[0];
  for (const cell of ["{1,2}", "{t,NULL}", '"{""[1]""}"'])
    assert.match((await tagsOf(cell)) as string, /tags=text\[\]/);
  assert.match((await tagsOf("{a,b")) as string, /is not JSON/);
  assert.deepEqual(await tagsOf("{1,2}", "tags=text[]"), user("a", { tags: ["1", "2"] }));
  assert.deepEqual(await tagsOf("{1,007}"), user("a", { tags: ["1", "007"] }));
  assert.deepEqual(await tagsOf("[1,2]"), user("a", { tags: [1, 2] }));
  assert.deepEqual(await tagsOf("{}", "tags=json"), user("a", { tags: {} }));
});

type Item = string | null | readonly Item[];

function printed(item: Item): string {
  if (item === null) return "NULL";
  if (typeof item !== "string") return `{${item.map(printed).join(",")}}`;
  const needsQuotes = /^(?:null)?$|[{},"\\ \t\n\r\v\f]/i.test(item);
  return needsQuotes ? `"${item.replaceAll(/["\\]/g, "\\$&")}"` : item;
}

test("any array of texts is read as it was printed, and no part of it is an array", async () => {
  const unit = fc.constantFrom(...Array.from('{},"\\ \n\u00A0a1'), "NULL", "[1:2]=");
  const flat = fc.array(fc.option(fc.string({ unit, maxLength: 4 })), { maxLength: 4 });
  await fc.assert(
    fc.property(fc.oneof(flat, fc.array(flat)), fc.nat(), (array, cut) => {
      const text = printed(array);
      assert.deepEqual(valueOf({ text, isQuoted: true }, "text[]", {}), array);
      assert.equal(postgresArrayIn(text.slice(0, cut % text.length)), undefined);
    }),
    { numRuns: 1_000 },
  );
  assert.equal(postgresArrayIn("{".repeat(100_000)), undefined);
});
