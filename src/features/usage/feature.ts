/** Usage that can be billed. It is counted only on nodes with `reportingUsage`. */
import type { Feature } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { UsageWindows, type UsageSettings } from "./usage-windows.ts";

interface UsageHooks extends Hooks {
  windows: UsageWindows | undefined;
}

export const usageFeature: Feature<UsageHooks> = () => ({ windows: undefined });

/** It comes after `usageFeature`. */
export function reportingUsage(settings: UsageSettings): Feature {
  return (runtime) => {
    const windows = new UsageWindows(runtime, settings);
    runtime.use(usageFeature).windows = windows;
    return {
      onSettled: (turn, outcome) => windows.ended(turn, outcome),
      onSpent: (turn, ms) => windows.spent(turn, ms),
      onCharge: (charge) => windows.charge(charge),
      onNode: ({ type }) => {
        if (type === "started") windows.start();
        else if (type === "leaving") windows.close(true);
      },
      finish: () => {
        windows.close(true);
        return windows.delivery.finish();
      },
    };
  };
}
