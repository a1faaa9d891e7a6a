/**
 * How large the old generation may get, where all state ends up. V8 tells only the limit of the whole
 * heap, which includes three young semi-spaces whose size depends on version, machine and flags.
 */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { resourceLimits } from "node:worker_threads";

const mebibyte = 1024 * 1024;
const youngSpaceCount = 3;
/** Left to itself, V8 makes a semi-space no larger than this share of the old generation. */
const semiSpaceShareMax = 1 / 16;

export interface HeapSettings {
  /** `heap_size_limit`, in bytes. */
  readonly heapMax: number;
  /** Those of `NODE_OPTIONS` and of the command line; later ones win. */
  readonly flags: string;
  readonly nodeVersion: number;
  /** Of the container or the machine, in bytes. */
  readonly memory: number;
}

/** Of this thread, in bytes. */
export function ownOldSpaceMax(): number {
  const { maxOldGenerationSizeMb: ofWorker = 0 } = resourceLimits;
  const flags = [`--max-old-space-size=${ofWorker}`, process.env["NODE_OPTIONS"] ?? ""];
  return oldSpaceMax({
    heapMax: getHeapStatistics().heap_size_limit,
    flags: [...flags, ...process.execArgv].join(" "),
    nodeVersion: Number.parseInt(process.versions.node),
    memory: Math.min(containerBytesMax(), totalmem()),
  });
}

/** In bytes. Exact where a flag says it; otherwise it errs on the small side. */
export function oldSpaceMax({ heapMax, flags, nodeVersion, memory }: HeapSettings): number {
  const semiSpace = 2 ** Math.ceil(Math.log2(flagIn(flags, "max-semi-space-size"))) * mebibyte;
  const semiSpaceDefaultMax = (nodeVersion < 23 ? 16 : 64) * mebibyte;
  const named =
    (flagIn(flags, "max-old-space-size-percentage") / 100) * memory ||
    flagIn(flags, "max-old-space-size") * mebibyte;
  // A flag that does not fit is not in force: programs load `.env` files into NODE_OPTIONS too late.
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

/** What the container may have; `Infinity` without a limit. */
export function containerBytesMax(): number {
  const limit = process.constrainedMemory();
  // Without a limit the system names 0, or one far above the memory of the machine.
  return limit > 0 && limit <= totalmem() ? limit : Infinity;
}

/** 0 if it is not given. V8 takes underscores for dashes. */
function flagIn(flags: string, name: string): number {
  const given = flags.replaceAll("_", "-").matchAll(new RegExp(`-${name}[= ]"?([\\d.]+)`, "g"));
  return Number([...given].at(-1)?.[1] ?? 0);
}
