/**
 * Wraps commits to several entities of one partition into a transaction, which takes one stream
 * position.
 */
import { noBytes } from "../model/empty.ts";
import type { Commit } from "./replication-messages.ts";

export function transactionOf(parts: readonly Commit[]): Commit {
  return { entity: "", writer: 0, sequence: 0, delta: noBytes, kind: "transaction", parts };
}

/** The size of a commit's delta or, for a transaction, of all its parts' deltas. */
export function deltaBytesOf({ delta, parts }: Commit): number {
  return parts?.reduce((sum, part) => sum + part.delta.byteLength, 0) ?? delta.byteLength;
}
