/** Columns whose texts stand for other values: PostgreSQL's `bytea`, and JSON that is kept as text. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as fc from "fast-check";
import { crdt, defineFunction } from "latticework";
import { startNode } from "latticework/node";
import { runCli } from "../cli-process.ts";
import { readerOf, sample, user } from "./read-rows.ts";

const bytes = (...values: number[]) => Uint8Array.from(values);
const initial = {
  body: bytes(7),
  preview: null,
  parts: [],
  settings: { path: "" },
  extra: null,
  tags: [],
  notes: [],
};
/** The rows of `files.sql`. */
const files = {
  1: {
    body: bytes(0x89, 0x50, 0x4e, 0x47, 0, 0xff),
    preview: bytes(0x5c, 0x22),
    parts: [bytes(1), bytes(), null],
    settings: { path: "a\\b" },
    extra: [{ a: null }],
    tags: ["a", 1],
    notes: [{ a: 1 }, [2], null],
  },
  2: { ...initial, body: bytes(), preview: bytes(), settings: {}, extra: {} },
  3: { ...initial, body: bytes(0) },
};

for (const dump of ["postgres-files.csv", "postgres-files.ndjson", "postgres-files.copy.ndjson"])
  test(`bytes and JSON in text columns are imported from ${dump}`, async () => {
    const file = defineFunction({
      state: { row: crdt.record<object>(initial) },
      queries: { read: (ctx) => ctx.state.row.value },
    });
    const options = { logger: "silent", listen: { port: 0 }, partitions: 4 } as const;
    await using node = await startNode({ ...options, functions: { file } });
    const load = (columns: string[], ...flags: string[]) => {
      const stated = columns.flatMap((column) => ["--column", column]);
      const words = ["state", "import", "-", "--function", "file", "--node", node.address];
      return runCli([...words, ...stated, ...flags], { input: String(sample(dump)) });
    };

    const tried = await load(["extra=json", "notes=json[]"], "--dry-run");
    assert.equal(tried.how, 0, tried.stderr);
    assert.deepEqual(tried.stderr.match(/\S+=bytes\S*/g), ["preview=bytes", "parts=bytes[]"]);

    const loaded = await load(["extra=json", "notes=json[]", "preview=bytes", "parts=bytes[]"]);
    assert.equal(loaded.how, 0, loaded.stderr);
    assert.doesNotMatch(loaded.stderr, /column \d/);
    for (const [key, row] of Object.entries(files))
      assert.deepEqual(await node.get("file", key).read(), row);
  });

const notes: string[] = [];
const read = readerOf({ fields: { b: "json", o: "json", x: "unknown" }, bytes: ["b"] }, notes);
const csvOf = (name: string, text: string) => `id,${name}\na,"${text.replaceAll('"', '""')}"`;

/** Returns the entry or the problem of a row in JSON with one value, and the warnings about it. */
async function readJson(name: string, value: unknown, ...column: string[]) {
  notes.length = 0;
  const row = JSON.stringify({ id: "a", [name]: value });
  const [entry] = await read(row, { column, backslashes: "single" });
  return { entry, warning: notes.join("\n") };
}

test("any bytes are read as PostgreSQL prints them, and as an export does", async () => {
  await fc.assert(
    fc.property(fc.uint8Array(), async (some) => {
      const b = { $bytes: Buffer.from(some).toString("base64") };
      const hex = `\\x${Buffer.from(some).toString("hex")}`;
      for (const text of [hex, JSON.stringify(b)])
        assert.deepEqual(await read(csvOf("b", text)), [user("a", { b })]);
      for (const value of [hex, b])
        assert.deepEqual(await readJson("b", value), { entry: user("a", { b }), warning: "" });
    }),
    { numRuns: 30 },
  );
});

test("a column that is stated as bytes takes nothing else, but a field that starts as bytes does", async () => {
  for (const value of ["\\x123", "\\x1g", "\\211PNG", "AQID", 12, [1], { $bytes: "AQID", a: 1 }]) {
    assert.match(
      (await readJson("b", value, "b=bytes")).entry as string,
      /is not bytes.*bytea_output/,
    );
    assert.deepEqual((await readJson("b", value)).entry, user("a", { b: value }));
  }
  assert.match((await read(csvOf("b", "\\211PNG")))[0] as string, /is not bytes/);
});

test("a text that looks like bytes stays a text, and is reported until a flag decides", async () => {
  const entry = user("a", { x: "\\x41" });
  assert.deepEqual((await readJson("x", "\\x41")).entry, entry);
  assert.match(notes.join(), /may be bytes.*x=text.*x=bytes/);
  assert.deepEqual(await readJson("x", "\\x41", "x=text"), { entry, warning: "" });
  assert.equal((await readJson("x", "\\xylophone")).warning, "");
  // Nodes of 0.7.0 describe a field of bytes like one that holds an object.
  assert.match((await readJson("o", "\\x41")).warning, /o=bytes/);
});

test("a string that may be JSON's own stays a string, and is reported if it looks like JSON", async () => {
  for (const o of ["42", "null", '"s"', '{"cut', ""]) {
    const { entry, warning } = await readJson("o", o);
    assert.deepEqual(entry, user("a", { o }));
    assert.match(warning, /kept as text.*o::json/);
  }
  assert.deepEqual(await readJson("o", "dark"), { entry: user("a", { o: "dark" }), warning: "" });
  assert.deepEqual((await readJson("x", "{}")).entry, user("a", { x: "{}" }));
  assert.match((await readJson("o", "[9007199254740993]")).entry as string, /more digits/);
});
