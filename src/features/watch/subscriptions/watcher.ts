/** One watch on one link: where its messages go, and the version sent last. */

/** Chosen by the node; one per open connection. */
export type LinkId = number;

export interface Watcher {
  readonly link: LinkId;
  /** Chosen by the watching side, unique on its link. */
  readonly id: number;
  /** Who watches, or "". */
  readonly principal: string;
  /** "" until the first message. */
  version: string;
  /** It waits for its first value. */
  isNew: boolean;
  /**
   * Nothing computed before is shown to it (`Selection.shownRun`), because it may have seen a later
   * change: its own, for instance.
   */
  readonly fromRun: number;
}
