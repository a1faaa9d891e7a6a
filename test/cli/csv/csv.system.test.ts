/** CSV as spreadsheets and databases write it. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { crdt, defineFunction } from "latticework";
import { startNode } from "latticework/node";
import { csvOf } from "../../../src/cli/csv.ts";
import { valueOf } from "../../../src/cli/state/tabular/cells.ts";
import { resultCells } from "../../../src/views/result-rows.ts";
import { runCli } from "../cli-process.ts";
import { readerOf, sample, user } from "./read-rows.ts";

const folder = mkdtempSync(path.join(tmpdir(), "csv-"));
after(() => rmSync(folder, { recursive: true }));
const file = path.join(folder, "users.csv");

const fields = {
  firstName: "text",
  zip: "text",
  balance: "number",
  active: "boolean",
  tags: "json",
  extra: "unknown",
} as const;
const read = readerOf({ fields });
const users = [
  user("9007199254740993", {
    firstName: 'Zoë "Z", 5 €',
    zip: "00501",
    balance: 1234.5,
    active: true,
    tags: ["a", "b"],
  }),
  user("2", { firstName: " two\nlines", zip: "", balance: -1.234, active: false }),
  user("3", { balance: 7, tags: [] }),
];

test("files from databases are read alike, however they were saved again", async () => {
  const text = String(sample("postgres.csv"));
  const variants = [
    sample("sqlite.csv"),
    text,
    gzipSync(text),
    `\uFEFF${text}`,
    Buffer.from(`\uFEFF${text}`, "utf16le"),
    Buffer.from(`\uFEFF${text}`, "utf16le").swap16(),
    `sep=,\r\nOur 5" users; all\r\n\r\n${text}\n,,,,,\n`,
    text.replace("id,first_name", "ID,First Name"),
  ];
  for (const variant of variants) assert.deepEqual(await read(variant), users);
  const flags = { encoding: "windows-1252", null: "NULL" };
  assert.deepEqual(await read(sample("postgres-1252.csv"), flags), users);
  await assert.rejects(read(sample("postgres-1252.csv")), /line 2 .*--encoding/);
  await assert.rejects(read(sample("postgres-1252.csv"), { encoding: "utf-8" }), /--encoding/);
  await assert.rejects(read(Buffer.from("PGDMP\x01\x0e\0\xff", "latin1")), /pg_dump/);
});

test("what can be read in two ways is refused with its place, and a flag resolves it", async () => {
  const cases = [
    ["balance", "1.234", { decimal: "," }, 1234],
    ["balance", "1,234", { decimal: "," }, 1.234],
    ["balance", "1970-01-01 01:00:01+01", { column: ["balance=time"] }, 1000],
    ["balance", "9007199254740993", { column: ["balance=text"] }, "9007199254740993"],
    ["balance", "0.33333333333333333333", { column: ["balance=number"] }, 1 / 3],
    ["zip", "NULL", { null: "" }, "NULL"],
    ["zip", `"'007"`, { apostrophes: "remove" }, "007"],
    ["zip", `"'90s"`, { apostrophes: "keep" }, "'90s"],
    ["extra", "007", { column: ["extra=text"] }, "007"],
  ] as const;
  for (const [name, cell, flags, value] of cases) {
    const content = Buffer.from(`id;firstName;${name}\r\na;"x\r\ny";\r\n\r\nb;;${cell}`, "latin1");
    assert.match((await read(content))[1] as string, /^line 5: column 3 /);
    assert.deepEqual((await read(content, flags))[1], user("b", { [name]: value }));
  }
});

test("--nullable reads a missing value as null, and only in its column", async () => {
  const rows = [
    { key: "a", zip: null, balance: null, active: null },
    { key: "b", zip: "", balance: 0, active: true },
  ];
  const printed = csvOf(Object.keys(rows[0]!), rows);
  assert.deepEqual(await read(printed, { nullable: ["zip", "balance"] }), [
    user("a", { zip: null, balance: null }),
    user("b", { zip: "", balance: 0, active: true }),
  ]);
  await assert.rejects(read(printed, { nullable: ["zap"] }), /--nullable: .* no column 'zap'/);
});

test("a query's results are imported under the headers that find prints", async () => {
  const result = { id: "x", balance: null, extra: 2 };
  const rows = resultCells([{ key: "a", result }]);
  const flags = { nullable: ["balance"], column: ["result.extra=number"] };
  const readWithId = readerOf({ fields: { ...fields, id: "text" } });
  const printed = csvOf(Object.keys(rows[0]!), rows);
  assert.deepEqual(await readWithId(printed, flags), [user("a", result)]);
});

test("a faulty header, row or quote is named", async () => {
  await assert.rejects(read("id,zap\n"), /line 1, column 2: 'zap' .*did you mean 'zip'/);
  await assert.rejects(read("id,zip,ZIP\n"), /second column/);
  await assert.rejects(read("mail,zip\n"), /--key/);
  await assert.rejects(read('id,zip\na,1\nb,"2\nc,3\n'), /line 3, column 2: a quote/);
  const problems = await read("id,balance\na,1,5\n,1\n1.2E+17,1\nb,\nTotal,3\n");
  assert.match(
    problems.join("\n"),
    /has 3.*\n.*key is missing\n.*rounded.*\n.*no value.*\n.*totals/,
  );
});

test("a number in any locale's notation is read as it was meant, or refused", async () => {
  const locales = fc.constantFrom("en-US", "de-DE", "de-CH", "fr-FR", "sv-SE");
  const numbers = fc.tuple(fc.integer(), fc.nat(7)).map(([digits, scale]) => digits / 10 ** scale);
  await fc.assert(
    fc.property(numbers, locales, (number, locale) => {
      const cell = {
        text: number.toLocaleString(locale, { maximumFractionDigits: 7 }),
        isQuoted: true,
      };
      const decimal = (0.5).toLocaleString(locale).includes(",") ? "," : ".";
      assert.equal(valueOf(cell, "number", { decimal }), number);
      if (/^\D?[1-9]\d{0,2}[.,]\d{3}$/.test(cell.text))
        assert.throws(() => valueOf(cell, "number", {}), /--decimal/);
      else assert.equal(valueOf(cell, "number", {}), number);
    }),
  );
});

test("the command imports CSV, and says what is doubtful in it and in JSON lines", async () => {
  const account = defineFunction({
    version: 2,
    state: { euros: crdt.register(0), cents: crdt.register(0), tags: crdt.set<string>() },
    migrate: (state) => state.cents.set(state.euros.value * 100),
    handlers: { close: (ctx) => ctx.delete() },
    queries: { cents: (ctx) => ctx.state.cents.value },
  });
  await using node = await startNode({
    functions: { account },
    partitions: 16,
    listen: { port: 0 },
    logger: "silent",
  });
  const state = async (...words: string[]): Promise<string> => {
    const { how, stdout, stderr } = await runCli(["state", ...words, "--node", node.address]);
    return `${how} ${stdout}${stderr}`;
  };
  writeFileSync(file, "id;cents\r\nann;12,5\r\nann;1\r\n");
  const [csv, rejects] = [["import", file, "--function", "account"], `${file}.rejects`];
  assert.match(await state("import", file), /^2 .*if it is CSV/);
  assert.match(
    await state(...csv, "--rejects", rejects),
    /^1 1 key written.*line 3: line 2 has the same key/s,
  );
  assert.equal(readFileSync(rejects, "utf8"), "id;cents\nann;1\n");
  assert.equal(await node.get("account", "ann").cents(), 12.5);
  assert.match(await state(...csv, "--replace", "now"), /^2 .*no column: euros/s);
  writeFileSync(file, "id,cents,tags\nann,,[]\n");
  assert.match(await state(...csv), /every key that exists counts as newer/);
  assert.match(
    await state(...csv, "--replace", "now", "--dry-run"),
    /not for null: cents.*Next: .*--yes --replace/s,
  );
  const pipe = (...flags: string[]) =>
    runCli(["state", "import", "-", "--function", "account", ...flags, "--node", node.address], {
      input: 'id,cents,tags\nbob,1.250,"{a,b}"\n',
    });
  assert.match((await pipe()).stderr, /may be 1.250 or 1250: add --decimal/);
  await pipe("--decimal", ".");
  assert.match(await state("export"), /"bob".*"cents":1.25,"tags":\["a","b"\]/);
  writeFileSync(file, '{"function":"account","key":"ann","state":{"euros":"7"}}\n'.repeat(2));
  const replace = ["import", "--replace", file, "--dry-run"];
  assert.match(
    await state(...replace),
    /^1 0 keys would be.*no version.*--from-version account=2/s,
  );
  assert.match(await state(...replace, "--from-version", "2"), /^1 0 keys would be.*is a string/s);
  writeFileSync(
    file,
    '{"function":"account","key":"ann","version":2,"state":{"euros":7}}\n'.repeat(2),
  );
  assert.match(await state(...replace), /^0 1 key would be.*skipped.*Next: .*--replace/s);
});
