/** Values at the edge of what the public API admits, and some just beyond it. */
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { limits } from "../../../src/model/limits.ts";
import { checkValue } from "../../../src/model/value-check.ts";
import { maxValueDepth } from "../../../src/model/value.ts";
import { isThorough } from "../../support/is-thorough.ts";

function nested(depth: number): unknown {
  return depth === 0 ? "core" : depth % 2 === 0 ? [nested(depth - 1)] : { in: nested(depth - 1) };
}

export const texts: Record<string, string> = {
  empty: "",
  proto: "__proto__",
  bytesKey: "$bytes",
  controls: "\0\x01\n\t",
  signs: '\ufeff/@#=~^!?{a} "\\\ud7ff\uffff/',
  firstHalf: "a\ud83d",
  secondHalf: "\ude00a",
  wide128: "€".repeat(128),
  wide256: "€".repeat(256),
  bytes512: "😀".repeat(128),
  // Any cut at an even length falls inside a character.
  long: `a${"😀".repeat(3_000)}`,
};

export const numbers: Record<string, number> = {
  minusZero: -0,
  negative: -1.5,
  tiny: Number.MIN_VALUE,
  fraction: 3_600_000.0001,
  time: Date.UTC(2025, 5) + 0.3,
  year10000: Date.UTC(10_000, 0, 1, 5),
  unsafe: 2 ** 53,
  largest: Number.MAX_VALUE,
  infinite: Infinity,
  notANumber: NaN,
};

export const values: Record<string, unknown> = {
  nothing: null,
  deep60: nested(maxValueDepth - 4),
  deep62: nested(maxValueDepth - 2),
  deep63: nested(maxValueDepth - 1),
  deep64: nested(maxValueDepth),
  deep65: nested(maxValueDepth + 1),
  oddKeys: JSON.parse('{"":1,"__proto__":{"__proto__~":2},"a":{"$bytes":"AA=="},"toJSON":3}'),
  withHalf: { text: "\ud83d" },
  withNaN: [NaN],
  mixed: [-0, 2 ** 31, -(2 ** 31) - 1, 2 ** 53, 0.1, 1e308, "\ufeff\0", Uint8Array.of(0, 255)],
  page: ["€".repeat(22_000)],
  ...(isThorough && { wide: new Array<null>(limits.valueNodesMax - 5).fill(null) }),
};

export const edges: Record<string, unknown> = { ...texts, ...numbers, ...values };

export function isValue(value: unknown): boolean {
  try {
    checkValue(value, "value");
    return true;
  } catch {
    return false;
  }
}

/** The edges that are values. */
export function valid(some: Record<string, unknown>): Record<string, unknown> {
  return Object.fromEntries(Object.entries(some).filter(([, value]) => isValue(value)));
}

/** Runs a check for each name, and fails with a list of all that have failed. */
export async function assertEach(
  names: readonly string[],
  check: (name: string) => Promise<unknown>,
): Promise<void> {
  const wrong: string[] = [];
  for (const name of names) {
    await check(name).catch((error: unknown) =>
      wrong.push(`${name}: ${String(error).replace(/\s+/g, " ").slice(0, 300)}`),
    );
  }
  assert.deepEqual(wrong, []);
}

/**
 * A short text that two values share if they are the same. Half a character counts as U+FFFD, which
 * takes its place in messages and names.
 */
export function printOf(value: unknown): string {
  const json = JSON.stringify([value], (_, part: unknown) =>
    typeof part === "string" ? Buffer.from(part).toString() : part,
  );
  return json.length < 60 ? json : createHash("sha1").update(json).digest("hex");
}
