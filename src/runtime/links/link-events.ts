import type { LinkEvidence } from "../../membership/detection/hard-evidence.ts";
import type { BootId, NodeId } from "../../model/ids.ts";
import type { Message, NodeIdentity } from "../../wire/messages.ts";

/** A process that was refused because a running node already has its id. */
export interface DuplicateNode {
  readonly node: NodeId;
  /** The address that the duplicate process advertises. */
  readonly address: string;
  /** The text of the refusal that the process received. */
  readonly message: string;
}

/** Events for the node that owns the links. */
export interface LinkEvents {
  /** Called when both the control and the data channel to a peer are open. */
  linkUp(peer: NodeIdentity): void;
  /** The link broke; evidence about the peer follows once a re-dial has been answered. */
  linkDown(peer: NodeIdentity): void;
  evidence(node: NodeId, boot: BootId, evidence: LinkEvidence): void;
  message(peer: NodeIdentity, message: Message): void;
  /** The data channel to this node can take more again. */
  drained(node: NodeId): void;
  /** Called when a peer refuses this node because it remembers a higher boot id for it. */
  bootTooLow(remembered: BootId): void;
  /** A second process tried to join with the id of a running node, and was refused. */
  duplicateNode(refused: DuplicateNode): void;
  /** A dialled node does not share this one's secret. */
  unproven(address: string, message: string): void;
  /** Called when a peer that claimed to be a node was refused for lacking the cluster's secret. */
  strangerRefused(remoteAddress: string, message: string): void;
  /** A dialled node refused the handshake. */
  refused(address: string, code: string, message: string): void;
}
