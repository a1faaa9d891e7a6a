/** What other code would do to the stored data, as nodes report it to `deploy` and `rollback`. */

/** The impact on the keys of one function. */
export interface Impact {
  readonly function: string;
  /** The number of keys that were examined. */
  readonly keyCount: number;
  /** Whether all keys were examined. If not, a finding with no keys may apply to the others. */
  readonly isComplete: boolean;
  readonly findings: readonly Finding[];
  /** Why the examination was given up, if the code blocked a node or may have ended one. */
  readonly danger?: string;
}

/** Something that is true of `keyCount` keys. */
export interface Finding {
  readonly type: FindingType;
  /** A field, a version or the place of an error, depending on `type`. It never quotes data. */
  readonly detail: string;
  readonly keyCount: number;
  readonly examples: readonly KeyExample[];
}

export type FindingType =
  /** The new code lacks the function. */
  | "hidden-function"
  /** The keys have data in a field that the new code lacks. */
  | "hidden-field"
  /** The keys still need the running `migrate`, but it or a field is removed. */
  | "outdated"
  /** The keys have a higher version than the new code, which lowers it when it writes them. */
  | "lowered"
  /** The keys already have the version of a changed `migrate`. */
  | "skipped"
  /** The keys have no expiry, and the new code adds a `ttlMs`, which is the detail. */
  | "expiring"
  | "migrated"
  /** A second run of `migrate` would change a field again. */
  | "repeated"
  /** An index returns a value that it cannot hold. */
  | "unindexed"
  | "migrate-failed"
  | "index-failed"
  /** The schema of a field rejects a stored value, even after `migrate`. */
  | "misfit"
  /** A stored value has another type than the new initial value, even after `migrate`. */
  | "mistyped";

export interface KeyExample {
  readonly key: string;
  readonly error?: string;
  /** The state before and after `migrate`, as JSON with long fields cut short. */
  readonly before?: unknown;
  readonly after?: unknown;
}

/** All that a survey of the keys has found. */
export interface Surveyed {
  readonly impact?: readonly Impact[];
  /**
   * The findings of the type `mistyped`. They never fail a check, so they are not in `impact`.
   * Absent if there is nothing to say.
   */
  readonly types?: readonly Impact[];
}

/** An event of `deploy --check`. Only the last one has `impact`. */
export interface CheckProgress extends Surveyed {
  readonly keyCount: number;
}
