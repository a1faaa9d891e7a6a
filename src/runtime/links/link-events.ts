import type { LinkEvidence } from "../../membership/detection/hard-evidence.ts";
import type { BootId, NodeId } from "../../model/ids.ts";
import type { Message, NodeIdentity } from "../../wire/messages.ts";

/** A second process that runs under a node id. */
export interface DuplicateNode {
  readonly node: NodeId;
  /** The address that it gives for itself. */
  readonly address: string;
  /** What it was told. */
  readonly message: string;
}

/** Events for the node that owns the links. */
export interface LinkEvents {
  /** Control and data channel are open. */
  linkUp(peer: NodeIdentity): void;
  /** The link broke; evidence about the peer follows once a re-dial has been answered. */
  linkDown(peer: NodeIdentity): void;
  evidence(node: NodeId, boot: BootId, evidence: LinkEvidence): void;
  message(peer: NodeIdentity, message: Message): void;
  /** The data channel to this node can take more again. */
  drained(node: NodeId): void;
  /** A newer life of this node id is remembered by others. */
  bootTooLow(remembered: BootId): void;
  /** A second process tried to join with the id of a running node, and was refused. */
  duplicateNode(refused: DuplicateNode): void;
  /** A dialled node does not share this one's secret. */
  unproven(address: string, message: string): void;
  /** Somebody came as a node without sharing this one's secret, and was refused. */
  strangerRefused(remoteAddress: string, message: string): void;
  /** A dialled node refused the handshake. */
  refused(address: string, code: string, message: string): void;
}
