/** Helpers that tell which cluster members this node considers alive. */
import type { Member } from "../../membership/member.ts";
import type { NodeId } from "../../model/ids.ts";

type Members = ReadonlyMap<NodeId, Member>;

/** The members that are considered alive, including this node. */
export function aliveNodes(members: Members): readonly NodeId[] {
  return [...members.values()].filter(({ status }) => status === "alive").map(({ id }) => id);
}

/** Whether another member is alive and not leaving. */
export function hasStayingPeer(members: Members, self: NodeId): boolean {
  return [...members.values()].some(
    ({ id, status, leaving }) => id !== self && status === "alive" && !leaving,
  );
}

/** Whether the whole cluster is stopping, as far as this node can reach it. */
export function areAllLeaving(members: Members): boolean {
  return [...members.values()].every(({ status, leaving }) => leaving || status !== "alive");
}
