/** Commits of several entities of a partition that take one position. */
import type { Commit } from "./replication-messages.ts";

const noBytes = new Uint8Array(0);

export function transactionOf(parts: readonly Commit[]): Commit {
  return { entity: "", writer: 0, sequence: 0, delta: noBytes, kind: "transaction", parts };
}

/** Of its deltas. */
export function deltaBytesOf({ delta, parts }: Commit): number {
  return parts?.reduce((sum, part) => sum + part.delta.byteLength, 0) ?? delta.byteLength;
}
