/** The question that a node asks a primary before it reads locally, and the answer. It needs protocol 13. */
import type { NodeId, PartitionId, ProcessId } from "../../../model/ids.ts";
import type { RequestName } from "../../../runtime/operations.ts";
import type { Row } from "../query/row.ts";

export const questionOperation: RequestName<Question, Answer> = "(marks)";

export interface Question {
  readonly asker: NodeId;
  /** The `process` and `changeCount` of the last answer that has arrived. */
  readonly process: ProcessId;
  readonly changeCount: number;
  /** The functions that are about to be read. */
  readonly functions: readonly { readonly name: string; readonly wish?: RowsWish }[];
}

export interface Answer {
  readonly process: ProcessId;
  readonly changeCount: number;
  /** The marks that have changed since the question's `changeCount`. */
  readonly marks: readonly SentMark[];
  /** The time by which the primary judges expiry. */
  readonly time: number;
  /** One for each function of the question; `null` if the primary lacks it. */
  readonly functions: readonly (FunctionAnswer | null)[];
}

/** A partition's mark in a term of the answering process, or the partition alone if it has none. */
export type SentMark =
  | readonly [PartitionId]
  | readonly [PartitionId, term: number, position: number, committed: number, durable: number];

export interface FunctionAnswer {
  /** Identifies the function's code on the primary. */
  readonly code: string;
  /** The keys whose queries wait for a transaction that prepares (rule T3). */
  readonly sealed: readonly string[];
  /** The answer to the wish, unless the primary's index is not ready to be mirrored. */
  readonly rows?: Rows;
}

/** How far a mirror has got. */
export interface FeedPlace {
  /** Identifies the feed that it follows. */
  readonly feed: string;
  /** How many of the feed's changes it has. */
  readonly changeCount: number;
  /** The last key that it has been filled with; `null` once it has all. */
  readonly after: string | null;
}

export interface RowsWish {
  readonly place: FeedPlace;
  /** How many rows the mirror takes at most. */
  readonly most: number;
}

export interface Rows {
  /** Where the mirror is after these rows. */
  readonly place: FeedPlace;
  /** Whether the mirror must be emptied first. */
  readonly isNew: boolean;
  readonly rows: readonly SentRow[];
  /** How many changes the mirror lacks after these rows. */
  readonly owedCount: number;
  /** The estimated memory of all rows of the primary's table. */
  readonly bytes: number;
  /** The digest of the partitions that the table covers. */
  readonly digest: string;
  /** Whether a transaction that has not ended may change a row (rule T9). */
  readonly isUndecided: boolean;
}

/** A key's row, or the key alone if it has none. */
export type SentRow =
  | readonly [key: string]
  | readonly [key: string, PartitionId, Row["values"], unindexed: readonly string[]];
