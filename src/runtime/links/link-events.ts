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

/** The callbacks that tell a node about its links to peers. */
export interface LinkEvents {
  /** Called when both the control and the data channel to a peer are open. */
  linkUp(peer: NodeIdentity): void;
  /**
   * Called when the link to a peer breaks. Evidence of whether the peer is alive follows once a
   * redial has a result.
   */
  linkDown(peer: NodeIdentity): void;
  evidence(node: NodeId, boot: BootId, evidence: LinkEvidence): void;
  message(peer: NodeIdentity, message: Message): void;
  /** Called when `node` has answered a handshake, but a large message has not got through. */
  pathFailed(node: NodeId): void;
  /** Called when the data channel to `node` has room for messages again. */
  drained(node: NodeId): void;
  /**
   * Called when a peer refuses this node because its boot id, which must increase with every
   * restart, is lower than one that the peer remembers.
   */
  bootTooLow(remembered: BootId): void;
  /** Called when a peer has another number of partitions. Returns whether this node starts anew with that. */
  takesCount(partitionCount: number): boolean;
  /** Called when a second process is refused for trying to join with the id of a running node. */
  duplicateNode(refused: DuplicateNode): void;
  /** Called when a dialled node does not share this node's cluster secret. */
  unproven(address: string, message: string): void;
  /** Called when a peer that claimed to be a node was refused for lacking the cluster's secret. */
  strangerRefused(remoteAddress: string, message: string): void;
  /** Called when a dialled node refuses the handshake. */
  refused(address: string, code: string, message: string): void;
  /** Called when a dial ends without a refusal: it was welcomed, or no node has answered. */
  notRefused(address: string): void;
}
