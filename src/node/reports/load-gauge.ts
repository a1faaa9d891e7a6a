/**
 * Measures a node's current load as the difference between two readings of its counters. They are
 * read only on request, and at most once a second.
 */
import { pause } from "../../platform/pause.ts";
import type { Usage } from "../../runtime/metering/function-stats.ts";
import type { Latency } from "../../runtime/metering/latencies.ts";
import type { Load } from "../../views/views.ts";
import type { NodeParts } from "../node-parts.ts";
import { usageOf } from "../stats-of.ts";
import type { FunctionStats } from "../stats.ts";

export interface LoadReport {
  readonly functions: readonly FunctionReport[];
  /** Calls per second, indexed by partition. */
  readonly partitions: readonly number[];
}

export interface FunctionReport extends Load {
  /** Calls per second in each duration bucket of `latencyBoundsMs`. */
  readonly durations: readonly number[];
  readonly keys: readonly Load[];
}

interface Reading {
  readonly at: number;
  readonly functions: readonly FunctionStats[];
  readonly latencies: ReadonlyMap<string, Latency>;
  readonly partitions: readonly number[];
}

const spanMsMin = 1_000;
/** The maximum age of a reading from which the current load is computed. */
const spanMsMax = 5_000;
/**
 * How many keys per function a load measurement covers. It picks those that have used the most CPU
 * time since the node started.
 */
const keysRead = 50;

export class LoadGauge {
  readonly #parts: NodeParts;
  readonly #withKeys: boolean;
  #last: Reading | undefined;
  #report: Promise<LoadReport> | undefined;
  #isWaiting = false;

  /**
   * @param withKeys whether to report the busiest keys and the sizes of states, which takes a pass
   *   over the keys
   */
  constructor(parts: NodeParts, { withKeys }: { readonly withKeys: boolean }) {
    this.#withKeys = withKeys;
    this.#parts = parts;
  }

  /**
   * Reports the current load. This takes a second if there is no recent reading to compare with.
   */
  report(): Promise<LoadReport> {
    const ageMs = this.#parts.foundation.platform.clock.now() - (this.#last?.at ?? -Infinity);
    if (this.#report === undefined || (ageMs >= spanMsMin && !this.#isWaiting)) {
      this.#report = this.#measure(ageMs > spanMsMax ? undefined : this.#last);
    }
    return this.#report;
  }

  async #measure(recent: Reading | undefined): Promise<LoadReport> {
    const before = recent ?? this.#read();
    if (recent === undefined) {
      this.#isWaiting = true;
      await pause(this.#parts.scheduler, spanMsMin);
      this.#isWaiting = false;
    }
    this.#last = this.#read();
    return between(before, this.#last);
  }

  #read(): Reading {
    const { turns, registry, settings, foundation } = this.#parts;
    turns.outcomes.latencies.isWanted = true;
    return {
      at: foundation.platform.clock.now(),
      functions: this.#withKeys
        ? usageOf(this.#parts, registry.names, keysRead)
        : turns.meter.metering.read(registry.names, 0, () => 0),
      latencies: turns.outcomes.latencies.read(),
      partitions: turns.meter.metering.callsByPartition(settings.partitionCount),
    };
  }
}

function between(before: Reading, now: Reading): LoadReport {
  // A count can fall when the least used keys are merged into one row.
  const rate = (count: number, earlier = 0): number =>
    (1_000 * Math.max(0, count - earlier)) / (now.at - before.at);
  const rates = (counts: readonly number[] = [], earlier: readonly number[] = []) =>
    counts.map((count, index) => rate(count, earlier[index]));
  const loadOf = (name: string, use: Usage, earlier: Usage | undefined): Load => ({
    name,
    callsPerS: rate(use.calls, earlier?.calls),
    failuresPerS: rate(use.failures, earlier?.failures),
    cpuMsPerS: rate(use.cpuMs, earlier?.cpuMs),
    calls: use.calls,
    failures: use.failures,
    stateBytes: use.stateBytes,
  });
  const functions = now.functions.map(({ name, top = [], ...use }) => {
    const earlier = before.functions.find((other) => other.name === name);
    const known = new Map(earlier?.top?.map((each) => [each.key, each]));
    // A key that was missing from a full list may have had any number of calls.
    const comparable = top.filter(({ key }) => known.has(key) || known.size < keysRead);
    return {
      ...loadOf(name, use, earlier),
      durations: rates(now.latencies.get(name)?.counts, before.latencies.get(name)?.counts),
      keys: comparable.map((each) => loadOf(each.key, each, known.get(each.key))),
    };
  });
  return { functions, partitions: rates(now.partitions, before.partitions) };
}
