/**
 * Which version of a function's code wrote the state last, so that a newer one knows when `migrate`
 * has to run. It is a hidden field, an ordinary cell: code that migrates raises it, older code that
 * changes the state lowers it, and what neither touches has none, which means version 1.
 *
 * A cell alone cannot tell that a fork was merged, whose commits it had not seen. So an entry also says
 * how many commits of forks were there when it was written, and holds as long as there are no others.
 * Those of the fork that reads do not count: they came after what it began with.
 */
import type { WriterId } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { isTermWriter } from "../../model/writer.ts";
import type { CausalVector } from "../crdt/causal-vector.ts";
import type { CellEntry } from "../crdt/cell-entry.ts";

/** The code that a turn runs. */
export interface Code {
  readonly version: number;
  /** It brings older state up. Only then is the version noted in state that has none. */
  readonly migrates: boolean;
}

/** What is known of state that no migrating code has written. */
const oldestVersion = 1;

/**
 * The version that all of the state is at.
 * @param cell what the field holds
 * @param reader who numbers the commits of the turn that asks; 0: it only reads
 */
export function versionIn(
  cell: CellEntry | undefined,
  context: CausalVector,
  reader: WriterId,
): number {
  if (cell === undefined) return oldestVersion;
  const forkCommits = forkCommitsIn(context, reader);
  let version = Infinity;
  // Of concurrent writes the lowest counts.
  for (let entry: CellEntry | undefined = cell; entry !== undefined; entry = entry.next) {
    version = Math.min(version, versionOf(entry.value, forkCommits));
  }
  return version;
}

/** What the field says once `writer` has brought the state to this version. */
export function versionStamp(version: number, context: CausalVector, writer: WriterId): Value {
  const forkCommits = forkCommitsIn(context, writer);
  return forkCommits === 0 ? version : [version, forkCommits];
}

function versionOf(stamp: Value, forkCommits: number): number {
  const [version, seen] = Array.isArray(stamp) ? (stamp as readonly Value[]) : [stamp, 0];
  return typeof version === "number" && seen === forkCommits ? version : oldestVersion;
}

/** Commits of forks, apart from `own`. Forks never leave a vector. */
function forkCommitsIn({ pairs }: CausalVector, own: WriterId): number {
  let count = 0;
  for (let index = 0; index < pairs.length; index += 2) {
    const writer = pairs[index]!;
    if (writer !== own && !isTermWriter(writer)) count += pairs[index + 1]!;
  }
  return count;
}
