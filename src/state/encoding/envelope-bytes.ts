/**
 * The binary encoding of an entity's dedupe table, outbox, Yjs document, and postponed commits and
 * operations.
 */
import type { ByteReader } from "../../codec/byte-reader.ts";
import type { ByteWriter } from "../../codec/byte-writer.ts";
import { recordOf } from "../envelope/call-record.ts";
import { StateCommit } from "../commit.ts";
import { malformed } from "./damage.ts";
import { DedupeTable } from "../envelope/dedupe.ts";
import { codeOf, readCall, readOperation, writeCall, writeOperation } from "./delta-bytes.ts";
import { DocumentSection } from "../documents/document-section.ts";
import type { StoredParts } from "../entity-parts.ts";
import { OldRefusals, oldRefusalsMax } from "../envelope/old-refusals.ts";
import { Outbox } from "../envelope/outbox.ts";
import { ParkedSends } from "../envelope/parked-sends.ts";
import type { TimedSend } from "../envelope/send.ts";
import { Postponed, type DeferredOperation } from "../postponed.ts";
import * as scalars from "./scalar-bytes.ts";
import {
  readParked,
  readSends,
  readTimedSend,
  writeParked,
  writeSends,
  writeTimedSend,
  type Sends,
} from "./send-bytes.ts";

type EnvelopeParts = Pick<
  StoredParts,
  "dedupeIfAny" | "outboxIfAny" | "documentsIfAny" | "postponed"
>;

const noSends: Sends = { entries: [], failed: [] };

/**
 * Encodes an entity's call records, outbox, document and postponed changes.
 * @param hashAt selects the canonical form for hashing, which omits call records that expired
 *   before this time
 */
export function writeEnvelope(
  writer: ByteWriter,
  parts: EnvelopeParts,
  hashAt: number | undefined,
): void {
  const { dedupeIfAny: dedupe, outboxIfAny: outbox, documentsIfAny, postponed } = parts;
  writeList(writer, dedupe?.records(hashAt), (to, record) => {
    // A hash leaves out a record's lifetime and the answers that it acknowledges.
    writeCall(to, hashAt === undefined ? record : { ...record, received: 0, settled: 0, until: 0 });
    to.varint(record.hybridTime);
  });
  writeSends(
    writer,
    outbox ? { entries: outbox.entries, failed: outbox.oldRefusals.kept } : noSends,
  );
  writeList(writer, outbox?.oldRefusals.dropped, writeTimedSend);
  const updates = hashAt === undefined ? documentsIfAny?.updates : undefined;
  writeList(writer, updates, (to, update) => to.bytes(update));
  writeList(writer, postponed?.held, writeHeld);
  writeList(writer, postponed?.deferred, (to, deferred) => {
    to.varint(deferred.writer);
    to.varint(deferred.sequence);
    to.varint(deferred.index);
    to.u8(codeOf(deferred.operation));
    writeOperation(to, deferred.operation, deferred.sequence);
  });
  if (outbox !== undefined) writeParked(writer, outbox.parked);
}

export function readEnvelope(reader: ByteReader, name: string): EnvelopeParts {
  const dedupeIfAny = readDedupe(reader);
  const sends = readSends(reader);
  const dropped = readList(reader, oldRefusalsMax, () => readTimedSend(reader));
  const updates = readList(reader, scalars.lengthMax, () => scalars.readBytes(reader));
  const held = readList(reader, scalars.lengthMax, () => readHeld(reader, name));
  const deferred = readList(reader, scalars.lengthMax, () => readDeferred(reader));
  const isComplete = held.length + deferred.length === 0;
  return {
    dedupeIfAny,
    outboxIfAny: outboxOf(sends, dropped, readParked(reader)),
    documentsIfAny: updates.length === 0 ? undefined : DocumentSection.of(name, updates),
    postponed: isComplete ? undefined : Postponed.of(held, deferred),
  };
}

function readDedupe(reader: ByteReader): DedupeTable | undefined {
  const records = readList(reader, scalars.lengthMax, () =>
    recordOf(readCall(reader), reader.varint()),
  );
  return records.length === 0 ? undefined : DedupeTable.of(records);
}

function outboxOf(
  { entries, failed }: Sends,
  dropped: readonly TimedSend[],
  parked: ParkedSends,
): Outbox | undefined {
  const count = entries.length + failed.length + dropped.length;
  if (count === 0 && parked === ParkedSends.none) return undefined;
  return Outbox.of([...entries], OldRefusals.of(failed, dropped), parked);
}

function writeHeld(writer: ByteWriter, commit: StateCommit): void {
  writer.varint(commit.writer);
  writer.varint(commit.sequence);
  writer.bytes(commit.delta);
}

function readHeld(reader: ByteReader, entity: string): StateCommit {
  const writer = scalars.readPositive(reader);
  const sequence = scalars.readPositive(reader);
  return StateCommit.decode({ entity, writer, sequence, delta: scalars.readBytes(reader) });
}

function readDeferred(reader: ByteReader): DeferredOperation {
  const writer = scalars.readPositive(reader);
  const sequence = scalars.readPositive(reader);
  const index = reader.varint();
  const operation = readOperation(reader, sequence);
  switch (operation.type) {
    case "remove":
    case "confirm":
    case "park":
      return { writer, sequence, index, operation };
    default:
      return malformed("has deferred an operation that cannot be deferred");
  }
}

function writeList<T>(
  writer: ByteWriter,
  items: readonly T[] | undefined,
  write: (writer: ByteWriter, item: T) => void,
): void {
  writer.varint(items?.length ?? 0);
  if (items !== undefined) for (const item of items) write(writer, item);
}

/** Decodes a length-prefixed list. A count that exceeds the remaining bytes is rejected. */
function readList<T>(reader: ByteReader, countMax: number, read: () => T): T[] {
  const count = reader.count(countMax, 1);
  const items: T[] = [];
  for (let index = 0; index < count; index += 1) items.push(read());
  return items;
}
