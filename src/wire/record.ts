/**
 * A *record* is a commit as bytes. The primary encodes it once, and the same bytes go to the
 * followers and into every owner's journal. So this is a stored format.
 */
import { ByteReader } from "../codec/byte-reader.ts";
import { ByteWriter } from "../codec/byte-writer.ts";
import { MalformedBytes } from "../codec/malformed.ts";
import { chunksOf, lengthOf } from "../model/chunked.ts";
import type { Commit, CommitKind } from "./replication-messages.ts";

/** The kinds of commit, indexed by their number in a record. `undefined` is an ordinary commit. */
const kinds: readonly (CommitKind | undefined)[] = [
  undefined,
  "begin",
  "whole",
  "reap",
  "transaction",
  "missed",
  "continued",
];
export const commitBytesMin = 5;

const records = new ByteWriter(32 * 1024);

/** Encodes a commit. The result is a view into a larger buffer. */
export function recordOf(commit: Commit): Uint8Array {
  writeCommit(records, commit);
  return records.take();
}

/**
 * Decodes a record. The commit's delta is a view of it.
 * @throws MalformedBytes
 */
export function commitIn(record: Uint8Array): Commit {
  const from = new ByteReader(record);
  const commit = readCommit(from);
  from.finish();
  return commit;
}

/** Writes a commit, and after it the parts of a transaction. */
export function writeCommit(to: ByteWriter, commit: Commit): void {
  writePart(to, commit);
  if (commit.parts === undefined) return;
  to.varint(commit.parts.length);
  for (const part of commit.parts) writePart(to, part);
}

export function readCommit(from: ByteReader): Commit {
  const commit = readPart(from);
  if (commit.kind !== "transaction") return commit;
  const length = from.count(Infinity, commitBytesMin);
  return { ...commit, parts: Array.from({ length }, () => readPart(from)) };
}

/** Writes a commit that is no transaction. */
export function writePart(to: ByteWriter, commit: Commit): void {
  const { chunks, kind } = commit;
  to.string(commit.entity);
  to.varint(commit.writer);
  to.varint(commit.sequence);
  if (chunks === undefined) to.bytes(commit.delta);
  else {
    to.varint(lengthOf(chunks));
    for (const chunk of chunksOf(chunks)) to.raw(chunk);
  }
  to.u8(kind === undefined ? 0 : kinds.indexOf(kind));
}

export function readPart(from: ByteReader): Commit {
  const read = {
    entity: from.string(from.remaining),
    writer: from.varint(),
    sequence: from.varint(),
    delta: from.bytes(),
  };
  const code = from.u8();
  if (code === 0) return read;
  const kind = kinds[code];
  if (kind === undefined) throw new MalformedBytes("has a commit of an unknown kind");
  return { ...read, kind };
}
