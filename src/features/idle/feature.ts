/** Counts users' calls on a node that sleeps when it is unused. `node/idle-shutdown.ts` reads the count. */
import type { FeatureOptions, Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";

declare module "../../runtime/feature.ts" {
  interface FeatureOptions {
    /** The counter to increment for each call. A node that never sleeps has none. */
    readonly idle?: { callCount: number } | undefined;
  }
}

export const idleFeature = (_: Runtime, { idle }: FeatureOptions): Hooks => {
  if (idle === undefined) return {};
  return { onTimed: () => void (idle.callCount += 1) };
};
