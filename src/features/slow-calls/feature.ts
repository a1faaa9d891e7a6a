/** Shows operators what is slow: the slowest recent calls, and how strained this node is. */
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { CallTimes } from "./call-times.ts";
import type { Rankings } from "./ranking.ts";
import { Recent } from "./recent.ts";
import { longQueuedMs, spreadOf, strainWindowMs, type Strain } from "./strain.ts";

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    /** The slowest recent calls of the function that the first word names, or of all for "". */
    slowCalls(words: readonly string[]): Rankings;
    strain(): Strain;
  }
}

/** Fewer readings of the event-loop delay would mostly describe the node's start. */
const loopDelayCountMin = 8;

export const slowCallsFeature = (runtime: Runtime) => {
  const { clock } = runtime.platform;
  const times = new CallTimes(clock);
  const refused = new RecentCount();
  const longQueued = new RecentCount();
  return {
    onTimed: (turn, totalMs, outcome) => {
      times.of(turn.operation).note(turn, totalMs, outcome);
      if (turn.queuedMs >= longQueuedMs) longQueued.add(turn.request.arrivedAt + turn.queuedMs);
      // Once a turn has begun, `overloaded` means another limit, such as memory or a full outbox.
      if (!turn.hasBegun && outcome === "overloaded") refused.add(turn.request.arrivedAt + totalMs);
    },
    reports: {
      slowCalls: ([functionName = ""]) => times.slowest(functionName),
      strain: () => {
        const { loopDelaysMs } = runtime.cluster;
        return {
          refusedCount: refused.total(clock.now()),
          longQueuedCount: longQueued.total(clock.now()),
          loopDelay: loopDelaysMs.length < loopDelayCountMin ? undefined : spreadOf(loopDelaysMs),
          handlers: times.paces(),
        };
      },
    },
  } satisfies Hooks;
};

/** Counts the events of the last `strainWindowMs`. */
class RecentCount {
  readonly #seconds = new Recent<{ count: number }>({ periodMs: 1_000, windowMs: strainWindowMs });

  add(now: number): void {
    (this.#seconds.current(now) ?? this.#seconds.begin(now, { count: 0 })).count += 1;
  }

  total(now: number): number {
    return this.#seconds.all(now).reduce((sum, { count }) => sum + count, 0);
  }
}
