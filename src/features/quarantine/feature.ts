/** Holds back calls that have blocked a node. `watchdog-feature.ts` finds them. */
import { ofNodes } from "../../runtime/clients/access.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Hooks } from "../../runtime/hooks.ts";
import { reserved } from "../../runtime/operations.ts";
import { Overruns } from "./overruns.ts";
import { Quarantine } from "./quarantine.ts";
import { quarantineOperation } from "./warning.ts";

export const quarantineFeature = (runtime: Runtime) => {
  const quarantine = new Quarantine(runtime);
  const overruns = new Overruns(runtime.platform.clock);
  runtime.registry.userCode.refusal = (site, deadlineAt) =>
    quarantine.siteRefusal(site, deadlineAt);
  return {
    quarantine,
    overruns,
    operations: {
      [quarantineOperation]: {
        runsOn: "node",
        respond: ({ input }) => {
          quarantine.heard(input);
          return true;
        },
        // The watchdog of a blocked node comes as a client.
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
    },
    onPartition: (partition, leads) => {
      if (leads) quarantine.tookOver(partition);
    },
    onNode: (event) => {
      if (event.type === "linked") quarantine.linkedTo(event.node);
      else if (event.type === "started") quarantine.pardon();
      else if (event.type === "reloaded") quarantine.reloaded(event.releasedAt);
    },
  } satisfies Hooks & { quarantine: Quarantine; overruns: Overruns };
};
