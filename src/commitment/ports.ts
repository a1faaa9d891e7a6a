/** What the commitment of transactions needs from the node around it. */
import type { OwnAcks } from "../model/acks.ts";
import type { EntityName, NodeId, PartitionId } from "../model/ids.ts";
import type { LockReport, PrepareStep, Step } from "../wire/step-messages.ts";
import type { Line, Place } from "./line.ts";
import type { Entry, Key, Opened, Verdict, Waiter } from "./types.ts";

/** The partitions that this node leads. */
export interface Logs {
  keyOf(name: EntityName): Key;
  /** Identifies the term in which this node leads a partition, if it does. */
  leadershipOf(partition: PartitionId): object | undefined;
  /** Returns `undefined` if the key takes no commit now. */
  open(key: Key): Opened | undefined;
  nextNoteId(partition: PartitionId): number;
  /** Appends to the log of the key's partition. */
  append(key: Key, entry: Entry, acks: OwnAcks, waiter: Waiter | undefined): void;
  /** Has a majority confirm the term of the key's partition, and its log so far. */
  confirm(key: Key, acks: OwnAcks, waiter: Waiter): void;
  /** Waits until the log of the key's partition so far is safe. That takes no position unless disks must be asked. */
  confirmLog(key: Key, waiter: Waiter): void;
  /** Has a later position drop a note. */
  dropNote(partition: PartitionId, id: number): void;
  /** Removes decisions from a key's ledger. `done` is called in any case. */
  clearLedger(key: Key, attempts: readonly string[], done: () => void): void;
}

/** The other nodes. Each question is answered at most once, and with `undefined` or `false` if it fails. */
export interface Peers {
  readonly self: NodeId;
  /** Sends a step to another node, behind the earlier ones. If it is lost, `Commitment.lost` may follow. */
  send(node: NodeId, step: Step): void;
  /** Asks the primary of a decider about an attempt. */
  ask(decider: EntityName, attempt: string, done: (verdict: Verdict | undefined) => void): void;
  /** Has the primary of a key apply an attempt's intent. The answer is whether the key is safely rid of it. */
  tell(key: EntityName, attempt: string, done: (isApplied: boolean) => void): void;
  /** Asks a coordinator whether it still runs an attempt. */
  poll(coordinator: NodeId, attempt: string, done: (isRunning: boolean) => void): void;
}

/** The locks and turns of this node, which wait for places and may build on them. */
export interface Keys {
  /** Takes the part of a branch in a round. It answers with the step `prepared` or `unprepared`. */
  prepare(coordinator: NodeId, step: PrepareStep): void;
  /** Releases the locks of an attempt's branch. */
  drop(attempt: string): void;
  /** Takes what a branch reports to its coordinator. */
  report(from: NodeId, attempt: string, report: LockReport): void;
  /** Returns the line of a key, and creates it if there is none. It must be forgotten once its last place has left. */
  lineOf(key: Key): Line;
  /** Is called when a place has joined its line. */
  placed(place: Place): void;
  /** Is called when an intent has been stored, and so no longer holds up a move of its partition. */
  stored(place: Place): void;
  /** Is called just before the commits of a place are appended. */
  appending(place: Place): void;
  /** Is called when the commits of a place are confirmed. Without `hasAfterCommit`, that may be left out. */
  committed(place: Place): void;
  /** Whether callbacks wait for the commits of a place. */
  hasAfterCommit(place: Place): boolean;
  /** Is called when a place has left its line. */
  left(place: Place, how: "appended" | "undone" | "lost"): void;
  /** Ends whatever runs on the waiting changes of a key, because they will not be appended as they are. */
  spoil(key: Key): void;
}

export interface Host extends Logs, Peers, Keys {
  /** Whether notes may be used. A bucket learns of intents and decisions only through the ledgers of keys. */
  readonly hasNotes: boolean;
  now(): number;
  /** Calls `Commitment.run` when no turn is running and no backup has paused them, possibly at once. */
  runSoon(): void;
  /** Calls `Shares.sweep` between turns, ten times a second, until no share is left. */
  sweepSoon(): void;
  /** Calls `Commitment.tidy` within a second. */
  tidyLater(): void;
}
