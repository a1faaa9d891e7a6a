/**
 * Records which version of a function's code last wrote the state, so that newer code knows when to
 * run `migrate`. The *stamp* is an ordinary register in a hidden field. A migration raises it, and
 * older code lowers it when it changes the state. State without a stamp has version 1.
 *
 * Commits made in degraded service (on a *fork*) may be merged in later, and the register alone
 * would not show which code made them. There are two kinds of stamp:
 *
 * - An *exact* stamp is `[version]`. A fork's commits carry their version, and the primary that
 *   merges them corrects the stamp (`../forks/refit-commit.ts`). If the state has a `Past` that its
 *   version does not tell, the stamp is `{ version, reached, unrepeatable }`.
 * - The older stamp, `version` or `[version, fork commits]`, is only read: clusters before format 11
 *   stored it. It is valid until another fork commit arrives, not counting those of the reader.
 */
import { isPlainObject } from "../../model/any-realm.ts";
import type { WriterId } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { isTermWriter } from "../../model/writer.ts";
import type { CausalVector } from "../crdt/causal-vector.ts";
import { entriesOf, seenInCell, type CellEntry } from "../crdt/cell-entry.ts";
import { asCell } from "../crdt/dict-node.ts";
import { isHiddenField, versionField } from "../crdt/field-tag.ts";
import type { EntityParts } from "../entity-parts.ts";
import type { Operation, WriteOperation } from "../operation.ts";

/** The version of the function code that a turn runs, and whether that code has a `migrate`. */
export interface Code {
  readonly version: number;
  readonly migrates: boolean;
}

type Stamped = Pick<EntityParts, "contents" | "context">;

/** The version assumed for state that has no valid stamp. */
export const oldestVersion = 1;
const versionPath = [versionField];

/**
 * The code version to which all of an entity's state is known to be migrated.
 * @param reader the writer id of the asking turn, if any
 */
export function versionOf({ contents, context }: Stamped, reader: WriterId = 0): number {
  return versionIn(asCell(contents.getHidden(versionField)), context, reader);
}

/** Like `versionOf`, given the content of the hidden version field. */
export function versionIn(
  cell: CellEntry | undefined,
  context: CausalVector,
  reader: WriterId,
): number {
  if (cell === undefined) return oldestVersion;
  let lowest = Infinity;
  for (let entry: CellEntry | undefined = cell; entry !== undefined; entry = entry.next) {
    const { value } = entry;
    lowest = Math.min(lowest, exactVersionIn(value) ?? olderVersionIn(value, context, reader));
  }
  return lowest;
}

/** What tells whether a run of `migrate` would be its second on a state, and would do harm. */
export interface Past {
  /** The highest version that the state has had. */
  readonly reached: number;
  /** The fields that a migration would have changed again, each with the version to which it led. */
  readonly unrepeatable?: Readonly<Record<string, number>>;
}

export function pastOf({ contents }: Pick<Stamped, "contents">): Past {
  return joined(
    entriesOf(asCell(contents.getHidden(versionField))).map(({ value }) => pastIn(value)),
  );
}

export function pastIn(stamp: Value | undefined): Past {
  if (isPlainObject(stamp)) return stamp as unknown as Past;
  return { reached: exactVersionIn(stamp) ?? oldestVersion };
}

function joined(pasts: readonly Past[]): Required<Past> {
  const marks = pasts.flatMap(({ unrepeatable = {} }) => Object.entries(unrepeatable));
  return {
    reached: Math.max(oldestVersion, ...pasts.map(({ reached }) => reached)),
    unrepeatable: Object.fromEntries(marks.sort(([, one], [, other]) => one - other)),
  };
}

/** The stamp of a state of this version that has all these pasts. */
export function exactStamp(version: number, ...pasts: readonly Past[]): Value {
  if (pasts.length === 0) return [version];
  const { reached, unrepeatable } = joined([{ reached: version }, ...pasts]);
  const isPlain = reached === version && Object.keys(unrepeatable).length === 0;
  return isPlain ? [version] : { version, reached, unrepeatable };
}

/** The version in an exact stamp, or `undefined` for any other value. */
export function exactVersionIn(stamp: Value | undefined): number | undefined {
  if (Array.isArray(stamp)) return stamp.length === 1 ? (stamp[0] as number) : undefined;
  return isPlainObject(stamp) ? (stamp["version"] as number) : undefined;
}

export function hasExactStamp({ contents }: Stamped): boolean {
  const entries = entriesOf(asCell(contents.getHidden(versionField)));
  return entries.length > 0 && entries.every(({ value }) => exactVersionIn(value) !== undefined);
}

/** The operation that replaces the stamps of `entity`, which is omitted in a new generation. */
export function stamping(value: Value, writer: WriterId, entity?: Stamped): WriteOperation {
  const seen = seenInCell(asCell(entity?.contents.getHidden(versionField)), writer);
  return { type: "write", path: versionPath, seen, value };
}

export function isStamping(operation: Operation): boolean {
  return operation.type === "write" && operation.path[0] === versionField;
}

/** Whether an operation changes a user's field, rather than a timer, the expiry or the like. */
export function writesState(operation: Operation): boolean {
  return "path" in operation ? !isHiddenField(operation.path[0]!) : operation.type === "text";
}

/** The names of the fields that operations change, except for texts, lists and documents. */
export function writtenFieldsOf(operations: readonly Operation[]): string[] {
  const keys = new Set(operations.flatMap((each) => ("path" in each ? each.path[0]! : [])));
  return [...keys].map((key) => key.slice(key.indexOf("/") + 1));
}

function olderVersionIn(stamp: Value, context: CausalVector, reader: WriterId): number {
  const [version, seen] = Array.isArray(stamp) ? (stamp as readonly Value[]) : [stamp, 0];
  const isValid = typeof version === "number" && seen === forkCommitsIn(context, reader);
  return isValid ? version : oldestVersion;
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
