/** The size of the old generation, from what V8 says under various flags. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { oldSpaceMax } from "../../src/platform/node/heap-limit.ts";

const mebibyte = 1024 * 1024;

/** Flags, `heap_size_limit` and the old generation, in MiB. */
const cases = [
  ["", 4_288, 4_096],
  ["--max-old-space-size=256", 352, 256],
  ['--max-old-space-size=999 "--max_old_space_size=256" --trace-warnings', 448, 256],
  ["--max-old-space-size=256 --max-semi-space-size=100", 640, 256],
  ["--max-semi-space-size=2", 4_102, 4_096],
  ["--max-semi-space-size=100", 4_480, 4_096],
  ["--max-old-space-size-percentage=10 --max-old-space-size=900", 1_192, 1_000],
  // Set after the start, and so not in force.
  ["--max-old-space-size=8192", 4_288, 4_096],
  ["--max-old-space-size=256", 4_288, 4_096],
] as const;

function oldMebibytes(flags: string, heap: number): number {
  const settings = { flags, heapMax: heap * mebibyte, memory: 10_000 * mebibyte };
  return oldSpaceMax(settings) / mebibyte;
}

test("the young generation is no room for state, whatever the flags make of it", () => {
  for (const [flags, heap, old] of cases) {
    assert.equal(oldMebibytes(flags, heap), old, flags);
  }
});

test("a small container, whose young generation is small too, keeps most of its heap", () => {
  const old = oldMebibytes("", 256 + 3 * 8);
  assert.ok(old > 230 && old <= 256, String(old));
});
