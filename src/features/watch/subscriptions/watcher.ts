/**
 * The state of one watch on one connection: where to send its updates, and the last version sent.
 */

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
  /** Whether the watcher is still waiting for its first value. */
  isNew: boolean;
  /**
   * Computations of the watched value are numbered, and this is the first whose result may be sent
   * to this watcher. An earlier result could lack a change that the watcher already knows of, such
   * as its own write.
   */
  readonly fromRun: number;
}
