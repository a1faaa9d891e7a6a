// The global `performance` is a getter that costs as much as reading the clock, so import it.
import { performance } from "node:perf_hooks";
import type { Clock } from "../platform.ts";

/**
 * The real clock in Node.js: monotonic time, wall time, and the busy time of this thread's event
 * loop.
 */
export const nodeClock: Clock = {
  now: () => performance.now(),
  wallNow: () => Date.now(),
  busyMs: () => performance.eventLoopUtilization().active,
};
