/**
 * Records which version of a function's code last wrote the state, so that newer code knows when to
 * run `migrate`. The version is an ordinary register in a hidden field. Migrating code raises it,
 * and older code lowers it when it changes the state. State without the field has version 1.
 *
 * Commits made in degraded service (on a *fork*) may be merged in later, and the register alone
 * would not show this. So it also stores the number of fork commits at the time of writing, and is
 * valid only while that number is unchanged. A fork that reads the version does not count its own
 * commits, because they build on the state that it started from.
 */
import type { WriterId } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { isTermWriter } from "../../model/writer.ts";
import type { CausalVector } from "../crdt/causal-vector.ts";
import type { CellEntry } from "../crdt/cell-entry.ts";

/** The version of the function code that a turn runs, and whether that code migrates state. */
export interface Code {
  readonly version: number;
  /**
   * Whether the code has a `migrate` function. If the state has no recorded version yet, only such
   * code records one.
   */
  readonly migrates: boolean;
}

/** The version assumed for state that has no valid version stamp. */
const oldestVersion = 1;

/**
 * The code version to which all of an entity's state is known to be migrated.
 * @param cell the content of the hidden version field
 * @param reader the writer id of the asking turn, or 0 for a read-only access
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

/** The value to store in the hidden version field when `writer` leaves the state at `version`. */
export function versionStamp(version: number, context: CausalVector, writer: WriterId): Value {
  const forkCommits = forkCommitsIn(context, writer);
  return forkCommits === 0 ? version : [version, forkCommits];
}

function versionOf(stamp: Value, forkCommits: number): number {
  const [version, seen] = Array.isArray(stamp) ? (stamp as readonly Value[]) : [stamp, 0];
  return typeof version === "number" && seen === forkCommits ? version : oldestVersion;
}

/**
 * Counts the commits made in degraded service (on forks) by writers other than `own`. Such writers
 * are never pruned from the version vector, so the count never falls.
 */
function forkCommitsIn({ pairs }: CausalVector, own: WriterId): number {
  let count = 0;
  for (let index = 0; index < pairs.length; index += 2) {
    const writer = pairs[index]!;
    if (writer !== own && !isTermWriter(writer)) count += pairs[index + 1]!;
  }
  return count;
}
