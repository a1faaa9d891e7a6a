/**
 * Decides from an entity's encoded first commit (`delta-bytes.ts`) whether the entity can be kept
 * as bytes. A starting node may load a million such commits, and this saves building an entity for
 * each.
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import type { CommitLike } from "../commit-like.ts";
import { beginningVersion, codes, followingVersion } from "./delta-bytes.ts";
import { entityDigest } from "./digest.ts";
import {
  expiryField,
  failedTasksField,
  feedField,
  ledgerField,
  reservedField,
  taskRecordsField,
  timersField,
} from "../crdt/field-tag.ts";
import { readName, readNumber } from "./scalar-bytes.ts";
import { shortBytesMax } from "./short-bytes.ts";

const deltaBytesMax = 512;

/**
 * Computes the digest of the entity that this first commit creates, without building the entity.
 * Returns `undefined` unless the entity is certainly small and free of pending work; the caller
 * must then apply the commit.
 * @throws MalformedBytes
 */
export function packedDigestOf({
  entity,
  writer,
  sequence,
  delta,
}: CommitLike): number | undefined {
  if (delta.length > deltaBytesMax) return undefined;
  const reader = new ByteReader(delta);
  const version = reader.u8();
  const isFirst = version === beginningVersion || (version === followingVersion && sequence === 1);
  if (!isFirst) return undefined;
  const incarnation = reader.varint();
  reader.varint(); // hybrid time
  if (incarnation % 2 === 1) return undefined;
  for (let left = reader.varint(); left > 0; left--) {
    const code = reader.u8();
    const isPlain =
      code === codes.record ? left === 1 && skipsCall(reader) : skipsChange(reader, code);
    if (!isPlain) return undefined;
  }
  reader.finish();
  return entityDigest(entity, incarnation, [writer, sequence]);
}

const tendedFields = [
  ledgerField,
  timersField,
  expiryField,
  feedField,
  taskRecordsField,
  failedTasksField,
  reservedField,
];

/**
 * Reads past an encoded operation, and returns whether it allows the entity to stay undecoded. Only
 * an initial counter addition or write does. Changes to timers, expiry, events and tasks never do,
 * because they need background work.
 */
function skipsChange(reader: ByteReader, code: number): boolean {
  if (code !== codes.add && code !== codes.write) return false;
  const stepCount = reader.varint();
  const field = readName(reader);
  if (tendedFields.includes(field)) return false;
  for (let step = 1; step < stepCount; step++) skipBytes(reader);
  // This is the age of a counter's run, or the number of other writers that a write had seen.
  if (reader.varint() !== 0) return false;
  if (code === codes.add) readNumber(reader);
  else skipBytes(reader);
  return true;
}

/**
 * Reads past an encoded call record, and returns whether the call succeeded with a short result.
 * Only then can the entity stay undecoded, because any other record must be found and dropped when
 * it expires.
 */
function skipsCall(reader: ByteReader): boolean {
  skipBytes(reader); // caller
  reader.varint(); // number
  skipBytes(reader); // path
  for (let count = 0; count < 4; count++) reader.varint(); // received, settled, until, digest
  return reader.u8() === 0 && skipBytes(reader) <= shortBytesMax;
}

function skipBytes(reader: ByteReader): number {
  const length = reader.varint();
  reader.skip(length);
  return length;
}
