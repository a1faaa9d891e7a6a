/**
 * The public types of a node's function usage statistics, as plain data. Counters are per process:
 * sum them over all nodes for cluster totals.
 */
import { checkOptions, hidden, integer } from "../definition/checks/options.ts";
import type { EventStats } from "../features/events/event-stats.ts";
import type { IndexStats } from "../features/search/index-stats.ts";
import type { FunctionUsage } from "../runtime/metering/function-stats.ts";
import { topKeysMax } from "../runtime/metering/metering.ts";

export interface NodeStats {
  /** When the counters started, in milliseconds since the epoch: the start of the node. */
  readonly since: number;
  /** The statistics of each function, in the order of the node's `functions` option. */
  readonly functions: readonly FunctionStats[];
}

/** The usage and storage statistics of one function on this node. */
export interface FunctionStats extends FunctionUsage {
  /**
   * The statistics of the function's index, if it has one, for the keys that this node leads now.
   */
  readonly index?: IndexStats;
  /**
   * The statistics of the events that the function emits or follows, if any, for the keys that this
   * node leads now.
   */
  readonly events?: EventStats;
}

export interface StatsOptions {
  /** The name of the only function to report. @default all */
  readonly function?: string | undefined;
  /**
   * How many of each function's top keys by CPU time to list: 0 … 1,000.
   * @default 0
   */
  readonly keys?: number | undefined;
}

const rules = {
  function: {
    wanted: "the name of a function",
    accepts: (value: unknown): value is string => typeof value === "string",
    got: hidden,
  },
  keys: {
    ...integer(0, topKeysMax),
    wanted: `an integer, 0 … ${topKeysMax.toLocaleString("en-US")}`,
    default: 0,
  },
};

/**
 * Validates the options of `node.stats()`.
 * @throws LatticeError `invalid_argument` that names the option and what it takes
 */
export function checkStatsOptions(options: StatsOptions): {
  readonly functionName: string | undefined;
  readonly topCount: number;
} {
  const checked = checkOptions("node.stats", options, rules, "{ keys: 10 }");
  return { functionName: checked.function, topCount: checked.keys };
}
