/** What the load generator of `power-cut` is told, says and writes down. */
import type { CallRecord } from "../../../support/record-file.ts";
import type { Deed } from "./functions.ts";

/** The times are those of `monotonicMs`. */
export interface DeedRecord extends CallRecord {
  readonly input: Deed;
  /** What the answer waited for. */
  readonly from: "durable" | "memory";
}

/** What a load generator does; it is one word of its command line. */
export interface DeedPlan {
  readonly addresses: readonly string[];
  /** Of the cluster. */
  readonly partitions: number;
  /** Each is written once before the load begins. */
  readonly entities: number;
  readonly durableCallsPerS: number;
  readonly memoryCallsPerS: number;
  /** Longest time of a call; more than the cluster is away. */
  readonly timeoutMs: number;
}

/**
 * Makes calls at once, and kills these processes when so many are answered: whoever else killed them would
 * have to hear of the answers first, and what they tell may be on disk by then.
 */
export interface KillOrder {
  readonly pids: readonly number[];
  readonly calls: number;
  readonly answers: number;
}

export type DeedOrder =
  | { readonly type: "fill" }
  /** Calls by the clock from now on, whatever is answered. */
  | { readonly type: "start" }
  | ({ readonly type: "kill" } & KillOrder)
  /** Makes a durable call to each partition. Reported when this share of them is answered. */
  | { readonly type: "visit"; readonly share: number }
  /** Makes no more calls, waits for all answers and closes the record. */
  | { readonly type: "stop" };

export type DeedReport =
  | { readonly type: "connected"; /** The file of its record. */ readonly record: string }
  | { readonly type: "filled" }
  | { readonly type: "started" }
  | { readonly type: "killed"; readonly at: number; /** Calls. */ readonly inFlight: number }
  | { readonly type: "visited"; readonly at: number; readonly failed: number }
  | { readonly type: "stopped" };

/** The entity with this number, of those that are filled. */
export function filledKey(n: number): string {
  return `key-${n}`;
}
