/**
 * The canary stage of a deploy: monitors the first node that loads a new bundle, before any other
 * node loads it.
 */
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Bundle } from "./releases.ts";
import type { CodeWorld } from "./running-code.ts";

/**
 * How long one node tries new code before the others load it. A lone node has no peers to protect,
 * so it waits only for immediate failures.
 */
export const defaultTrialMs = { cluster: 10_000, alone: 1_000 };

const lookEveryMs = 100;
/**
 * If memory grows by more than this during one period of a new bundle's trial run, the trial is
 * extended.
 */
const growthBytesMax = 32 * 2 ** 20;
const extensionMs = 5_000;
const extensionsMax = 4;

/**
 * Watches a newly loaded bundle for crashes and memory growth.
 * @returns the problem, if any, phrased to follow the words "the code"
 */
export async function problemInTrial(
  { scheduler }: Runtime,
  world: CodeWorld,
  bundle: Bundle,
  trialMs: number,
): Promise<string | undefined> {
  for (let period = 0; period <= extensionsMax; period++) {
    const bytesBefore = world.residentBytes();
    for (let leftMs = period === 0 ? trialMs : extensionMs; leftMs > 0; leftMs -= lookEveryMs) {
      await pause(scheduler, lookEveryMs);
      const fault = world.probation.faultOf(bundle);
      if (fault !== undefined) return `would have ended the process: ${fault}`;
    }
    if (world.residentBytes() - bytesBefore <= growthBytesMax) return undefined;
  }
  return "keeps taking memory: restart that node. If the growth is expected, deploy with --trial 0s";
}
