/**
 * The operations that make up a commit, as plain data. Each lists the commits it had seen, so that
 * it can be applied to any later, earlier or diverged state (`README.md`, "Laws").
 *
 * A path starts with the field's key (`crdt/field-tag.ts`), followed by map keys. Earlier commits
 * by the operation's own writer are implicitly seen (`crdt/seen.ts`).
 */
import type { WriterId } from "../model/ids.ts";
import type { Value } from "../model/value.ts";
import type { EndedCall } from "./envelope/call-record.ts";
import type { OutboxEntry } from "./envelope/outbox.ts";
import type { FailedSend, Losses, SendFailure } from "./envelope/parked-sends.ts";
import type { TextEdit } from "./documents/text-edit.ts";
import type { Seen } from "./crdt/seen.ts";
import type { SendId, SendRequest, TimedSend } from "./envelope/send.ts";

export type Path = readonly string[];

/** Extends a path by one key. Spreading would reserve room for 17 more. */
export function pathBelow(path: Path, key: string): Path {
  return path.length === 1 ? [path[0]!, key] : [...path, key];
}

export type Operation =
  | AddOperation
  | WriteOperation
  | RemoveOperation
  | TextOperation
  | EditsOperation
  | MigrationOperation
  | RecordOperation
  | EndOperation
  | SendOperation
  | ConfirmOperation
  | FailOperation
  | DiscardOperation
  | ParkOperation
  | LossesOperation
  | OutboxOperation
  | RetireOperation;

/** An operation that adds to its writer's running total in a counter. */
export interface AddOperation {
  readonly type: "add";
  readonly path: Path;
  /**
   * Identifies the writer's running total to add to, by the sequence number of the commit that
   * started it. If that is this commit's number, a new total starts.
   */
  readonly first: number;
  readonly by: number;
}

/** An operation that writes a value to a cell, replacing the entries that its writer had seen. */
export interface WriteOperation {
  readonly type: "write";
  readonly path: Path;
  readonly seen: Seen;
  readonly value: Value;
  /** The bytes of `value`, if the draft has encoded it already, as it does for a table's row. */
  readonly encoded?: Uint8Array | undefined;
  /** The `valueBytes` of `value`, if the draft has counted them already. */
  readonly bytes?: number;
}

/** An operation that removes everything that its writer had seen at and below a path. */
export interface RemoveOperation {
  readonly type: "remove";
  readonly path: Path;
  readonly seen: Seen;
  readonly floors: readonly Floor[];
}

/**
 * The part of another writer's counter total that a removal had seen. It is subtracted from the
 * counter, so that only concurrent additions survive.
 */
export interface Floor {
  readonly path: Path;
  readonly writer: WriterId;
  readonly first: number;
  readonly total: number;
}

/** An operation that applies one update, in Yjs's V1 encoding, to the entity's document. */
export interface TextOperation {
  readonly type: "text";
  readonly update: Uint8Array;
}

/**
 * Describes a Yjs update made in degraded service as plain edits. If the document has since been
 * replaced, the primary applies these edits instead (`documents/refit.ts`). The operation has no
 * effect by itself.
 */
export interface EditsOperation {
  readonly type: "edits";
  /**
   * Identifies the edited document by the (writer, sequence) of the commit that created it; empty
   * for the entity's first document.
   */
  readonly document: Seen;
  /** The edits, if the commit changed only unformatted texts. Otherwise empty. */
  readonly texts: readonly (TextEdit & { readonly field: string })[];
  /**
   * The edits as encoded patches (`documents/patch.ts`). Empty if only unformatted texts changed.
   */
  readonly patches: Uint8Array;
}

/**
 * The changes of one run of `migrate`, as a commit of its own (`migrations.ts`). It is the first
 * operation of its turn's commit.
 */
export interface MigrationOperation {
  readonly type: "migration";
  /** The code version that it migrates to. */
  readonly version: number;
  readonly writer: WriterId;
  readonly sequence: number;
  /** The number of earlier migrations in the state that it read. */
  readonly earlierCount: number;
  readonly operations: readonly Operation[];
}

/** Records a call's outcome, and drops the records of earlier calls that the call acknowledges. */
export interface RecordOperation {
  readonly type: "record";
  readonly call: EndedCall;
}

/**
 * Caps the expiry time at `until` for a caller's dedupe records whose call numbers are less than
 * `below`.
 */
export interface EndOperation {
  readonly type: "end";
  readonly caller: string;
  readonly below: number;
  readonly until: number;
}

/** Puts a call into the outbox. Its number is the commit's sequence × `sendsPerCommitMax` + `index`. */
export interface SendOperation extends SendRequest {
  readonly type: "send";
  readonly index: number;
}

/** Removes pending or parked calls from the outbox: flat (writer, number) pairs. */
export interface ConfirmOperation {
  readonly type: "confirm";
  readonly ids: readonly number[];
}

/** Adds one of the `OldRefusals`. Only versions up to 0.8.0 have written this. */
export interface FailOperation extends SendId, SendRequest {
  readonly type: "fail";
  readonly code: string;
  readonly message: string;
}

/** Parks a pending send that has failed for good. */
export interface ParkOperation extends SendId, SendFailure {
  readonly type: "park";
}

/** Raises the counts of the sends that earlier versions have dropped. */
export interface LossesOperation extends Losses {
  readonly type: "losses";
}

/** Discards `OldRefusals`, even if they have not reached this copy yet. */
export interface DiscardOperation {
  readonly type: "discard";
  readonly refusals: readonly TimedSend[];
}

/**
 * Adds to the outbox calls that the entity had sent in another cluster. They keep their writer ids
 * and numbers, so that their targets can recognize duplicates.
 */
export interface OutboxOperation {
  readonly type: "outbox";
  /** Whether the sends only move here from the partition's log. This is not encoded. */
  readonly isMove?: true;
  readonly entries: readonly OutboxEntry[];
  readonly failed: readonly FailedSend[];
}

/** Removes the writers of ended terms, listed in ascending order, from the version vector. */
export interface RetireOperation {
  readonly type: "retire";
  readonly writers: readonly WriterId[];
}

/** Naming the fields is faster than spreading the request, and gives sends one hidden type. */
export function sendOperation(index: number, request: SendRequest): SendOperation {
  const { functionName, key, operation, input, trace, principal, wasParked } = request;
  const type = "send";
  const send: SendOperation = {
    type,
    index,
    functionName,
    key,
    operation,
    input,
    trace,
    principal,
  };
  return wasParked ? { ...send, wasParked } : send;
}
