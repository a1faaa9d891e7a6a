/**
 * How calls are made, and what is measured of them.
 *
 * - closed loop: `concurrency` virtual callers, each awaits its answer before its next call. Gives
 *   the throughput; its latencies leave out the calls that a stall kept from being made.
 * - open loop: calls are made at a fixed rate whatever the answers do, and each latency counts from
 *   the time at which its call was due. So a stall shows in every call that it delayed: this is the
 *   correction for coordinated omission.
 */
import type { LatencySummary } from "./latencies.ts";

export interface ClosedLoad {
  readonly type: "closed";
  /** Callers at once. */
  readonly concurrency: number;
  /** So many, each called before anything is measured; "new": every call is the first of its key. */
  readonly keys?: number | "new";
  /** One of several that the subject offers, such as `cart.total`. */
  readonly operation?: string;
  /**
   * Measured for a second when the servers have served for so long, without a pause before it. 0
   * starts new servers, while the client stays and is warm.
   */
  readonly ageMs?: number;
  /** The servers first collect all their garbage, as V8 does when a process falls idle. */
  readonly followsPause?: true;
  /** The server that leads the key is killed while it is measured, and then all are started anew. */
  readonly kills?: true;
  /** So many calls are made and measured, however long they take; on new servers if they are weighed. */
  readonly callCount?: number;
  /**
   * Measures from the first call to the last answer, without a warm-up. A fixed window would
   * understate a system whose calls take a good part of that window.
   */
  readonly countsEveryCall?: true;
  /** Each measurement lasts so many times as long as usual. @default 1 */
  readonly timeFactor?: number;
  /** Also measures what the servers keep of every call in memory, so long after the last. */
  readonly weighedAfterMs?: number;
  /** Also measures the longest block of a server's event loop. */
  readonly timesBlocks?: true;
  /** The callers only find the capacity. Then so many times that rate is offered (`overload.ts`). */
  readonly timesCapacity?: number;
}

export interface OpenLoad {
  readonly type: "open";
  readonly callsPerS: number;
}

export type Load = ClosedLoad | OpenLoad;

export function closed(
  concurrency: number,
  special: Omit<ClosedLoad, "type" | "concurrency"> = {},
): ClosedLoad {
  return { type: "closed", concurrency, ...special };
}

export function open(callsPerS: number): Load {
  return { type: "open", callsPerS };
}

export interface Timing {
  /** Before anything is recorded. */
  readonly warmUpMs: number;
  readonly measureMs: number;
}

export interface LoadResult extends LatencySummary {
  /** Answered while it was measured. */
  readonly callsPerS: number;
  /** Of the warm-up too: what the processor time is divided by. */
  readonly callsInAll: number;
  /** Calls whose change is not there afterwards; only known where all calls had one key. */
  readonly lost?: number;
  /** Under overload, `callsPerS` as a share of the rate without it. */
  readonly shareOfCapacity?: number;
}

/** The keys of a workload that does not say how many: uniform over so many. */
export const keyCount = 10_000;

/** The steps of one task. The start and the end of the task are charged to them. */
export const stepCount = 20;

/** Where the keys begin that nobody has called: far above all others. */
export const newKeysFrom = 10_000_000;

export function keyOf(index: number): string {
  return `account-${index}`;
}

const smallKeysMax = 20_000;
/** Targets find loads by name, so no small count may equal another count, small or full. */
const smallCountShare = 0.05;
const smallWaitMsMax = 500;

/** The same load for a run that only shows that it works. */
export function smallLoad(load: Load): Load {
  if (load.type === "open") return load;
  const { keys, ageMs, callCount, weighedAfterMs } = load;
  return {
    ...load,
    ...(typeof keys === "number" && { keys: Math.min(keys, smallKeysMax) }),
    ...(ageMs !== undefined && { ageMs: Math.min(ageMs, smallWaitMsMax) }),
    ...(callCount !== undefined && { callCount: Math.ceil(callCount * smallCountShare) }),
    ...(weighedAfterMs !== undefined && { weighedAfterMs: smallWaitMsMax }),
  };
}

export function isSameLoad(a: Load, b: Load): boolean {
  return loadName(a) === loadName(b);
}

/** `c = 256`, or `10,000/s`, with what is special. */
export function loadName(load: Load): string {
  if (load.type === "open") return `${load.callsPerS.toLocaleString("en-US")}/s`;
  if (load.timesCapacity !== undefined) return `${load.timesCapacity} × capacity`;
  const { concurrency, keys, operation, ageMs, kills, callCount } = load;
  const parts = [
    operation,
    `c = ${concurrency}`,
    keys === undefined ? undefined : keysName(keys),
    callCount === undefined ? undefined : `${callCount.toLocaleString("en-US")} in all`,
    ageMs === undefined ? undefined : `after ${ageMs / 1_000} s`,
    load.followsPause === true ? "after a pause" : undefined,
    kills === true ? "one killed" : undefined,
  ];
  return parts.filter((part) => part !== undefined).join(", ");
}

function keysName(keys: number | "new"): string {
  if (keys === "new") return "new keys";
  return keys === 1 ? "1 key" : `${keys.toLocaleString("en-US")} keys`;
}
