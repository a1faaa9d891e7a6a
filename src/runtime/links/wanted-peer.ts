import type { BootId, NodeId } from "../../model/ids.ts";

/** A peer process to link to: its node id, boot id and address. */
export interface WantedPeer {
  readonly id: NodeId;
  readonly boot: BootId;
  readonly address: string;
}
