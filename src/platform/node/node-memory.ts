/** Measures the process's memory usage as a fraction of its heap or container limit. */
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import type { MemoryGauge } from "../platform.ts";
import { containerBytesMax } from "./heap-limit.ts";

/** The memory usage and limits of the process, all in bytes. */
export interface MemoryUse {
  /** The bytes used in the heap's old generation, including uncollected garbage. */
  readonly heapUsed: number;
  readonly heapMax: number;
  /** The current size of a young semi-space: the most bytes that one collection can promote. */
  readonly semiSpace: number;
  /** The bytes that buffers and similar objects occupy outside the heap. */
  readonly external: number;
  /** The bytes that the process needed for its code before it held any state. */
  readonly base: number;
  /** The container's memory limit in bytes, or `Infinity` if there is none. */
  readonly containerMax: number;
}

/**
 * If V8's young semi-space is at most this many bytes, no room is reserved in the old generation
 * for objects promoted from it.
 */
const harmlessSemiSpace = 16 * 1024 * 1024;
/**
 * The room to reserve in V8's old generation when the young semi-spaces are large, as a multiple of
 * the semi-space size. It is for young objects that will be promoted, which the measured usage does
 * not include yet. If they do not fit, V8 collects garbage continuously and then aborts.
 */
const reservedSemiSpaces = 1.5;
const reserveShareMax = 0.5;
/** The least room for buffers outside a container, because connections and the log need some too. */
const externalBytesMin = 512 * 1024 * 1024;

/**
 * The used fraction of the heap limit or of the container's limit, whichever is larger. Without a
 * container, buffers such as the pages of tables may take as much again as the heap's limit.
 */
export function memoryShare(use: MemoryUse): number {
  const { heapUsed, heapMax, semiSpace, external, base, containerMax } = use;
  const wanted = semiSpace > harmlessSemiSpace ? reservedSemiSpaces * semiSpace : 0;
  const reserve = Math.min(wanted, reserveShareMax * heapMax);
  const all = heapUsed + 2 * semiSpace + external + base;
  const outside =
    containerMax < Infinity ? all / containerMax : external / Math.max(heapMax, externalBytesMin);
  return Math.max(heapUsed / (heapMax - reserve), outside);
}

/** Creates the process's memory gauge. `heapMax` is the old generation's limit in bytes. */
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
