/** Files that were edited and saved again on other systems. */
import assert from "node:assert/strict";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test } from "node:test";
import { gzipSync } from "node:zlib";
import fc from "fast-check";
import { linesOf } from "../../src/cli/state/text-lines.ts";

const folder = await mkdtemp(path.join(tmpdir(), "text-lines-"));
after(() => rm(folder, { recursive: true }));
let count = 0;

async function read(bytes: Uint8Array): Promise<(string | undefined)[]> {
  const file = path.join(folder, String((count += 1)));
  await writeFile(file, bytes);
  const texts: (string | undefined)[] = [];
  for await (const lines of linesOf(file)) {
    assert.equal(lines.first, texts.length + 1);
    texts.push(...lines.texts);
  }
  return texts;
}

function inUtf16(text: string, { isBig = false, hasMark = true } = {}): Uint8Array {
  const bytes = Buffer.from(`${hasMark ? "\uFEFF" : ""}${text}`, "utf16le");
  return isBig ? bytes.swap16() : bytes;
}

const forms: readonly ((text: string) => Uint8Array)[] = [
  (text) => Buffer.from(text),
  (text) => Buffer.from(`\uFEFF${text}`),
  (text) => gzipSync(text),
  (text) => inUtf16(text),
  (text) => inUtf16(text, { isBig: true }),
  (text) => inUtf16(text, { hasMark: false }),
  (text) => inUtf16(text, { isBig: true, hasMark: false }),
];

/** As the lines of a file begin, so that UTF-16 without a mark can be told. */
const line = fc
  .string({ unit: "grapheme", maxLength: 40 })
  .map((text) => `{"text":${JSON.stringify(text)}}`);

test("the same lines come out of every encoding, whatever ends them", async () => {
  await fc.assert(
    fc.asyncProperty(
      fc.array(line, { minLength: 1, maxLength: 20 }),
      fc.constantFrom("\n", "\r\n", "\r"),
      fc.constantFrom(...forms),
      fc.boolean(),
      async (lines, end, form, isEnded) => {
        const read1 = await read(form(lines.join(end) + (isEnded ? end : "")));
        assert.deepEqual(read1, lines);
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

test("a line that is no text is named, and spoils no other", async () => {
  const bytes = Buffer.concat([
    Buffer.from('{"a":1}\n{"b":"'),
    Buffer.from([0xe9]),
    Buffer.from('"}\n{"c":1}\n'),
  ]);
  assert.deepEqual(await read(bytes), ['{"a":1}', undefined, '{"c":1}']);
});

test("a file that does not exist, or is cut short, says so", async () => {
  await assert.rejects(async () => {
    for await (const _ of linesOf(path.join(folder, "none")));
  }, /none cannot be read: ENOENT/);
  await assert.rejects(read(gzipSync("x".repeat(1_000)).subarray(0, 20)), /unexpected end of file/);
});
