/**
 * Quarantines (refuses to run) calls that have blocked a node's event loop. `watchdog-hooks.ts`
 * detects them.
 */
import { ofNodes } from "../../runtime/clients/access.ts";
import type { FeatureOptions, Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { reserved } from "../../runtime/operations.ts";
import { MissedDeadlines } from "./missed-deadlines.ts";
import { Quarantine } from "./quarantine.ts";
import { quarantineOperation } from "./warning.ts";
import { watchdogHooks, type WatchdogOptions } from "./watchdog-hooks.ts";

declare module "../../runtime/hooks.ts" {
  interface FeatureReports {
    quarantine(): {
      readonly calls: Quarantine["calls"];
      readonly overruns: MissedDeadlines["all"];
    };
  }
}

declare module "../../runtime/feature.ts" {
  interface FeatureOptions {
    /**
     * Options for the watchdog, which detects calls that block the event loop. Without one, the
     * node quarantines only the calls that other nodes report.
     */
    readonly watchdog?: WatchdogOptions | undefined;
  }
}

export const quarantineFeature = (runtime: Runtime, { watchdog }: FeatureOptions) => {
  const quarantine = new Quarantine(runtime);
  const overruns = new MissedDeadlines(runtime.platform.clock);
  runtime.registry.userCode.refusal = (site, deadlineAt) =>
    quarantine.siteRefusal(site, deadlineAt);
  if (watchdog?.world.file) quarantine.keepIn(watchdog.world.file);
  const watching = watchdog && watchdogHooks(runtime, quarantine, watchdog);
  return {
    quarantine,
    ...(watching && { aroundHandler: watching.aroundHandler }),
    operations: {
      [quarantineOperation]: {
        runsOn: "node",
        respond: ({ input }) => {
          quarantine.heard(input);
          return true;
        },
        // The watchdog of a blocked node connects as a client.
        authorize: (_, principal) => {
          if (principal !== ofNodes) throw reserved(`the operation ${quarantineOperation}`);
        },
      },
    },
    admit: (turn) => {
      const error = quarantine.refusal(turn);
      return error && { type: "refused", error };
    },
    onSettled: (turn, outcome) => {
      overruns.ended(turn, outcome);
      watching?.onSettled(turn, outcome);
    },
    onPartition: (partition, leads) => {
      if (leads) quarantine.tookOver(partition);
    },
    onNode: (event) => {
      if (event.type === "linked") quarantine.linkedTo(event.node);
      else if (event.type === "started") quarantine.pardon();
      else if (event.type === "reloaded") quarantine.reloaded(event.change?.at);
      watching?.onNode(event);
    },
    status: () => ({
      quarantinedCalls: quarantine.calls.length,
      overrunningCalls: overruns.all.length,
    }),
    reports: { quarantine: () => ({ calls: quarantine.calls, overruns: overruns.all }) },
    metrics: () => [
      {
        name: "quarantined_calls",
        help: "calls that are held back because they blocked a node",
        value: quarantine.calls.length,
      },
      {
        name: "overrunning_calls",
        help: "sends and timers that keep missing their deadline",
        value: overruns.all.length,
      },
    ],
  } satisfies Hooks & { quarantine: Quarantine };
};
