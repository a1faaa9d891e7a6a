/** Rows that are objects in JSON. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { partsOf } from "../../../src/cli/state/tabular/json-text.ts";
import { readerOf, user } from "./read-rows.ts";

const read = readerOf({ fields: { x: "unknown", n: "number" } });

const unit = fc.constantFrom(...Array.from('\\"\n\t\u0001{}[],:nt é'));
const texts = fc.string({ unit, maxLength: 4 });
const values = fc.oneof(
  texts,
  fc.array(texts),
  fc.dictionary(texts, fc.array(texts), { noNullPrototype: true, maxKeys: 2 }),
);

/** Escapes a line as the text format of `COPY` does. */
const copied = (line: string): string =>
  line.replaceAll("\\", "\\\\").replaceAll("\n", "\\n").replaceAll("\t", "\\t");

test("rows are read as they were meant, or ask how their backslashes were written", async () => {
  const rows = fc.array(values, { minLength: 1, maxLength: 3 });
  await fc.assert(
    fc.property(rows, fc.boolean(), fc.boolean(), async (xs, isCopy, isIndented) => {
      const lines = xs.map(
        (x, id) => `{"id":${id},"x":${JSON.stringify(x, null, isIndented ? "\t" : "")}}`,
      );
      const file = (isCopy ? lines.map(copied) : lines).join("\n");
      const meant = xs.map((x, id) => user(String(id), { x }));
      assert.deepEqual(await read(file, { backslashes: isCopy ? "doubled" : "single" }), meant);
      for (const [at, entry] of (await read(file)).entries())
        if (typeof entry === "string") assert.match(entry, /add --backslashes/);
        else assert.deepEqual(entry, meant[at]);
    }),
    { numRuns: 200 },
  );
});

test("any later row settles the backslashes, unless another contradicts it", async () => {
  const doubtful = String.raw`{"id":"a","x":"C:\\temp"}`;
  const [single, doubled] = [String.raw`{"id":"b","x":"\""}`, String.raw`{"id":"c","x":"\\""}`];
  const filler = `{"id":"d","x":"${"x".repeat(300_000)}"}`;
  const firstOf = async (...later: string[]) =>
    (await read([doubtful, filler, ...later].join("\n")))[0];
  assert.deepEqual(await firstOf(single), user("a", { x: "C:\\temp" }));
  assert.deepEqual(await firstOf(doubled), user("a", { x: "C:\temp" }));
  assert.match((await firstOf()) as string, /--backslashes/);
  assert.match((await firstOf(single, doubled)) as string, /--backslashes/);
  assert.match((await read(single, { backslashes: "doubled" }))[0] as string, /does not fit/);
});

test("an array with a row in each line is read, and a row may leave out a column", async () => {
  const entries = [user("1", { n: 1.234 }), user("2", { x: false })];
  for (const file of [
    '[{"id":1,"n":1.234}, \n {"id":2,"x":false}]',
    '\uFEFF[\r\n{"id":1,"n":1.234},\r\n{"id":2,"x":false}\r\n]\r\n',
  ])
    assert.deepEqual(await read(file), entries);
});

test("a bad row is named, and takes no good row with it in silence", async () => {
  const cases = [
    ['{"id":1,"n":1,"id":2}', /two columns are named 'id'/],
    ['{"id":1,"n":9007199254740993}', /would become.*--column n=text/],
    ['{"id":1,"x":[9007199254740993]}', /more digits/],
    ['{"id":1,"n":"NaN"}', /not a number/],
    ['{"id":null,"n":1}', /key is missing/],
    ['{"id":1,"x":"cut', /not valid JSON: Unterminated string/],
    ['{"id":1,"n":NaN}', /not valid JSON: .*NaN/],
    ['{"id":1,"n":1,}', /not valid JSON: .*position 14/],
    ["SET", /not a JSON object/],
  ] as const;
  const good = '{"id":9,"n":9}';
  for (const [line, problem] of cases) {
    const [bad, ...rest] = await read(`${line}\n${good}`);
    assert.match(bad as string, problem);
    assert.deepEqual(rest, [user("9", { n: 9 })]);
  }
  await assert.rejects(read(Buffer.from('{"id":1,"x":"é"}', "latin1")), /line 1 .*--encoding/);
  const [long] = await read('{"id":1,"n":9007199254740993}', { column: ["n=number"] });
  assert.match(long as string, /would become/);
  assert.match((await read(`${good}\n{"id":1,\n${good}`))[1] as string, /^line 2: .* line 3/);
  const late = await read(
    `{"id":1,"x":"${"x".repeat(300_000)}"}\n{"id":2,"x":"${"x".repeat(300_000)}","n":1}`,
  );
  assert.match(late[1] as string, /no column 'n'/);
});

test("the parts of any array or object are the JSON of its items", async () => {
  await fc.assert(
    fc.property(fc.array(fc.oneof(values, fc.jsonValue({ maxDepth: 2 }))), (items) => {
      const parts = items.map((item) => JSON.stringify(item));
      assert.deepEqual(partsOf(`[ ${parts.join(" , ")} ]`), parts);
      const object = `{${parts.map((part) => `"a:": ${part}`).join(",")}}`;
      assert.deepEqual(
        partsOf(object),
        parts.flatMap((part) => ['"a:"', part]),
      );
    }),
  );
});
