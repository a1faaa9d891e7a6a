/** The keys, states and confirmations that commitment and its node speak of. */
import type { EntityName, PartitionId, WriterId } from "../model/ids.ts";
import type { Confirmation as OfLog } from "../replication/effect.ts";
import type { StateCommit } from "../state/commit.ts";
import type { Entity } from "../state/entity.ts";
import type { NoteChanges } from "../wire/replication-messages.ts";

export interface Key {
  readonly name: EntityName;
  readonly functionName: string;
  readonly partition: PartitionId;
}

/** The newest state of a key in its primary's log. */
export interface Opened {
  readonly entity: Entity;
  readonly writer: WriterId;
  readonly usedUp: number;
  /** Identifies the primary's term. */
  readonly leadership: object;
}

export type Confirmation =
  | OfLog
  /** The change has waited in a line, and will never take effect. */
  | { readonly type: "undone" };

export interface Waiter {
  /** Whether no caller waits for the outcome, so that it may wait long for slow disks. */
  readonly isUnattended?: boolean;
  confirmed(confirmation: Confirmation): void;
}

/** What a decider says of an attempt. */
export type Verdict = "committed" | "aborted" | "open";

/** What one position of a log holds: commits, a change to the partition's notes, or both. */
export interface Entry {
  readonly commits: readonly StateCommit[];
  readonly notes: NoteChanges | undefined;
}
