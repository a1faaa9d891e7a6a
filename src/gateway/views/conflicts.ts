/** Warns of recent degraded service, and of the writes that its merges have overridden. */
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { Visibility } from "../../node/reports/visibility.ts";
import type { Remark } from "../../views/views.ts";
import { counted } from "../../views/wording.ts";
import { survey } from "./survey.ts";

export async function conflictsOf(node: LatticeNode, principal: Principal): Promise<Remark[]> {
  const visibility = new Visibility(principal, node.registry);
  const reports = [...(await survey(node, "conflicts"))];
  const degraded = reports
    .filter(([, { wasDegraded }]) => wasDegraded)
    .map(([id]) => ({
      what: `${id} has served without a majority in the last day, and its changes are merged`,
      advice: "look for a network split or paused machines; its log names any keys to check",
    }));
  const overridden = reports
    .filter(([, { count }]) => count > 0)
    .map(([id, { count, places }]) => {
      const examples = places.map(({ entity, field }) => {
        const key = visibility.describe(entity);
        return field === "*" ? `${key} (deleted)` : `${field} of ${key}`;
      });
      return {
        what: `merging the sides of a split overrode ${counted(count, "acknowledged write")}, such as in ${[...new Set(examples)].join(", ")}`,
        advice: `check these keys, which the log of ${id} lists; remove whenSplit: "serve" where no update may be lost`,
      };
    });
  return [...degraded, ...overridden];
}
