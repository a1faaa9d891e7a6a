/** Prepares a principal for the node that is to filter a report by its grants. */
import { splitEntityName, type NodeId } from "../../model/ids.ts";
import { isExact, plainPrincipal, type Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";

/**
 * Returns the principal in a form that the node `to` understands. A node of 0.3.0 knows only
 * prefixes. In a report on one key, that key can stand as its own prefix. In other reports, the node
 * counts the exact keys among the hidden ones.
 * @param target of the report: `function/key`, a function, or "" for all
 */
export function principalFor(
  node: LatticeNode,
  to: NodeId,
  principal: Principal,
  target: string,
): Principal {
  const plain = plainPrincipal(principal);
  if (to === node.identity.id || node.parts.format.speaks(to, 11)) return plain;
  const wanted = target.includes("/") ? splitEntityName(target).key : undefined;
  const grants = plain.grants?.map(({ keys, ...grant }) => ({
    ...grant,
    keys: isExact(keys) ? [keys.exact].flat().filter((key) => key === wanted) : keys,
  }));
  return { id: plain.id, grants };
}
