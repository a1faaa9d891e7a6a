/** `latticework usage` on files. Those in `usage/` are the samples of their format: never edit them. */
import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { csvOf } from "../../src/cli/csv.ts";
import { Ledger } from "../../src/cli/usage/ledger.ts";
import type { ReportedUsageEvent } from "../../src/entry/node.ts";
import { usageFile } from "../../src/features/usage/usage-file.ts";
import { runCli } from "./cli-process.ts";

const sample = path.join(repositoryRoot, "test/cli/usage/events.ndjson");
const text = readFileSync(sample, "utf8");
const event = JSON.parse(text.split("\n")[0]!) as ReportedUsageEvent;
const cwd = mkdtempSync(path.join(tmpdir(), "latticework-usage-"));
after(() => rmSync(cwd, { recursive: true }));
const write = (name: string, data: string | Uint8Array): string => (
  writeFileSync(path.join(cwd, name), data),
  name
);
const usage = (...words: string[]) => runCli(["usage", ...words], { cwd });

test("files that overlap are added up once, and priced", async () => {
  const list = { currency: "EUR", perMillionCalls: 1, perCpuHour: 20, perGbIn: 200, perGbOut: 500 };
  const prices = write("prices.json", `\uFEFF${JSON.stringify({ ...list, perGbMonth: 7 })}`);
  const files = [sample, write("copy.gz", gzipSync(text))];
  const { stdout, how } = await usage(...files, "--by", "principal", "--prices", prices, "--json");
  const { rows, ...total } = JSON.parse(stdout) as { rows: { principal: string; cost: number }[] };
  assert.deepEqual(
    rows.map(({ principal, cost }) => [principal, cost]),
    [
      ["", 7],
      ["=1+1", 0.000006],
      ["ann", 1_113.000001],
    ],
  );
  assert.deepEqual(
    [total, how],
    [{ cost: 1_120.000007, currency: "EUR", repeats: 4, unreadable: 0 }, 0],
  );
});

test("prices may be written as text, and the table shows small costs", async () => {
  const prices = write("text.json", '{ "currency": "eur", "perMillionCalls": "0.2" }');
  const { stdout, stderr } = await usage(sample, "--prices", prices);
  assert.match(stdout, /=1\+1 .* 0\.000001\n/);
  assert.match(stdout + stderr, /total 0\.600001 EUR/);
});

test("a month is chosen by its name, as a table or as CSV", async () => {
  const december = await usage(sample, "--from", "2026-12", "--csv");
  assert.equal(
    december.stdout,
    "function,principal,calls,failures,cpuMs,bytesIn,bytesOut,byteHours\r\n" +
      `"search","'=1+1",5,0,0.2,0,0,0\r\n"search","ann",1000000,0,0.1,0,0,0\r\n`,
  );
  const november = await usage(sample, "--to", "2026-12-01", "--by", "function");
  assert.match(november.stdout, /\n {2}cart +2,000,000 +3 +1,800 +500 +2,000 +730,000\n$/);
});

test("the events that 0.9.0 has written are added up", async () => {
  const { stdout } = await usage(path.join(sample, "../0.9.0.ndjson"), "--csv");
  assert.deepEqual(stdout.split("\r\n").slice(1, -1), [
    '"cart","",0,0,0,0,0,0.022483',
    '"cart","ann",3,1,15.6510,3,0,0',
  ]);
});

test("half a line costs only itself, and is reported", async () => {
  const file = write("torn.ndjson", Buffer.from(`${text.slice(0, 100)}é`).subarray(0, -1));
  await (
    await usageFile(path.join(cwd, file))
  )([event]);
  const { stdout, stderr, how } = await usage(file);
  assert.match(stdout, /ann +2,000,000/);
  assert.deepEqual([/torn.ndjson, line 1: no usage event/.test(stderr), how], [true, 1]);
  const asJson = await usage(file, "--json");
  assert.match(asJson.stdout, /^\{"rows":.*"unreadable":1\}\n$/);
  assert.match(asJson.stderr, /^\{"error":.*torn.ndjson, line 1: no usage event.*\}\n$/);
});

test("mistakes are named", async () => {
  const mistakes = [
    [[sample, "--prices", write("typo.json", '{"perMilionCalls":1}')], /perMillionCalls/],
    [[sample, "--prices", write("comma.json", '{"perGbIn":"1,000"}')], /perGbIn must be a number/],
    [[sample, "--by", "user"], /function, principal or both/],
    [[sample, "--from", "December"], /write 2026-12/],
    [["missing.ndjson"], /missing.ndjson cannot be read/],
    [["--csv"], /needs the files/],
  ] as const;
  for (const [words, message] of mistakes) {
    const { stderr, how } = await usage(...words);
    assert.match(stderr, message);
    assert.equal(how, 2);
  }
  await assert.rejects(usageFile(path.join(cwd, "no/folder")), { code: "invalid_argument" });
});

test("no name becomes a formula, a number or a date in a spreadsheet", () => {
  const cellOf = (name: string): string =>
    csvOf(["n"], [{ n: name }]).replace(/^\uFEFF?n\r\n|\r$/g, "");
  for (const name of [
    "=A1",
    "+1",
    "-1",
    "@x",
    "\t=1",
    " =1",
    "007",
    "1e5",
    "2026-01-02",
    "TRUE",
    "MARCH1",
  ]) {
    assert.equal(cellOf(name), `"'${name.replace("\t", "\t'")}"`);
  }
  assert.deepEqual(["ann", 'a "b", c', "a;=1", "Zoë"].map(cellOf), [
    '"ann"',
    '"a ""b"", c"',
    `"a;'=1"`,
    '"Zoë"',
  ]);
  assert.ok(csvOf(["n"], [{ n: "Zoë" }]).startsWith("\uFEFF"));
});

test("each event counts once in any order, and no damaged one counts", async () => {
  const ids = fc.array(fc.tuple(fc.nat(2), fc.nat(2), fc.constantFrom(0, 1, 1_023, 1_024, 49_999)));
  const always = { from: -Infinity, to: Infinity };
  await fc.assert(
    fc.property(ids, (all) => {
      const ledger = new Ledger([], always);
      for (const id of all) ledger.add(JSON.stringify({ ...event, id: id.join("-") }));
      assert.equal(ledger.entries[0]?.failures ?? 0, 3 * new Set(all.map(String)).size);
    }),
  );
  await fc.assert(
    fc.property(fc.constantFrom(...Object.keys(event.data)), fc.jsonValue(), (field, value) => {
      const ledger = new Ledger([], always);
      const isRead = ledger.add(
        JSON.stringify({ ...event, data: { ...event.data, [field]: value } }),
      );
      assert.equal(ledger.entries.length, Number(isRead));
      assert.ok(ledger.entries.flatMap(Object.values).every((amount: number) => amount >= 0));
    }),
  );
});
