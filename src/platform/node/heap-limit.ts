/**
 * Computes the size limit of V8's old generation, where all state ends up. V8 reports only the
 * limit of the whole heap, which includes three young semi-spaces whose size depends on version,
 * machine and flags.
 */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { resourceLimits } from "node:worker_threads";

const mebibyte = 1024 * 1024;
const youngSpaceCount = 3;
/** By default, V8 makes a semi-space no larger than this fraction of the old generation. */
const semiSpaceShareMax = 1 / 16;
/** The largest semi-space that V8 chooses by itself. */
const semiSpaceDefaultMax = 64 * mebibyte;

export interface HeapSettings {
  /** V8's limit for the whole heap (`heap_size_limit`), in bytes. */
  readonly heapMax: number;
  /** The flags from `NODE_OPTIONS` and the command line. Later flags override earlier ones. */
  readonly flags: string;
  /** The total memory of the container or machine, in bytes. */
  readonly memory: number;
}

/** The size limit of this thread's old-generation heap, in bytes. */
export function ownOldSpaceMax(): number {
  return oldSpaceMax(ownSettings());
}

function ownSettings(): HeapSettings {
  const { maxOldGenerationSizeMb: ofWorker = 0 } = resourceLimits;
  const flags = [`--max-old-space-size=${ofWorker}`, process.env["NODE_OPTIONS"] ?? ""];
  return {
    heapMax: getHeapStatistics().heap_size_limit,
    flags: [...flags, ...process.execArgv].join(" "),
    memory: Math.min(containerBytesMax(), totalmem()),
  };
}

/** The old generation's limit in bytes: exact if a flag sets it, otherwise a low estimate. */
export function oldSpaceMax({ heapMax, flags, memory }: HeapSettings): number {
  const semiSpace = 2 ** Math.ceil(Math.log2(flagIn(flags, "max-semi-space-size"))) * mebibyte;
  const named =
    (flagIn(flags, "max-old-space-size-percentage") / 100) * memory ||
    flagIn(flags, "max-old-space-size") * mebibyte;
  // Ignore a flag that contradicts the heap limit: a `.env` file may set NODE_OPTIONS too late.
  const youngMax = 2 * youngSpaceCount * Math.max(semiSpace, semiSpaceDefaultMax);
  if (named > 0 && named < heapMax && heapMax - named <= youngMax) return named;
  if (semiSpace > 0 && youngSpaceCount * semiSpace < heapMax) {
    return heapMax - youngSpaceCount * semiSpace;
  }
  return Math.max(
    heapMax - youngSpaceCount * semiSpaceDefaultMax,
    heapMax / (1 + youngSpaceCount * semiSpaceShareMax),
  );
}

/** The container's memory limit, or `Infinity` if there is none. */
export function containerBytesMax(): number {
  const limit = process.constrainedMemory();
  // Without a limit, the system reports 0 or a value far above the machine's memory.
  return limit > 0 && limit <= totalmem() ? limit : Infinity;
}

/** The value of a numeric V8 flag, or 0 if it is absent. Underscores count as dashes. */
function flagIn(flags: string, name: string): number {
  const given = flags.replaceAll("_", "-").matchAll(new RegExp(`-${name}[= ]"?([\\d.]+)`, "g"));
  return Number([...given].at(-1)?.[1] ?? 0);
}
