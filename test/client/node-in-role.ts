/** Picks a node by what it is to the key `score/a`. */
import type { TestCluster } from "../../src/entry/testing.ts";

export const roles = ["the primary", "a follower", "no owner"] as const;

type Placement = Pick<TestCluster<{ score: never }>, "primaryOf" | "ownersOf"> & {
  readonly nodes: readonly { readonly id: string }[];
};

/** Returns the node with this role, and all the others. */
export function nodeInRole(cluster: Placement, role: (typeof roles)[number]) {
  const ids = cluster.nodes.map(({ id }) => id);
  const primary = cluster.primaryOf("score", "a");
  const owners = cluster.ownersOf("score", "a");
  const alone = {
    "the primary": primary,
    "a follower": owners.find((id) => id !== primary)!,
    "no owner": ids.find((id) => !owners.includes(id))!,
  }[role];
  return { alone, others: ids.filter((id) => id !== alone) };
}
