/** The size of the old generation, from what V8 says under various flags. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { oldSpaceMax, youngGenerationFlags } from "../../src/platform/node/heap-limit.ts";

const mebibyte = 1024 * 1024;

/** Version of Node.js, flags, `heap_size_limit` and the old generation, in MiB. */
const cases = [
  [20, "", 4_144, 4_096],
  [24, "", 4_288, 4_096],
  [20, "--max-old-space-size=256", 304, 256],
  [24, "--max-old-space-size=256", 448, 256],
  [24, '--max-old-space-size=999 "--max_old_space_size=256" --trace-warnings', 448, 256],
  [20, "--max-old-space-size=256 --max-semi-space-size=100", 640, 256],
  [24, "--max-semi-space-size=2", 4_102, 4_096],
  [20, "--max-semi-space-size=100", 4_480, 4_096],
  [24, "--max-old-space-size-percentage=10 --max-old-space-size=900", 1_192, 1_000],
  // Set after the start, and so not in force.
  [24, "--max-old-space-size=8192", 4_288, 4_096],
  [24, "--max-old-space-size=256", 4_288, 4_096],
] as const;

function oldMebibytes(nodeVersion: number, flags: string, heap: number): number {
  const settings = { nodeVersion, flags, heapMax: heap * mebibyte, memory: 10_000 * mebibyte };
  return oldSpaceMax(settings) / mebibyte;
}

test("the young generation is no room for state, whatever version and flags make of it", () => {
  for (const [version, flags, heap, old] of cases) {
    assert.equal(oldMebibytes(version, flags, heap), old, `${version} ${flags}`);
  }
});

test("a small container, whose young generation is small too, keeps most of its heap", () => {
  const old = oldMebibytes(24, "", 256 + 3 * 8);
  assert.ok(old > 230 && old <= 256, String(old));
});

test("a child node gets a larger young generation only where it has room and no setting", () => {
  const roomy = { heapMax: 4144 * mebibyte, flags: "", nodeVersion: 20, memory: 16384 * mebibyte };
  assert.deepEqual(youngGenerationFlags(roomy), ["--max-semi-space-size=64"]);
  for (const change of [
    { nodeVersion: 24 },
    { flags: "--max_semi_space_size=8" },
    { flags: "--max-old-space-size=512", heapMax: 560 * mebibyte },
    { memory: 1024 * mebibyte },
  ])
    assert.deepEqual(youngGenerationFlags({ ...roomy, ...change }), []);
});
