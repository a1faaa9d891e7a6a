/**
 * Decides from an entity's encoded first commit (`delta-bytes.ts`) whether the entity can be kept
 * as bytes. A starting node may load a million such commits, and this saves building an entity for
 * each.
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import type { CommitLike } from "../commit-like.ts";
import { beginningVersion, codes, followingVersion } from "./delta-bytes.ts";
import { entityDigest } from "./digest.ts";
import { expiryField, feedField, taskRecordsField, timersField } from "../crdt/field-tag.ts";
import { readName, readNumber } from "./scalar-bytes.ts";
import { shortBytesMax } from "./short-bytes.ts";

const deltaBytesMax = 512;

/**
 * The digest of the entity that this first commit creates, if the entity is small and has no
 * pending work. Returns `undefined` in case of doubt: the commit must then be applied.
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

const tendedFields = [timersField, expiryField, feedField, taskRecordsField];

/**
 * Skips an encoded operation. Returns false unless it is a first addition or write to a field that
 * needs no background work, unlike timers, expiry, events and tasks.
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
 * Skips an encoded call record. Returns whether the call succeeded with a short result: any other
 * record has to be expired later.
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
