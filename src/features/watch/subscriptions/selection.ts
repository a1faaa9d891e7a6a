/**
 * What is watched of an entity: its whole state, one field, or the result of one query. The value,
 * its encoded snapshot and every difference are computed once for all watchers.
 */
import type { EntityName } from "../../../model/ids.ts";
import type { Value } from "../../../model/value.ts";
import type { ChangeMessage, SnapshotMessage } from "../../../wire/messages.ts";
import { applyDifference, canTravel, differenceOf } from "../../../wire/difference.ts";
import { historyLengthMax } from "./limits.ts";
import type { Watcher } from "./watcher.ts";

/** What is watched. */
export interface SelectionTarget {
  readonly entity: EntityName;
  /** "" for the whole state, else a field; with `query` the name of a query. */
  readonly field: string;
  readonly query: boolean;
  /** Encoded input of the query; empty when there is none. */
  readonly input: Uint8Array;
  /** Whose result it is, where the query looks at who asks; `undefined`: everybody's. */
  readonly principal?: string | undefined;
  /** Least time between two updates; 0 for none. */
  readonly minIntervalMs: number;
}

export interface Reading {
  readonly value: Value | undefined;
  /** Served without a majority, which watchers are told. */
  readonly degraded: boolean;
}

/**
 * Tells the selections of one entity apart. Each interval has its own, so that a slow watcher gets
 * one difference however many changes it has skipped, and a query runs no more often than needed.
 */
export function selectionKey(target: SelectionTarget): string {
  const { field, query, input, principal, minIntervalMs } = target;
  const paced = `${minIntervalMs}:${field}`;
  if (!query) return paced;
  const shared = `${paced}?${input.join()}`;
  return principal === undefined ? shared : `${shared}@${principal}`;
}

interface PastVersion {
  readonly version: string;
  readonly value: Value | undefined;
}

export class Selection {
  readonly target: SelectionTarget;
  /** Its `selectionKey`. */
  readonly key: string;
  readonly watchers = new Set<Watcher>();
  /** Watchers that lack the current version, or will when it is computed. */
  readonly behind = new Set<Watcher>();
  /** The entity changed since `value` was computed. */
  isStale = true;
  /** The query is being run by the node. */
  isRunning = false;
  /** Found out by running it: the query looks at who asks, so that nobody can be shown this one. */
  isPersonal = false;
  /** How often computing `value` was begun, and which time gave the present one. */
  runCount = 0;
  shownRun = 0;
  /** A query that could not run is not run again before; milliseconds of the injected clock. */
  retryAt = 0;
  /** The next update is not sent before. A watcher's first value does not wait for that. */
  nextUpdateAt = 0;
  /** Some watcher waits for its first value. */
  hasNewWatcher = false;
  /** Kept without watchers until then; 0 while it has some. */
  lingersUntil = 0;
  #version = "";
  #value: Value | undefined;
  #degraded = false;
  #history: PastVersion[] = [];
  #snapshot: Uint8Array | undefined;
  readonly #differences = new Map<string, Uint8Array>();
  readonly #encode: (value: Value) => Uint8Array;

  constructor(target: SelectionTarget, encode: (value: Value) => Uint8Array) {
    this.target = target;
    this.key = selectionKey(target);
    this.#encode = encode;
  }

  /** "" until the value was computed for the first time. */
  get version(): string {
    return this.#version;
  }

  /** Nothing is computed or sent before. */
  get notBeforeAt(): number {
    return this.hasNewWatcher ? this.retryAt : Math.max(this.retryAt, this.nextUpdateAt);
  }

  /** Takes the newly computed value; `newVersion` is called only if it differs from the last one. */
  update({ value, degraded }: Reading, newVersion: () => string): void {
    this.isStale = false;
    if (this.#version === "") {
      this.#become(value, degraded, newVersion());
      return;
    }
    const change = changeBetween(this.#value, value);
    if (change === "none" && degraded === this.#degraded) return;
    if (change === "none" || change === "whole") {
      // Without a known difference everybody gets a snapshot.
      this.#history = [];
      this.#become(value, degraded, newVersion());
    } else {
      this.#history.push({ version: this.#version, value: this.#value });
      if (this.#history.length > historyLengthMax) this.#history.shift();
      // The difference is applied to the old value, so that all past versions share unchanged
      // parts.
      this.#become(applyDifference(this.#value, change.difference), degraded, newVersion());
    }
    for (const watcher of this.watchers) this.behind.add(watcher);
  }

  /** The message that brings a watcher from what it has to the current version. */
  messageFor(watcher: Watcher): SnapshotMessage | ChangeMessage {
    const { id, version: base } = watcher;
    const difference = this.#differenceFrom(base);
    const version = this.#version;
    const degraded = this.#degraded;
    return difference === undefined
      ? { type: "snapshot", id, version, degraded, value: this.#encodedValue() }
      : { type: "change", id, base, version, degraded, difference };
  }

  #become(value: Value | undefined, degraded: boolean, version: string): void {
    this.#value = value;
    this.#degraded = degraded;
    this.#version = version;
    this.#snapshot = undefined;
    this.#differences.clear();
  }

  #encodedValue(): Uint8Array {
    this.#snapshot ??= this.#value === undefined ? new Uint8Array(0) : this.#encode(this.#value);
    return this.#snapshot;
  }

  /** `undefined` if the watcher's version is no longer kept, or a snapshot is shorter. */
  #differenceFrom(base: string): Uint8Array | undefined {
    const known = this.#differences.get(base);
    if (known !== undefined) return known;
    const past = this.#history.find((entry) => entry.version === base);
    if (past === undefined) return undefined;
    const change = changeBetween(past.value, this.#value);
    if (change === "whole") return undefined;
    // Changed and changed back: an empty difference only carries the new version.
    const difference = change === "none" ? noChangeOf(this.#value) : change.difference;
    if (difference === undefined || !canTravel(difference)) return undefined;
    const bytes = this.#encode(difference);
    this.#differences.set(base, bytes);
    return bytes;
  }
}

function changeBetween(
  before: Value | undefined,
  after: Value | undefined,
): "none" | "whole" | { readonly difference: Value } {
  if (before === undefined || after === undefined) return before === after ? "none" : "whole";
  const difference = differenceOf(before, after);
  return difference === undefined ? "none" : { difference };
}

function noChangeOf(value: Value | undefined): Value | undefined {
  return value === undefined ? undefined : [0, value];
}
