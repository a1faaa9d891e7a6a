/** All that replication needs to know about the contents of a fork's commits. */
import type { CommitLike } from "../commit-like.ts";
import { readDelta, writeDelta } from "../encoding/delta-bytes.ts";
import { conflictsOf } from "./conflicts.ts";
import { describe } from "./logged-commit.ts";
import { rebase } from "./rebase.ts";

export const forkRules = { describe, rebase, conflictsOf, shifted };

function shifted(commit: CommitLike, shift: number): Uint8Array {
  const body = readDelta(commit);
  const incarnation = Math.max(0, body.incarnation + shift);
  return writeDelta({ ...body, incarnation, sequence: commit.sequence });
}
