/** Dispatches each message from another node to the part that handles it. */
import { processId, type NodeId } from "../../model/ids.ts";
import type { Message, NodeIdentity } from "../../wire/messages.ts";
import { ConnectionCalls } from "../../runtime/clients/connection-calls.ts";
import type { NodeParts } from "../node-parts.ts";

export function receive(parts: NodeParts, peer: NodeIdentity, message: Message): void {
  switch (message.type) {
    case "membership":
      parts.cluster.receive(peer.id, message.message);
      return;
    case "replication":
      // A replication message proves that the cluster exists: its sender has partitions, in memory
      // or on disk.
      parts.bootstrap.found();
      if (message.to === parts.self) parts.partitions.receive(message.from, message.message);
      return;
    case "call":
      connectionCallsOf(parts, peer.id).serve(message);
      return;
    case "step":
      parts.hooks.transactor?.receive(peer.id, message.step);
      return;
    case "cancel":
      parts.callsByPeer.get(peer.id)?.cancel(message.id);
      return;
    case "inspect":
      connectionCallsOf(parts, peer.id).inspect(message);
      return;
    case "inspected":
      parts.attempts.inspected(message);
      return;
    case "reply":
    case "failure":
      parts.attempts.answered(message);
      return;
    case "primaries":
      if (message.entries.length > 0) parts.bootstrap.found();
      parts.primaries.receive(peer.id, message);
      return;
    case "disk":
      // Earlier acknowledgements must be judged by the earlier state of the disk.
      parts.partitions.backpressure.flush();
      parts.peers.diskTold(processId(peer.id, peer.boot), message);
      parts.partitions.peersChanged();
      return;
    case "generation":
      parts.fence.heard(peer.id, message);
      return;
    case "candidacy":
      parts.bootstrap.heard(peer.id, message);
      return;
    case "memory":
      parts.memory.heard(peer.id, message);
      return;
    case "behind":
      parts.partitions.backpressure.heard(peer.id, message.isBehind);
      return;
    case "lease-request":
      parts.partitions.leases.grant(processId(peer.id, peer.boot), message);
      return;
    case "lease":
      parts.partitions.leases.take(processId(peer.id, peer.boot), message);
      return;
    case "credentials":
      parts.foundation.access.trust(peer.id, message.token);
      return;
    case "functions":
      parts.registry.learnOthers(peer.id, message.functions);
      parts.catalogueChanged();
      return;
    case "echo":
      // The link has answered it.
      return;
    default:
      parts.foundation.platform.logger.warn("a node sent what only clients exchange", {
        peer: peer.id,
        type: message.type,
      });
  }
}

function connectionCallsOf(parts: NodeParts, node: NodeId): ConnectionCalls {
  let inFlight = parts.callsByPeer.get(node);
  if (inFlight === undefined) {
    inFlight = new ConnectionCalls({
      node,
      services: parts.connectionServices,
      send: (message) => parts.links.send(node, "data", message),
      hasRoom: () => parts.links.roomFor(node) !== "full",
    });
    parts.callsByPeer.set(node, inFlight);
  }
  return inFlight;
}
