/** Forwards the events of network connections to a node's components. */
import { LatticeError } from "../../model/error.ts";
import { processId } from "../../model/ids.ts";
import type { LinkEvents } from "../../runtime/links/link-events.ts";
import { RefusalLog } from "../../runtime/links/refusal-log.ts";
import { unansweredRedialMs } from "../../runtime/partitions/peer-status-table.ts";
import { stopAllAdvice } from "../../wire/agreement.ts";
import type { NodeParts } from "../node-parts.ts";
import { receive } from "./node-messages.ts";
import { hostOfPeer } from "../../transport/address.ts";

/** The refusal codes which mean that two nodes cannot form a cluster. */
const mismatches = new Set(["cluster_mismatch", "settings_mismatch", "protocol_mismatch"]);

export function linkEvents(parts: NodeParts): LinkEvents {
  return {
    linkUp: (peer) => {
      parts.wasLinked = true;
      parts.fence.linkUp(peer.id);
      parts.bootstrap.linkUp(peer.id);
      // A linked node never rebuilds its parts with a higher boot id, so it will not restore its
      // copies again.
      parts.foundation.disk?.releaseRestored();
      const isNew = parts.peers.linkUp(processId(peer.id, peer.boot));
      parts.cluster.linkUp(peer);
      if (isNew) parts.routes.started(peer.id);
      parts.links.send(peer.id, "data", parts.peers.selfDisk);
      parts.links.send(peer.id, "data", parts.primaries.all());
      const token = parts.foundation.access.ownToken;
      parts.links.send(peer.id, "data", { type: "credentials", token });
      parts.links.send(peer.id, "data", parts.ownFunctions());
      parts.links.send(peer.id, "data", parts.memory.message);
      if (parts.partitions.backpressure.isBehind) parts.tellIfBehind(peer.id);
      parts.hooks.tellNode({ type: "linked", node: peer.id });
      parts.partitions.linkUp(processId(peer.id, peer.boot));
      parts.calls.waiting.changedAll();
    },
    linkDown: (peer) => {
      const process = processId(peer.id, peer.boot);
      parts.peers.linkDown(process);
      parts.memory.lost(peer.id);
      parts.attempts.linkLost(peer.id);
      parts.callsByPeer.get(peer.id)?.close();
      parts.callsByPeer.delete(peer.id);
      parts.partitions.linkDown(process);
      parts.hooks.tellNode({ type: "unlinked", node: peer.id });
      // By then, an unanswered re-dial counts as a loss.
      parts.scheduler.after(unansweredRedialMs, () => {
        parts.partitions.peersChanged(process);
      });
    },
    evidence: (node, boot, evidence) => {
      if (!parts.peers.note(node, boot, evidence)) return;
      parts.cluster.linkLost(node, boot, evidence);
      parts.partitions.peersChanged(processId(node, boot));
    },
    message: (peer, message) => {
      if (parts.isStopped) return;
      parts.cluster.heardFrom(peer.id, parts.foundation.platform.clock.now());
      try {
        receive(parts, peer, message);
      } catch (error) {
        // The message counts as lost, which every protocol here tolerates; the link stays.
        parts.foundation.defects.note(error);
      }
    },
    drained: (node) => {
      parts.callsByPeer.get(node)?.drained();
      const process = parts.peers.presentOf(node);
      if (process !== undefined) parts.partitions.drained(process);
    },
    bootTooLow: (remembered) => {
      parts.foundation.bootTooLow(remembered);
    },
    takesCount: (partitionCount) => parts.foundation.takesCount(partitionCount),
    ...refusalEvents(parts),
    duplicateNode: (refused) => {
      parts.events.tell({ type: "node.duplicate", ...refused });
    },
  };
}

/** Returns the handlers for failed handshakes between nodes. */
function refusalEvents(
  parts: NodeParts,
): Pick<LinkEvents, "refused" | "notRefused" | "unproven" | "strangerRefused" | "pathFailed"> {
  const { logger, clock } = parts.foundation.platform;
  const refusals = new RefusalLog(clock, logger);
  return {
    refused: (address, code, reason) => {
      // Not every release gives this advice itself.
      const lacksAdvice = code === "protocol_mismatch" && !reason.endsWith(stopAllAdvice);
      const message = lacksAdvice ? `${reason} (${stopAllAdvice})` : reason;
      if (code === "duplicate_node") {
        parts.foundation.fatal(new LatticeError("failed_precondition", message));
      } else if (code === "leaving" || code === "same_node") {
        logger.debug("a handshake was refused", { address, code, message });
      } else if (code === "older_cluster") {
        parts.fence.metOlder(address);
      } else {
        refusals.warn("a handshake was refused", address, { address, code, message });
        // A takeover needs no link, because it goes through the bucket.
        const takesOver = code === "protocol_mismatch" && parts.hooks.keeper?.takesOver === true;
        if (!mismatches.has(code) || takesOver) return;
        const error = new LatticeError("incompatible", `${address} refused this node: ${message}`);
        if (code === "settings_mismatch") parts.bootstrap.differs(address, error);
        else parts.bootstrap.mismatch(address, error);
      }
    },
    notRefused: (address) => parts.bootstrap.differsNoMore(address),
    unproven: (address, message) => {
      refusals.warn("a node does not share the secret", address, { address, message });
      parts.bootstrap.mismatch(
        address,
        new LatticeError("unauthenticated", `${address}: ${message}`, { data: { peer: address } }),
      );
    },
    pathFailed: (peer) => {
      const problem = `small messages reach ${peer}, but a large one has not got through, so there is no link`;
      const advice =
        "if this repeats, check the MTU of both machines and of the network between them";
      refusals.warn(`${problem}: ${advice}`, peer, { peer });
    },
    strangerRefused: (remoteAddress, message) => {
      const host = hostOfPeer(remoteAddress);
      refusals.warn("refused a node that does not share the secret", host, { host, message });
    },
  };
}
