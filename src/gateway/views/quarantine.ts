/** Builds the view of quarantined calls, and of calls that keep missing their deadline. */
import type { CallName } from "../../features/quarantine/quarantine-table.ts";
import { entityName } from "../../model/ids.ts";
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import type { QuarantineView } from "../../views/views.ts";
import { survey } from "./survey.ts";

/**
 * Collects from all nodes the calls that are quarantined for blocking a node. The nodes' lists can
 * differ during a deploy, because a quarantine does not apply on nodes that run new code.
 */
export async function quarantineOf(
  node: LatticeNode,
  principal: Principal,
): Promise<QuarantineView> {
  const reports = [...(await survey(node, "quarantine")).values()];
  const visibility = new Visibility(principal, node.registry);
  const named = ({ functionName, key, operation }: CallName) => ({
    function: functionName,
    key: visibility.seesName(entityName(functionName, key)) ? key : undefined,
    operation,
  });
  const calls = new Map(reports.flatMap((report) => report.calls).map((call) => [call.id, call]));
  return {
    calls: [...calls.values()]
      .sort((a, b) => a.at - b.at)
      .map((call) => ({
        id: call.id,
        ...named(call),
        isWide: call.isWide,
        hasExited: call.hasExited,
        pausedUntil: call.pausedUntil,
        node: call.node,
        at: call.at,
        // A stack reveals file names, so only operators see it.
        stack: visibility.mayOperate ? call.stack : undefined,
      })),
    overruns: reports
      .flatMap((report) => report.overruns)
      .map((overrun) => {
        const { kind, sender, missCount, sinceMissMs, deadlineMs } = overrun;
        const seesSender = sender !== undefined && visibility.seesName(sender);
        return {
          ...named(overrun),
          kind,
          ...(seesSender && { sender }),
          missCount,
          sinceMissMs,
          deadlineMs,
        };
      }),
  };
}
