// Imported, because the global is a getter, which takes as long as reading the clock.
import { performance } from "node:perf_hooks";
import type { Clock } from "../platform.ts";

/** The clocks of this thread. */
export const nodeClock: Clock = {
  now: () => performance.now(),
  wallNow: () => Date.now(),
  busyMs: () => performance.eventLoopUtilization().active,
};
