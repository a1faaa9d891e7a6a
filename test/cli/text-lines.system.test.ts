/** Files that were edited and saved again on other systems. */
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { gzipSync } from "node:zlib";
import * as fc from "fast-check";
import { linesOf } from "../../src/cli/state/text-lines.ts";
import { savedForms, utf16be, utf16le } from "../support/saved-texts.ts";

const folder = await mkdtemp(path.join(tmpdir(), "text-lines-"));
after(() => rm(folder, { recursive: true }));
let count = 0;

async function read(bytes: Uint8Array, flags: { encoding?: string } = {}): Promise<string[]> {
  const file = path.join(folder, String((count += 1)));
  await writeFile(file, bytes);
  const texts: string[] = [];
  for await (const lines of linesOf(file, { flags })) {
    assert.equal(lines.first, texts.length + 1);
    texts.push(...lines.texts);
  }
  return texts;
}

const line = fc
  .string({ unit: "grapheme", maxLength: 40 })
  .map((text) => `{"text":${JSON.stringify(text)}}`);

test("the same lines come out of every encoding, whatever ends them", async () => {
  await fc.assert(
    fc.property(
      fc.array(line, { minLength: 1, maxLength: 20 }),
      fc.constantFrom("\n", "\r\n", "\r"),
      fc.nat(3),
      fc.record({ isPacked: fc.boolean(), isEnded: fc.boolean() }),
      async (lines, end, form, { isPacked, isEnded }) => {
        const bytes = savedForms(lines.join(end) + (isEnded ? end : ""))[form]!;
        assert.deepEqual(await read(isPacked ? gzipSync(bytes) : bytes), lines);
      },
    ),
    { numRuns: 200 },
  );
});

test("lines keep their numbers over the pieces in which a file is read", async () => {
  const lines = Array.from(
    { length: 30_000 },
    (_, index) => `{"n":${"x".repeat(index % 97)}${index}}`,
  );
  for (const end of ["\n", "\r\n", "\r"])
    assert.deepEqual(await read(Buffer.from(lines.join(end))), lines);
  const long = ["{", "é".repeat(1_000_000), "}"];
  assert.deepEqual(await read(Buffer.from(long.join("\r\n"))), long);
});

test("invalid bytes are reported with their line and with --encoding, which reads them", async () => {
  const lines = [...Array.from({ length: 30_000 }, () => "a line of ASCII"), "Zoë", "the end"];
  for (const end of ["\n", "\r\n", "\r"]) {
    const bytes = Buffer.from(lines.join(end), "latin1");
    await assert.rejects(read(bytes), /line 30001 .*--encoding/);
    assert.deepEqual(await read(bytes, { encoding: "latin1" }), lines);
  }
  await assert.rejects(read(Buffer.from("a\nZoë").subarray(0, -1)), /line 2 .*--encoding/);
  await assert.rejects(read(utf16le("\uFEFFa\nb\n\uD800c")), /line 3 .*--encoding/);
  await assert.rejects(read(Buffer.of(0x82, 0x0a), { encoding: "sjis" }), /line 1 .*--encoding/);
  await assert.rejects(read(Buffer.from("a"), { encoding: "ansi" }), /--encoding ansi is unknown/);
});

test("UTF-16 without a byte-order mark needs --encoding, also where it was appended", async () => {
  for (const [encoding, bytes] of [
    ["utf-16le", utf16le("a\r\nb")],
    ["utf-16be", utf16be("a\r\nb")],
  ] as const) {
    await assert.rejects(read(bytes), /line 1 has a zero byte.*--encoding utf-16le/);
    assert.deepEqual(await read(bytes, { encoding }), ["a", "b"]);
  }
  await assert.rejects(read(Buffer.concat([Buffer.from("a\n"), utf16le("b")])), /line 2 /);
  assert.deepEqual(await read(Buffer.from("a\0"), { encoding: "utf-8" }), ["a\0"]);
});

test("a byte-order mark overrules --encoding, and a replacement character is data", async () => {
  for (const bytes of savedForms("€\uFFFD").slice(1))
    assert.deepEqual(await read(bytes, { encoding: "windows-1252" }), ["€\uFFFD"]);
  assert.deepEqual(await read(Buffer.of(0x80), { encoding: "windows-1252" }), ["€"]);
  assert.deepEqual(await read(Buffer.of(0x82, 0xa0), { encoding: "shift_jis" }), ["あ"]);
});

test("a file that does not exist, or is cut short, says so", async () => {
  await assert.rejects(async () => {
    for await (const _ of linesOf(path.join(folder, "none")));
  }, /none cannot be read: ENOENT/);
  await assert.rejects(read(gzipSync("x".repeat(1_000)).subarray(0, 20)), /unexpected end of file/);
});
