import type { BootId, NodeId } from "../../model/ids.ts";

/** One boot of a node, and where it can be dialled. */
export interface WantedPeer {
  readonly id: NodeId;
  readonly boot: BootId;
  readonly address: string;
}
