// The global `performance` is a getter that costs as much as reading the clock, so import it.
import { performance } from "node:perf_hooks";
import type { Clock } from "../platform.ts";

/** The clocks of this thread. */
export const nodeClock: Clock = {
  now: () => performance.now(),
  wallNow: () => Date.now(),
  busyMs: () => performance.eventLoopUtilization().active,
};
