/**
 * What a node process costs its machine, as plain data: how late its event loop runs, and its memory.
 * Each report covers the time since the last one, or since `start`.
 */
import { monitorEventLoopDelay, type ELDHistogram } from "node:perf_hooks";
import { setTimeout as pause } from "node:timers/promises";
import { liveBytes } from "./live-bytes.ts";

export interface LoadReport {
  /** Of how late callbacks ran since the last report, in milliseconds. */
  readonly loopDelayP99Ms: number;
  readonly loopDelayMaxMs: number;
  /** User and system time since the last report, in milliseconds. */
  readonly cpuMs: number;
  /** Of the process, and the most it ever had. */
  readonly residentBytes: number;
  readonly residentPeakBytes: number;
  /** What is in use of heap and buffers, after a collection. */
  readonly liveBytes: number;
}

const resolutionMs = 10;
const nanosecondsPerMs = 1e6;

export class LoadMeter {
  #histogram: ELDHistogram | undefined;
  #cpu = process.cpuUsage();

  /** Resolves once the event loop is monitored: a block before the first tick would be missed. */
  async start(): Promise<void> {
    this.#histogram = startMonitor();
    while (this.#histogram.count === 0) await pause(resolutionMs);
  }

  /** Collects garbage, which takes its time: the loop delay of the report does not include that. */
  take(): LoadReport {
    const histogram = this.#histogram;
    const loopDelayP99Ms = lateness(histogram?.percentile(99));
    const loopDelayMaxMs = lateness(histogram?.max);
    const { user, system } = process.cpuUsage(this.#cpu);
    const live = liveBytes();
    // Begun anew, so that the collection counts nowhere.
    histogram?.disable();
    this.#histogram = startMonitor();
    this.#cpu = process.cpuUsage();
    return {
      loopDelayP99Ms,
      loopDelayMaxMs,
      cpuMs: (user + system) / 1_000,
      residentBytes: process.memoryUsage.rss(),
      residentPeakBytes: process.resourceUsage().maxRSS * 1_024,
      liveBytes: live,
    };
  }
}

function startMonitor(): ELDHistogram {
  const histogram = monitorEventLoopDelay({ resolution: resolutionMs });
  histogram.enable();
  return histogram;
}

/** A sample is the time between two firings of a timer that fires every `resolutionMs`. */
function lateness(sampleNs = 0): number {
  return Math.max(0, sampleNs / nanosecondsPerMs - resolutionMs);
}
