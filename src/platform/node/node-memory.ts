/** How much of its memory the process uses. */
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import type { MemoryGauge } from "../platform.ts";
import { containerBytesMax } from "./heap-limit.ts";

/** In bytes. */
export interface MemoryUse {
  /** The old part of the heap: what is in use, and garbage that no full collection has found yet. */
  readonly heapUsed: number;
  readonly heapMax: number;
  /** The present size of a young semi-space: one collection may move so much to the old part. */
  readonly semiSpace: number;
  /** Buffers and the like, outside the heap. */
  readonly external: number;
  /** What the process needed for its code before there was any state. */
  readonly base: number;
  /** What the container may have; `Infinity` without a limit. */
  readonly containerMax: number;
}

/** A node counts as full early enough for semi-spaces up to this size, that of Node.js 20. */
const harmlessSemiSpace = 16 * 1024 * 1024;
/**
 * Larger ones need room in the old part: their survivors are not counted yet, and V8 collects without a
 * pause, and then gives up, once they would not fit. At most half of it is set aside.
 */
const reservedSemiSpaces = 1.5;
const reserveShareMax = 0.5;

/** The share of the heap or of the container, whichever is the larger. */
export function memoryShare(use: MemoryUse): number {
  const { heapUsed, heapMax, semiSpace, external, base, containerMax } = use;
  const wanted = semiSpace > harmlessSemiSpace ? reservedSemiSpaces * semiSpace : 0;
  const reserve = Math.min(wanted, reserveShareMax * heapMax);
  const all = heapUsed + 2 * semiSpace + external + base;
  return Math.max(heapUsed / (heapMax - reserve), all / containerMax);
}

/** @param heapMax of the old part of the heap, in bytes */
export function nodeMemory(heapMax: number): MemoryGauge {
  let fixed: Pick<MemoryUse, "base" | "containerMax"> | undefined;
  return {
    share() {
      fixed ??= fixedPart();
      const external = getHeapStatistics().external_memory;
      return Math.min(1, memoryShare({ ...fixed, ...heapPart(), heapMax, external }));
    },
  };
}

function fixedPart(): Pick<MemoryUse, "base" | "containerMax"> {
  const { rss, heapTotal, external } = process.memoryUsage();
  return { base: Math.max(0, rss - heapTotal - external), containerMax: containerBytesMax() };
}

function heapPart(): Pick<MemoryUse, "heapUsed" | "semiSpace"> {
  let heapUsed = 0;
  let semiSpace = 0;
  for (const space of getHeapSpaceStatistics()) {
    const { space_name: name, space_used_size: used, space_available_size: available } = space;
    if (name === "new_space") semiSpace = used + available;
    else if (!name.startsWith("new_")) heapUsed += used;
  }
  return { heapUsed, semiSpace };
}
