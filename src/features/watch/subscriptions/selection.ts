/**
 * A selection is the watched part of an entity: its whole state, one field, or one query's result.
 * Its value, snapshot and differences are computed once for all watchers.
 */
import { encodeBase64 } from "../../../codec/base64.ts";
import type { EntityName } from "../../../model/ids.ts";
import type { Value } from "../../../model/value.ts";
import type { ChangeMessage, SnapshotMessage } from "../../../wire/messages.ts";
import { applyDifference, canTravel, differenceOf } from "../../../wire/difference.ts";
import { historyBytesMax, historyLengthMax } from "./limits.ts";
import type { Watcher } from "./watcher.ts";

/** Describes what a watch observes: an entity's state, one field, or a query. */
export interface SelectionTarget {
  readonly entity: EntityName;
  /**
   * The name of the watched field, or "" for the whole state. If `query` is set, the query's name.
   */
  readonly field: string;
  readonly query: boolean;
  /** Encoded input of the query; empty when there is none. */
  readonly input: Uint8Array;
  /**
   * The principal for whom the query runs, if its result depends on the caller. If `undefined`, all
   * watchers share the result.
   */
  readonly principal?: string | undefined;
  /** The minimum time between two updates, or 0 for no limit. */
  readonly minIntervalMs: number;
}

export interface Reading {
  readonly value: Value | undefined;
  /** Whether the value was read without a majority. */
  readonly degraded: boolean;
}

/**
 * Returns the key that identifies a selection (a watched state, field or query) within its entity.
 * The key includes the update interval, so only watchers with the same rate share a selection. A
 * throttled watcher thus gets one diff for all skipped changes, and a query runs no more often than
 * needed.
 */
export function selectionKey(target: SelectionTarget): string {
  const { field, query, input, principal, minIntervalMs } = target;
  const paced = `${minIntervalMs}:${field}`;
  if (!query) return paced;
  const shared = `${paced}?${encodeBase64(input)}`;
  return principal === undefined ? shared : `${shared}@${principal}`;
}

/** An array or an object. */
type Parts = Readonly<Record<string | number, Value>>;
/** The memory that an element or a property takes besides its value. */
const slotBytes = 8;

interface PastVersion {
  readonly version: string;
  readonly value: Value | undefined;
  /** The estimated memory that the value does not share with the next version. */
  readonly bytes: number;
}

export class Selection {
  target: SelectionTarget;
  /** Identifies this watched value among those of its entity (see `selectionKey`). */
  key: string;
  readonly watchers = new Set<Watcher>();
  /** The watchers that need an update, now or once the watched value has been recomputed. */
  readonly behind = new Set<Watcher>();
  /** Whether the entity has changed since the watched value was computed. */
  isStale = true;
  /** Whether the watched query is running now. */
  isRunning = false;
  /**
   * Whether the query turned out to read its caller's principal, so that watchers cannot share its
   * result.
   */
  isPersonal = false;
  /**
   * How many computations of the value have begun. `shownRun` is the number of the one that
   * produced the current value.
   */
  runCount = 0;
  shownRun = 0;
  /** The number of the run that gives the newest watcher its first value. That run reuses nothing. */
  firstRunOfNewest = 0;
  /**
   * How many timeouts since the query's last result were caused by its own code, or that of a query
   * that it calls.
   */
  stuckCount = 0;
  /** The earliest time to retry a query that could not run, in milliseconds of the node's clock. */
  retryAt = 0;
  /** The earliest time to send the next update. Urgent watchers are exempt. */
  nextUpdateAt = 0;
  /** Whether any watcher is waiting for its first value or for a sync. */
  hasUrgentWatcher = false;
  /**
   * The time at which this cached value is dropped because nobody watches it, or 0 while it has
   * watchers.
   */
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

  /** The version of the current value, or "" until the value is first computed. */
  get version(): string {
    return this.#version;
  }

  /** Whether the current value was read without a majority. */
  get isDegraded(): boolean {
    return this.#degraded;
  }

  /** The earliest time at which the value may next be computed or sent. */
  get notBeforeAt(): number {
    return this.hasUrgentWatcher ? this.retryAt : Math.max(this.retryAt, this.nextUpdateAt);
  }

  /** Makes this the selection of one principal. The caller must file it under its new key. */
  narrowTo(principal: string): void {
    this.target = { ...this.target, principal };
    this.key = selectionKey(this.target);
  }

  /**
   * Stores the recomputed watched value. Calls `newVersion` only if the value or its `degraded`
   * flag has changed.
   */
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
      // The difference is applied to the old value, so that all past versions share unchanged
      // parts.
      const next = applyDifference(this.#value, change.difference);
      this.#keepVersion(unsharedBytes(this.#value, next));
      this.#become(next, degraded, newVersion());
    }
    for (const watcher of this.watchers) this.behind.add(watcher);
  }

  /** Returns the diff or snapshot message that brings a watcher up to the current version. */
  messageFor(watcher: Watcher): SnapshotMessage | ChangeMessage {
    const { id, version: base } = watcher;
    const difference = this.#differenceFrom(base);
    const version = this.#version;
    const degraded = this.#degraded;
    return difference === undefined
      ? { type: "snapshot", id, version, degraded, value: this.#encodedValue() }
      : { type: "change", id, base, version, degraded, difference };
  }

  #keepVersion(bytes: number): void {
    const history = this.#history;
    if (history.push({ version: this.#version, value: this.#value, bytes }) > historyLengthMax)
      history.shift();
    let total = history.reduce((sum, past) => sum + past.bytes, 0);
    while (total > historyBytesMax && history.length > 1) total -= history.shift()!.bytes;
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

  /**
   * Returns the encoded difference from version `base` to the current value, or `undefined` if a
   * snapshot must be sent instead.
   */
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

/** Estimates the memory of those parts of a value that `next` does not have in the same place. */
function unsharedBytes(value: Value | undefined, next: Value | undefined): number {
  if (value === next) return 0;
  if (typeof value === "string" || value instanceof Uint8Array) return value.length;
  if (typeof value !== "object" || value === null) return 0;
  const [parts, nextParts] = [value, next] as [Parts, Parts | null | undefined];
  let bytes = 0;
  for (const key of Array.isArray(value) ? value.keys() : Object.keys(value))
    bytes += slotBytes + unsharedBytes(parts[key], nextParts?.[key]);
  return bytes;
}

function noChangeOf(value: Value | undefined): Value | undefined {
  return value === undefined ? undefined : [0, value];
}
