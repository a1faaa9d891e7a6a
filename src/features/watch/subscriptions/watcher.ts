/**
 * The state of one watch on one connection: where to send its updates, and the last version sent.
 */
import type { SyncedMessage } from "../../../wire/messages.ts";

/** The number by which a node identifies one of its open connections. */
export type LinkId = number;

export interface Watcher {
  readonly link: LinkId;
  /** The watch's id. The client chooses it, and it is unique on its connection. */
  readonly id: number;
  /** The id of the watching principal, or "". */
  readonly principal: string;
  /** The version of the value that the watcher has, or "" for none. */
  version: string;
  /** Whether the watcher waits for its first value or for a sync, to which no rate limit applies. */
  isUrgent: boolean;
  /**
   * Computations of the watched value are numbered, and this is the first whose result may be sent
   * to this watcher. An earlier result could lack a change that the watcher already knows of, such
   * as its own write.
   */
  fromRun: number;
  /** Whether nothing may be sent yet, because the node has to confirm that it is the primary. */
  isHeld?: boolean;
  /** The answer to a `sync`, which is sent once the watcher has the result of `fromRun`. */
  synced?: SyncedMessage | undefined;
}
