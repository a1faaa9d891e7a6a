/**
 * Commits whose changes are not in one `delta`: transactions, which give commits to several entities
 * one stream position, and whole entities in chunks.
 */
import { lengthOf, type Chunked } from "../model/chunked.ts";
import { noBytes } from "../model/empty.ts";
import type { Commit } from "./replication-messages.ts";

export function transactionOf(parts: readonly Commit[]): Commit {
  return { entity: "", writer: 0, sequence: 0, delta: noBytes, kind: "transaction", parts };
}

/** The size of a commit's delta or, for a transaction, of all its parts' deltas. */
export function deltaBytesOf({ delta, chunks, parts }: Commit): number {
  return parts?.reduce((sum, part) => sum + part.delta.byteLength, 0) ?? lengthOf(chunks ?? delta);
}

/** Builds a commit of the given id and kind. Only the bytes of a `whole` commit may be in chunks. */
export function withDelta(
  { entity, writer, sequence, kind }: Omit<Commit, "delta">,
  bytes: Chunked,
): Commit {
  const id = { entity, writer, sequence, ...(kind && { kind }) };
  return bytes instanceof Uint8Array
    ? { ...id, delta: bytes }
    : { ...id, delta: noBytes, chunks: bytes };
}
