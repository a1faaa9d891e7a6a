/** Builds the view of the cluster's slowest recent calls. */
import { merged, type SlowCall } from "../../features/slow-calls/ranking.ts";
import { entityName } from "../../model/ids.ts";
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import type { SlowCallView, SlowView } from "../../views/slow-views.ts";
import { notReported, survey } from "./survey.ts";

/**
 * Collects the slowest calls from all nodes.
 * @param functionName "" for all functions
 * @throws LatticeError `not_found` for an unknown function
 */
export async function slowCallsOf(
  node: LatticeNode,
  principal: Principal,
  functionName: string,
): Promise<SlowView> {
  if (functionName !== "") node.registry.find(functionName);
  const reports = await survey(node, "slowCalls", [functionName]);
  const all = merged(
    [...reports].map(([id, { running, queued, copies }]) => {
      const here = (call: SlowCall) => ({ node: id, ...call });
      return { running: running.map(here), queued: queued.map(here), copies: copies.map(here) };
    }),
  );
  const visibility = new Visibility(principal, node.registry);
  const shown = (call: SlowCall & SlowCallView): SlowCallView =>
    visibility.seesName(entityName(call.function, call.key)) ? call : { ...call, key: undefined };
  return {
    running: all.running.map(shown),
    queued: all.queued.map(shown),
    copies: all.copies.map(shown),
    notReported: notReported(node, reports),
  };
}
