/** The warning that a handler may go wrong while the network is split. */

/** A handler that relies on what it has read, in a function that has not chosen `whenSplit`. */
export interface SplitRisk {
  readonly function: string;
  readonly handler: string;
  /** Says what a split could do, and how to prevent it. */
  readonly message: string;
}
