/** Usage that can be billed. It is counted only on nodes with the `usage` option. */
import { readableText } from "../../platform/readable-fields.ts";
import type { FeatureOptions, Runtime } from "../../runtime/feature.ts";
import type { FeatureMetric, Hooks } from "../../runtime/hooks.ts";
import { billSleep } from "./bill-sleep.ts";
import type { Counters } from "./tally.ts";
import { UsageWindows, type UsageSettings } from "./usage-windows.ts";

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    /** The totals since the node started, or `null` if it does not count usage. */
    usage(): readonly Counters[] | null;
  }
}

declare module "../../runtime/feature.ts" {
  interface FeatureOptions {
    /** How usage is reported. With `dataDir`, storage is also billed while a single node is down. */
    readonly usage?: (UsageSettings & { readonly dataDir?: string | undefined }) | undefined;
  }
}

export const usageFeature = (runtime: Runtime, { usage }: FeatureOptions) => {
  if (usage === undefined)
    return {
      reports: { usage: () => null },
      metrics: () => metricsOf({ waitingCount: 0, lostCount: 0 }),
    };
  const windows = new UsageWindows(runtime, usage);
  const { delivery } = windows;
  const sleepHook =
    usage.dataDir === undefined ? undefined : billSleep(runtime, windows, usage.dataDir);
  return {
    onSettled: (turn, outcome) => windows.ended(turn, outcome),
    onSpent: (turn, ms) => windows.spent(turn, ms),
    onCharge: (charge) => windows.charge(charge),
    onNode: (event) => {
      if (event.type === "started") windows.start();
      else if (event.type === "leaving") windows.close(true);
      // This comes last, because closing the window measures the stored bytes.
      sleepHook?.(event);
    },
    finish: () => {
      windows.close(true);
      return delivery.finish();
    },
    reasonToStay: () => (delivery.waitingCount > 0 ? "usage waits to be delivered" : undefined),
    status: () => {
      const { waitingCount: waiting, lostCount: lost, problem } = delivery;
      return {
        usage: { waiting, lost, ...(problem !== "" && { problem: readableText(problem) }) },
      };
    },
    reports: { usage: () => windows.totals },
    metrics: () => metricsOf(delivery),
  } satisfies Hooks;
};

function metricsOf({
  waitingCount,
  lostCount,
}: Record<"waitingCount" | "lostCount", number>): readonly FeatureMetric[] {
  return [
    {
      name: "usage_waiting",
      help: "usage events that wait for their receiver",
      value: waitingCount,
    },
    { name: "usage_lost_total", help: "usage events that were given up", value: lostCount },
  ];
}
