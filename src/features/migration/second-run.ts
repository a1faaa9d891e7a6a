/** Finds out what `migrate` would do if it ran again on its own result, and refuses such a run if it does harm. */
import { sameValue } from "../../codec/same-value.ts";
import type { MapKind, Shape } from "../../definition/kinds.ts";
import { DataError } from "../../model/data-error.ts";
import type { Value } from "../../model/value.ts";
import { winner } from "../../state/crdt/cell-entry.ts";
import { asCell } from "../../state/crdt/dict-node.ts";
import { fieldKey, leafOf, tagOf } from "../../state/crdt/field-tag.ts";
import type { AnyKind } from "../../state/any-kind.ts";
import { writtenFieldsOf, type Past } from "../../state/envelope/code-version.ts";
import type { MigrationDraft } from "../../state/drafts/migration-draft.ts";

/** One run of `migrate`. */
export interface Run {
  /** The plain values in which it left the fields that it used, by name. */
  readonly values: ReadonlyMap<string, Value | undefined>;
  readonly migration: MigrationDraft;
}

/** Two sums count as equal if their relative difference is at most this, which allows for rounding. */
const roundingMax = 1e-9;

/**
 * Returns the names of the fields that a second run changes again. If it throws, they are all that
 * the first run used.
 * @throws DataError if it adds again to what the first run added
 */
export function checkSecondRun(shape: Shape, first: Run, runAgain: () => Run): readonly string[] {
  let second: Run;
  try {
    second = runAgain();
  } catch {
    return [...first.values.keys()];
  }
  const changed: string[] = [];
  for (const [name, after] of second.values) {
    const kind = shape[name]!;
    const before = first.values.has(name) ? first.values.get(name) : after;
    if (isAddedTo(kind, before, after)) throw addsAgain(name, kind);
    const field = fieldKey(tagOf(kind, name), name);
    if (leafOf(field) === "counter") continue;
    if (!isEqual(before, after) || overwrites(second.migration, field)) changed.push(name);
  }
  return changed;
}

/**
 * Refuses a run on a state that has had a higher version than `from`, unless the run can be repeated.
 * Its own trial cannot show that for a migration that empties the field that it reads, so the trial of
 * the first run counts too.
 * @throws DataError that names the fields
 */
export function refuseRepetition(
  { operation, unrepeatable: found }: MigrationDraft,
  from: number,
  { reached, unrepeatable = {} }: Past,
): void {
  if (reached <= from) return;
  const marked = writtenFieldsOf(operation.operations).filter(
    (name) => Object.hasOwn(unrepeatable, name) && unrepeatable[name]! > from,
  );
  const fields = [...new Set([...found, ...marked])].join(", ");
  if (fields === "") return;
  throw new DataError(
    "invalid_argument",
    undefined,
    `older code has written this key since it had the newer version, and migrate would change ${fields} a second time: ` +
      "export the key, convert what that code has written, and import it with the newer version",
  );
}

/** Whether a migration writes a new value into a field. The plain value of a table is only its size. */
function overwrites({ operation, scope }: MigrationDraft, field: string): boolean {
  return operation.operations.some((change) => {
    if (change.type !== "write" || change.path[0] !== field) return false;
    const cell = asCell(scope.entity.contents.at(change.path));
    return cell === undefined || !isEqual(winner(cell).value, change.value);
  });
}

/**
 * Whether a field that accumulates changes (a counter, text, list or document, also inside a map)
 * differs between two values, or a table has gained rows.
 */
function isAddedTo(kind: AnyKind, before: Value | undefined, after: Value | undefined): boolean {
  switch (kind.kind) {
    case "counter": {
      const [one, two] = [Number(before ?? 0), Number(after ?? 0)];
      return Math.abs(two - one) > roundingMax * Math.max(Math.abs(one), Math.abs(two));
    }
    case "text":
      return before !== after;
    case "list":
    case "document":
      return !isEqual(before, after);
    case "table":
      return (after as { size: number }).size > (before as { size: number }).size;
    case "map": {
      const { of } = kind as MapKind<unknown, unknown>;
      const [was, is] = [before, after] as readonly Readonly<Record<string, Value>>[];
      return Object.keys(was!).some((key) => isAddedTo(of, was![key], is?.[key]));
    }
    default:
      return false;
  }
}

function isEqual(a: Value = null, b: Value = null): boolean {
  return sameValue(a, b);
}

function addsAgain(name: string, { kind }: AnyKind): DataError {
  const advice =
    kind === "table"
      ? "give each row the same key in every run, such as its index in the list"
      : "let it add only what is missing, such as state.total.add(wanted - state.total.value)";
  const problem = `migrate adds the same again when it runs again: ${advice}`;
  return new DataError("invalid_argument", name, problem);
}
