/** Commits of several entities of a partition that take one position. */
import { noBytes } from "../model/empty.ts";
import type { Commit } from "./replication-messages.ts";

export function transactionOf(parts: readonly Commit[]): Commit {
  return { entity: "", writer: 0, sequence: 0, delta: noBytes, kind: "transaction", parts };
}

/** Of its deltas. */
export function deltaBytesOf({ delta, parts }: Commit): number {
  return parts?.reduce((sum, part) => sum + part.delta.byteLength, 0) ?? delta.byteLength;
}
