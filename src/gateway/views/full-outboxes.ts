/** Reports the outboxes that stay full, and the targets that fill them. */
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import type { Remark } from "../../views/views.ts";
import { survey } from "./survey.ts";

export async function fullOutboxesOf(node: LatticeNode, principal: Principal): Promise<Remark[]> {
  const visibility = new Visibility(principal, node.registry);
  const reports = await survey(node, "fullOutboxes");
  return [...reports.values()].flat().map(({ sender, target }) => {
    const what = `the outbox of ${visibility.describe(sender)} stays full or nearly full; calls to ${visibility.describe(target)} take the most room`;
    if (!visibility.seesName(sender) || !visibility.seesName(target)) return { what };
    const advice = "repair the target or make it faster; or, to drop those calls for good, run";
    return { what, advice, command: ["discard", sender, "--to", target] };
  });
}
