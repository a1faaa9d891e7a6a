/** Where two states differ, for people: with the old value beside the new one. */

export interface Change {
  readonly path: readonly string[];
  /** `undefined` for what was added, and `after` for what was removed. */
  readonly before: unknown;
  readonly after: unknown;
}

/** Nobody reads more. */
export const changesMax = 100;

/** The first `changesMax` places in which two values of JSON differ. */
export function changesOf(before: unknown, after: unknown): readonly Change[] {
  const changes: Change[] = [];
  for (const change of walk([], before, after)) {
    if (changes.push(change) === changesMax) break;
  }
  return changes;
}

/** Whether it is an object or a list. */
export function isBranch(value: unknown): value is Readonly<Record<string, unknown>> {
  return typeof value === "object" && value !== null;
}

function* walk(path: readonly string[], before: unknown, after: unknown): Generator<Change> {
  if (!isBranch(before) || !isBranch(after) || Array.isArray(before) !== Array.isArray(after)) {
    if (before !== after) yield { path, before, after };
    return;
  }
  // Maps, since users' keys may be called `constructor`.
  const [old, now] = [new Map(Object.entries(before)), new Map(Object.entries(after))];
  for (const name of new Set([...old.keys(), ...now.keys()])) {
    yield* walk([...path, name], old.get(name), now.get(name));
  }
}
