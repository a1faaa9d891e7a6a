import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";

/** What this process uses of heap and buffers, after collecting its garbage. */
export function liveBytes(): number {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  // Dead buffers are freed on another thread, and are counted until the next collection begins.
  collect();
  collect();
  const { heapUsed, external } = process.memoryUsage();
  return heapUsed + external;
}
