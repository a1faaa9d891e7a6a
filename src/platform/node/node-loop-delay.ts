/**
 * Measures how late Node runs callbacks. `monitorEventLoopDelay` records the time between two
 * firings of its sampling timer, so even an idle process reports a delay of one sampling interval.
 * That interval is subtracted here.
 */
import { monitorEventLoopDelay, type IntervalHistogram } from "node:perf_hooks";
import type { LoopDelay } from "../platform.ts";
import { StallWatch } from "./stall-watch.ts";

const resolutionMs = 10;
const nanosecondsPerMs = 1e6;

export interface NodeLoopDelay extends LoopDelay {
  /** Stops sampling the event-loop delay. */
  close(): void;
}

/**
 * Creates an event-loop delay monitor. Sampling starts only at the first `takeP99`, so that
 * clients, which never call it, do not sample. Otherwise a thousand clients in one process would
 * wake it 100,000 times a second.
 */
export function nodeLoopDelay(): NodeLoopDelay {
  let histogram: IntervalHistogram | undefined;
  const stalls = new StallWatch();
  return {
    unreadMs: (now) => stalls.unreadMs(now),
    takeP99() {
      if (histogram === undefined) {
        histogram = monitorEventLoopDelay({ resolution: resolutionMs });
        histogram.enable();
        stalls.start();
      }
      // Without a sample the percentile is 0, or NaN in some releases.
      const sampleMs = histogram.count > 0 ? histogram.percentile(99) / nanosecondsPerMs : 0;
      histogram.reset();
      return Math.max(0, sampleMs - resolutionMs);
    },
    close() {
      histogram?.disable();
      stalls.close();
    },
  };
}
