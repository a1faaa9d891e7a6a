/** What `find --csv` prints comes back from a spreadsheet unchanged, or is refused. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { csvOf, unescaped } from "../../../src/cli/csv.ts";
import { products } from "./products.ts";
import { readerOf, sample, user } from "./read-rows.ts";

const read = readerOf({
  fields: { name: "text", price: "number", isSold: "boolean", _tags: "json" },
  arrays: ["_tags"],
});

test("an export that LibreOffice has saved is refused, and imports whole once apostrophes are removed", async () => {
  const entries = products.map(({ key, _tags, ...state }) =>
    user(key, { ...state, _tags: JSON.parse(_tags) as unknown }),
  );
  const exported = `${csvOf(Object.keys(products[0]!), products)}\n`;
  for (const file of [exported, sample("libreoffice-en.csv"), sample("libreoffice-de.csv")]) {
    for (const row of await read(file)) assert.match(row as string, /--apostrophes/);
    assert.deepEqual(await read(file, { apostrophes: "remove" }), entries);
  }
});

test("escaping any text can be undone, and leaves no formula where a cell could begin", async () => {
  const unit = fc.constantFrom(...Array.from(";\t\r\n '\"=+@-a1"), "mar", "true");
  await fc.assert(
    fc.property(fc.string({ unit }), (text) => {
      const quoted = csvOf(["a"], [{ a: text }]).slice("a\r\n".length, -1);
      const cell = quoted.slice(1, -1).replaceAll('""', '"');
      assert.equal(unescaped(cell), text);
      assert.doesNotMatch(cell, /(?:^|[;\t\r\n])[ "]*[=+@-]/);
    }),
    { numRuns: 2_000 },
  );
});

test("a text that begins with an apostrophe is kept if it cannot be an escape, or if the user says so", async () => {
  const file = "key,name\na,'tis\nb,'90s\n";
  const [tis, nineties] = [user("a", { name: "'tis" }), user("b", { name: "'90s" })];
  const [first, second] = await read(file);
  assert.deepEqual(first, tis);
  assert.match(second as string, /--apostrophes remove, or keep/);
  assert.deepEqual(await read(file, { apostrophes: "keep" }), [tis, nineties]);
});

test("digits that a spreadsheet has rounded are refused, unless the column's type is stated", async () => {
  const cases = [
    ["price", "1.76723E+12", "number", 1.76723e12],
    ["price", "-1E+020", "number", -1e20],
    ["price", "1.23E-07", "number", 1.23e-7],
    ["name", "4.91701E+11", "text", "4.91701E+11"],
  ] as const;
  for (const [name, cell, type, value] of cases) {
    const file = `key,${name}\na,${cell}`;
    assert.match((await read(file))[0] as string, new RegExp(`rounded.*--column ${name}=${type}`));
    assert.deepEqual(await read(file, { column: [`${name}=${type}`] }), [
      user("a", { [name]: value }),
    ]);
  }
  assert.match((await read("key,price\n1.23456789012346E+019,1"))[0] as string, /rounded/);
  assert.deepEqual(await read("key;price;isSold\na;1,5E+03;WAHR\nb;1.5e+21;FAUX"), [
    user("a", { price: 1_500, isSold: true }),
    user("b", { price: 1.5e21, isSold: false }),
  ]);
});
