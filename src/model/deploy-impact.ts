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
  /** Whether the running code has the same fault on these keys. */
  readonly isKnown?: boolean;
  readonly keyCount: number;
  readonly examples: readonly KeyExample[];
}

export type FindingType =
  /** The new code lacks the function. */
  | "hidden-function"
  /** The keys have data in a field that the new code lacks. */
  | "hidden-field"
  /** The running `migrate` has yet to fill a field that stays, but it or another field is removed. */
  | "outdated"
  /** The new code has a higher version, and new fields in place of filled ones, but no `migrate`. */
  | "unmigrated"
  /** The keys have a higher version than the new code, which lowers it when it writes them. */
  | "lowered"
  /** The keys already have the version of a changed `migrate`. */
  | "skipped"
  /** The keys have no expiry, and the new code adds a `ttlMs`, which is the detail. */
  | "expiring"
  | "migrated"
  /** A second run of `migrate` would change a field again. */
  | "repeated"
  /** The keys hold a field as another kind than the new code declares. */
  | "other-kind"
  | "migrate-failed"
  | "index-failed"
  /** The schema of a field rejects a stored value, even after `migrate`. */
  | "misfit"
  /** The schema of a field hides a stored column. */
  | "dropped"
  /** The schema of a field reads a stored value as another. */
  | "replaced"
  /** A stored value has another type than the new initial value, even after `migrate`. */
  | "mistyped"
  /** The keys have never written a value whose initial value is no longer `null`. */
  | "unwritten";

export interface KeyExample {
  readonly key: string;
  readonly error?: string;
  /** The state before and after `migrate`, as JSON with long fields cut short. */
  readonly before?: unknown;
  readonly after?: unknown;
}

/** An event of `deploy --check`. Only the last one has `impact`. */
export interface CheckProgress {
  readonly keyCount: number;
  readonly impact?: readonly Impact[];
}

/** The findings with which calls or searches fail. */
const failures: readonly FindingType[] = ["migrate-failed", "index-failed", "misfit", "other-kind"];
/** The findings with which calls succeed, but misread or damage what is stored. */
const damages: readonly FindingType[] = [
  "outdated",
  "unmigrated",
  "repeated",
  "dropped",
  "replaced",
  "mistyped",
];

/** Whether the code fails on a key, even if the running code does too. */
export function hasFailures({ findings }: Impact): boolean {
  return findings.some(({ type }) => failures.includes(type));
}

/** Whether a deploy is refused for what has been found so far. */
export function isRefused({ findings, danger }: Impact): boolean {
  return danger !== undefined || findings.some(isNewFault);
}

function isNewFault({ type, keyCount, isKnown }: Finding): boolean {
  return keyCount > 0 && isKnown !== true && (failures.includes(type) || damages.includes(type));
}
