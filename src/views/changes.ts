/** Finds the differences between two states for display, each with its old and new value. */

export interface Change {
  readonly path: readonly string[];
  /** The old value, or `undefined` if the value was added. */
  readonly before: unknown;
  readonly after: unknown;
}

/** The maximum number of state differences that are listed. */
export const changesMax = 100;

/** Lists the differences between two JSON values, up to `changesMax` of them. */
export function changesOf(before: unknown, after: unknown): readonly Change[] {
  const changes: Change[] = [];
  for (const change of walk([], before, after)) {
    if (changes.push(change) === changesMax) break;
  }
  return changes;
}

/** Whether a value is an object or an array. */
export function isBranch(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}

function* walk(path: readonly string[], before: unknown, after: unknown): Generator<Change> {
  if (!isBranch(before) || !isBranch(after) || Array.isArray(before) !== Array.isArray(after)) {
    if (before !== after) yield { path, before, after };
    return;
  }
  // Use maps, because a user's key may be named `constructor`.
  const [old, now] = [new Map(Object.entries(before)), new Map(Object.entries(after))];
  for (const name of new Set([...old.keys(), ...now.keys()])) {
    yield* walk([...path, name], old.get(name), now.get(name));
  }
}
