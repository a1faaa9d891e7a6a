/**
 * What each operation does to an entity. Its fields change only if the commit belongs to the
 * current generation and the entity is not deleted. Its call records, outbox and event feed change
 * regardless.
 *
 * A removal may refer to other writers' commits that have not arrived yet. For each such writer,
 * that part of the removal is deferred until they arrive.
 */
import { encodeValue } from "../codec/value-bytes.ts";
import { unreachable } from "../model/assert.ts";
import { seenInCell, type EntryFields } from "./crdt/cell-entry.ts";
import { asCell } from "./crdt/dict-node.ts";
import type { StateCommit } from "./commit.ts";
import { Contents } from "./crdt/contents.ts";
import { DedupeTable } from "./envelope/dedupe.ts";
import { isSmallEvent } from "./envelope/feed.ts";
import { DocumentSection } from "./documents/document-section.ts";
import { EncodedWrite } from "./encoding/encoded-write.ts";
import { LazyCell } from "./encoding/lazy-cell.ts";
import { PackedCell } from "./encoding/packed-cell.ts";
import type { EntityParts } from "./entity-parts.ts";
import { documentField, feedField, ledgerField } from "./crdt/field-tag.ts";
import { commitOf, holds } from "./migrations.ts";
import type {
  AddOperation,
  EditsOperation,
  Floor,
  MigrationOperation,
  Operation,
  OutboxOperation,
  RemoveOperation,
  TextOperation,
  WriteOperation,
} from "./operation.ts";
import { Outbox, sendsPerCommitMax, sequenceOfSend, type OutboxEntry } from "./envelope/outbox.ts";
import { Postponed, type DeferrableOperation } from "./postponed.ts";
import { floorKey, seenPart, type Removal, type Seen } from "./crdt/seen.ts";
import { valueBytes } from "./crdt/stored-value.ts";

/** Applies a commit to an entity. It must be the next commit of its writer. */
export function performCommit(parts: EntityParts, commit: StateCommit): void {
  parts.context.advance(commit.writer, commit.sequence);
  parts.raiseTime(commit.hybridTime);
  if (commit.incarnation > parts.incarnation) {
    parts.incarnation = commit.incarnation;
    parts.contents = new Contents();
    parts.documentsIfAny = undefined;
    parts.postponed?.dropRemovals();
  }
  const isCurrent = commit.incarnation === parts.incarnation && commit.incarnation % 2 === 0;
  const { operations } = commit;
  for (let index = 0; index < operations.length; index += 1) {
    const operation = operations[index]!;
    switch (operation.type) {
      case "write":
      case "remove":
        if (isApart(operation)) performApart(parts, commit, operation);
        else if (isCurrent) performOnContents(parts, commit, operation, index);
        break;
      case "add":
      case "text":
      case "edits":
        if (isCurrent) performOnContents(parts, commit, operation, index);
        break;
      case "migration":
        performMigration(parts, commit, operation);
        break;
      default:
        performOnEnvelope(parts, commit, operation, index);
    }
  }
}

function performMigration(
  parts: EntityParts,
  { incarnation }: StateCommit,
  migration: MigrationOperation,
): void {
  if (holds(parts, migration)) return;
  performCommit(parts, commitOf(migration, { name: parts.name, incarnation }));
}

/**
 * Retries the removals that were deferred until other writers' commits arrive. Those still missing
 * a commit stay deferred.
 */
export function applyDeferred(parts: EntityParts, postponed: Postponed): void {
  if (postponed.deferred.length === 0) return;
  for (const deferred of postponed.takeDeferred()) {
    const { operation } = deferred;
    if (!removeSeen(parts, deferred, operation)) postponed.defer(deferred);
  }
}

type ContentOperation =
  AddOperation | WriteOperation | RemoveOperation | TextOperation | EditsOperation;

/** An operation on the feed or the ledger, which are stored apart from the contents. */
type ApartOperation = (WriteOperation | RemoveOperation) & {
  readonly path: readonly [typeof feedField | typeof ledgerField, ...string[]];
};

function isApart(operation: WriteOperation | RemoveOperation): operation is ApartOperation {
  return operation.path[0] === feedField || operation.path[0] === ledgerField;
}

/**
 * Applies an operation to the feed or the ledger. It never has to wait for other commits, because
 * only primaries overwrite their entries, and their commits are applied in log order.
 */
function performApart(parts: EntityParts, commit: StateCommit, operation: ApartOperation): void {
  const { path } = operation;
  const isOfFeed = path[0] === feedField;
  if (!isOfFeed && operation.type === "remove" && parts.ledgerIfAny === undefined) return;
  const part = isOfFeed
    ? (parts.feedIfAny ??= new Contents())
    : (parts.ledgerIfAny ??= new Contents());
  // An entry of the ledger may have come from a note, which the commit's writer has never seen as one.
  const seen = isOfFeed ? operation.seen : seenInCell(asCell(part.at(path)), commit.writer);
  const removal = removalOf(parts, commit, seen);
  if (operation.type === "remove") part.remove(path, removal);
  else {
    const entry = entryOf(commit, operation);
    part.write(path, removal, isOfFeed ? packedIfSmall(entry) : entry);
  }
  if (parts.ledgerIfAny?.fieldCount === 0) parts.ledgerIfAny = undefined;
}

function packedIfSmall(event: EntryFields): EntryFields {
  return isSmallEvent(event) ? new PackedCell(event, encodeValue(event.value)) : event;
}

function entryOf(commit: StateCommit, write: WriteOperation): EntryFields {
  const { writer, sequence, hybridTime } = commit;
  if (write instanceof EncodedWrite)
    return new LazyCell(writer, sequence, hybridTime, write.lazyValue);
  const { value } = write;
  return { writer, sequence, hybridTime, value, bytes: write.bytes ?? valueBytes(value) };
}

function performOnContents(
  parts: EntityParts,
  commit: StateCommit,
  operation: ContentOperation,
  index: number,
): void {
  switch (operation.type) {
    case "add":
      parts.contents.add(operation, commit.writer, commit.sequence);
      return;
    case "write": {
      const { path, seen, encoded } = operation;
      const removal = removalOf(parts, commit, seen);
      parts.contents.write(path, removal, entryOf(commit, operation), encoded);
      if (path[0] === documentField) parts.documentsIfAny?.restart();
      if (seen.length === 0) return;
      deferUnseen(parts, commit, index, { type: "remove", path, seen, floors: [] });
      return;
    }
    case "remove":
      if (!removeSeen(parts, commit, operation)) deferUnseen(parts, commit, index, operation);
      return;
    case "text":
      parts.documentsIfAny ??= new DocumentSection(parts.name);
      parts.documentsIfAny.apply(operation.update, commit.working);
      return;
    case "edits":
      return;
    default:
      unreachable(operation);
  }
}

function outboxEntryOf(
  send: Extract<Operation, { type: "send" }>,
  commit: StateCommit,
): OutboxEntry {
  const { writer, sequence, hybridTime } = commit;
  const { functionName, key, operation, input, trace, principal, wasParked } = send;
  const number = sequence * sendsPerCommitMax + send.index;
  const entry = {
    writer,
    number,
    functionName,
    key,
    operation,
    input,
    trace,
    principal,
    hybridTime,
  };
  return wasParked ? { ...entry, wasParked } : entry;
}

function performOnEnvelope(
  parts: EntityParts,
  commit: StateCommit,
  operation: Exclude<Operation, ContentOperation | MigrationOperation>,
  index: number,
): void {
  const { writer, sequence, hybridTime } = commit;
  switch (operation.type) {
    case "record":
      parts.dedupeIfAny ??= new DedupeTable();
      parts.dedupeIfAny.record(operation.call, hybridTime);
      return;
    case "end":
      parts.dedupeIfAny?.endBelow(operation.caller, operation.below, operation.until);
      return;
    case "park":
    case "confirm":
      if (!removeSeen(parts, commit, operation)) deferUnseen(parts, commit, index, operation);
      return;
    case "send":
      outboxOf(parts).add(outboxEntryOf(operation, commit));
      return;
    case "fail": {
      const { type: _type, ...failed } = operation;
      outboxOf(parts).addOldRefusal({ ...failed, hybridTime });
      return;
    }
    case "discard":
      outboxOf(parts).discardOldRefusals(operation.refusals);
      return;
    case "losses":
      outboxOf(parts).noteLosses(operation);
      return;
    case "outbox":
      adoptSends(parts, operation);
      return;
    case "retire":
      parts.contents.fold({ writers: new Set(operation.writers), writer, sequence });
      parts.context.retire(operation.writers);
      return;
    default:
      unreachable(operation);
  }
}

function outboxOf(parts: EntityParts): Outbox {
  return (parts.outboxIfAny ??= new Outbox());
}

function adoptSends(parts: EntityParts, { entries, failed }: OutboxOperation): void {
  const outbox = outboxOf(parts);
  for (const entry of entries) {
    // Confirmations and merges treat an entry as unknown unless the vector covers its commit.
    if (!parts.context.hasLeft(entry.writer))
      parts.context.advance(entry.writer, sequenceOfSend(entry));
    outbox.add(entry);
  }
  for (const send of failed) outbox.addOldRefusal(send);
}

/**
 * Applies a removal of state or sends. Returns false if it refers to commits that have not arrived.
 */
function removeSeen(
  parts: EntityParts,
  by: { readonly writer: number; readonly sequence: number },
  operation: DeferrableOperation,
): boolean {
  switch (operation.type) {
    case "remove": {
      const { path, seen, floors } = operation;
      parts.contents.remove(path, { ...removalOf(parts, by, seen), floors: floorIndex(floors) });
      return isAllHere(parts, seen);
    }
    case "confirm":
      return confirm(parts, operation.ids);
    case "park":
      parts.outboxIfAny?.park(operation, operation);
      return parts.context.includes(operation.writer, sequenceOfSend(operation));
    default:
      return unreachable(operation);
  }
}

function confirm(parts: EntityParts, ids: readonly number[]): boolean {
  let isComplete = true;
  for (let index = 0; index < ids.length; index += 2) {
    const id = { writer: ids[index]!, number: ids[index + 1]! };
    parts.outboxIfAny?.remove(id);
    if (!parts.context.includes(id.writer, sequenceOfSend(id))) isComplete = false;
  }
  return isComplete;
}

function deferUnseen(
  parts: EntityParts,
  commit: StateCommit,
  index: number,
  operation: DeferrableOperation,
): void {
  if (operation.type === "remove" && isAllHere(parts, operation.seen)) return;
  parts.postponed ??= new Postponed();
  const { writer, sequence } = commit;
  parts.postponed.defer({ writer, sequence, index, operation });
}

function removalOf(
  parts: EntityParts,
  by: { readonly writer: number; readonly sequence: number },
  seen: Seen,
): Removal {
  const { writer, sequence } = by;
  return { writer, sequence, seen: seenPart(seen, parts.context, true), floors: undefined };
}

function isAllHere(parts: EntityParts, seen: Seen): boolean {
  return seen.length === 0 || seenPart(seen, parts.context, false).length === 0;
}

function floorIndex(floors: readonly Floor[]): ReadonlyMap<string, number> | undefined {
  if (floors.length === 0) return undefined;
  return new Map(floors.map((f) => [floorKey(f.path, f.writer, f.first), f.total]));
}
