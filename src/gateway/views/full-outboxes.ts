/** Reports the outboxes that stay full, and the targets that fill them. */
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import type { Remark } from "../../views/views.ts";
import { survey } from "./survey.ts";

export async function fullOutboxesOf(node: LatticeNode, principal: Principal): Promise<Remark[]> {
  const visibility = new Visibility(principal, node.registry);
  const reports = await survey(node, "fullOutboxes");
  const full = [...reports.values()].flat();
  const targets = new Map(full.map(({ sender, target }) => [sender, target]));
  return full.map(({ sender, target }) => {
    const what = `the outbox of ${visibility.describe(sender)} stays full or nearly full; calls to ${visibility.describe(target)} take the most room`;
    if (!visibility.seesName(sender) || !visibility.seesName(target)) return { what };
    const cure = isInCycle(sender, targets)
      ? "these calls form a cycle, whose handlers need room in a full outbox: deploy code that sends less from them, for example by keeping the remaining work in a table"
      : "repair the target or make it faster";
    const advice = `${cure}; or, to drop those calls for good, run`;
    return { what, advice, command: ["discard", sender, "--to", target] };
  });
}

/** Whether following the targets of full outboxes leads back to `sender`. */
function isInCycle(sender: string, targets: ReadonlyMap<string, string>): boolean {
  const reached = new Set<string>();
  for (let at = targets.get(sender); at !== undefined && !reached.has(at); at = targets.get(at))
    reached.add(at);
  return reached.has(sender);
}
