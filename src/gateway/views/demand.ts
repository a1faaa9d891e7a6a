/** Collects the load of all nodes, for scaling decisions. */
import type { LatticeNode } from "../../node/lattice-node.ts";
import type { Demand } from "../../views/nodes-wanted.ts";
import { membersOf, survey } from "./survey.ts";

export async function demandOf(node: LatticeNode): Promise<Demand> {
  const reports = await survey(node, "demand");
  const members = membersOf(node);
  return {
    nodes: [...reports.values()].map(({ demand }) => demand),
    memberCount: members.filter(({ leaving }) => !leaving).length,
    isSettled: members.every(({ id, leaving }) => !leaving && reports.get(id)?.isWhole === true),
  };
}
