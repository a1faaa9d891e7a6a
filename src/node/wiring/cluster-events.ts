/** Forwards cluster membership events to a node's components. */
import { isFinal } from "../../membership/member.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Placement } from "../../ring/placement.ts";
import type { ClusterEvents } from "../../runtime/cluster/cluster-driver.ts";
import { memberEvents } from "../../runtime/diagnostics/member-events.ts";
import { movedCount } from "../../runtime/diagnostics/moved-count.ts";
import type { NodeParts } from "../node-parts.ts";

export function clusterEvents(parts: NodeParts): ClusterEvents {
  return {
    memberChanged: (member, previous) => {
      parts.peers.memberChanged(member);
      parts.silentLinks.wake();
      parts.noteMembers();
      parts.partitions.peersChanged();
      if (parts.routes.memberChanged(member, previous)) parts.clients.tableChanged();
      for (const event of memberEvents(member, previous)) parts.events.tell(event);
    },
    linkDoubtful: (node) => {
      parts.silentLinks.doubt(node);
    },
    refuted: (accuser) => {
      parts.events.tell({ type: "node.accused", accuser });
    },
    placementChanged: (placement) => {
      const before = parts.routes.placement;
      parts.routes.setPlacement(placement);
      placementChanged(parts, placement, before);
      parts.partitions.placementChanged(placement);
      parts.clients.tableChanged();
    },
    clockSet: (aheadMs) => {
      parts.clockMonitor.clockSet(aheadMs);
      parts.scheduler.clockSet();
      parts.hooks.tellNode({ type: "clock-set" });
    },
    secondPassed: () => {
      parts.clockMonitor.look();
      parts.memory.look();
      parts.stalledLinks.look();
      parts.detours.look();
      parts.clients.tellTime();
      parts.foundation.disk?.look();
      parts.partitions.backpressure.look();
      parts.partitions.checkpoints.look();
      forgetPeers(parts);
      forgetFunctions(parts);
      parts.hooks.tellNode({ type: "second-passed" });
    },
    forgotten: (by) => {
      const { id } = parts.foundation.identity;
      const why = `${id} was declared gone on ${by}: it stops, and its copies are dropped; start it again`;
      parts.foundation.fatal(new LatticeError("failed_precondition", why));
    },
    outdated: () => {
      const { id } = parts.foundation.identity;
      const why = `a later start of ${id} is running: this one stops`;
      parts.foundation.fatal(new LatticeError("failed_precondition", why));
    },
  };
}

/**
 * Drops the peers that are no longer in the member list, unless a partition replica on this node
 * still refers to them.
 */
function forgetPeers({ cluster: { members }, peers, partitions }: NodeParts): void {
  // The members include this node, and the peers do not.
  if (peers.count < members.size) return;
  const named = partitions.namedNodes();
  peers.keep((node) => members.has(node) || named.has(node));
}

/**
 * Forgets which functions were defined by nodes that have left permanently. A crashed node's
 * functions stay known, because calls sent before the crash may be waiting for that node to return.
 */
function forgetFunctions(parts: NodeParts): void {
  const { members } = parts.cluster;
  const isGone = (node: NodeId): boolean => {
    const member = members.get(node);
    return member === undefined || isFinal(member.status);
  };
  if (parts.registry.forgetOthers(isGone)) parts.catalogueChanged();
}

function placementChanged(parts: NodeParts, placement: Placement, before?: Placement): void {
  if (!parts.events.isHeard || before?.tableId === placement.tableId) return;
  parts.events.tell({
    type: "placement.changed",
    tableId: placement.tableId,
    memberCount: placement.members.length,
    movedCount: movedCount(placement, before),
  });
}
