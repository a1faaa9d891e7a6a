/**
 * One key of an export or import, as plain data. These types are public, so they mention no
 * internal type but `Value`.
 */
import type { RowKey } from "../../definition/table.ts";
import type { Value } from "../../model/value.ts";

export interface StateEntry {
  readonly function: string;
  readonly key: string;
  /**
   * The function's `version` that the state fits, from which `migrate` continues after an import.
   * Exports leave out version 1.
   * @default 1
   */
  readonly version?: number;
  /** The state by field, as `watch` shows it. Fields that were never written are omitted. */
  readonly state: Readonly<Record<string, Value>>;
  /** The rows of each table, as `[key, value]` pairs. In `state`, a table shows only its size. */
  readonly rows?: Readonly<Record<string, readonly (readonly [RowKey, Value])[]>>;
  /** The key's unique values, by name. Without this, an import leaves them as they are. */
  readonly claims?: Readonly<Record<string, readonly (string | number)[]>>;
  readonly timers?: readonly StateTimer[];
  /**
   * When the key expires, in milliseconds since the epoch. `Infinity` means never, regardless of
   * the function's `ttlMs`.
   */
  readonly expiresAt?: number;
  /**
   * When the key last changed, in milliseconds since the epoch. An import does not overwrite a
   * later change. Without this time, the key is imported only if it does not exist, or no longer.
   */
  readonly changedAt?: number;
}

export type StateRow = readonly [RowKey, Value];

/** An entry whose rows may be decoded or parsed only as they are iterated. */
export interface LazyEntry extends Omit<StateEntry, "rows"> {
  readonly rows?: Readonly<Record<string, Iterable<StateRow>>>;
}

/** A pending timer. */
export interface StateTimer {
  readonly id: string;
  /** The name of the handler that the timer runs. */
  readonly handler: string;
  readonly at: number;
  /** The timer's period in milliseconds. Absent unless it was set with `every`. */
  readonly every?: number;
  /** The timer's cron expression. Absent unless it was set with `cron`. */
  readonly cron?: string;
  /** The time zone of `cron`. @default "UTC" */
  readonly timeZone?: string;
  readonly input?: Value;
  /** The principal on whose behalf the timer was set. */
  readonly principal?: string;
  /**
   * Set by `ctx.whileConnected`: the timer fires once this client has been disconnected for
   * `graceMs`.
   */
  readonly whileConnected?: { readonly client: string; readonly graceMs: number };
}

/** One key of a backup, with everything that a node stores for it in encoded form. */
export interface ImageEntry {
  readonly function: string;
  readonly key: string;
  readonly image: Uint8Array;
  /** The number of calls that wait in the key's outbox. */
  readonly pendingSends?: number;
  /** The caller ids under which the key's pending sends are delivered. Added in backup format 2. */
  readonly sends?: readonly string[];
  /**
   * The caller ids of received sends that the key has deduplication records for, and the names of
   * its lasting records that have not ended. Added in backup format 2.
   */
  readonly receipts?: readonly string[];
  /**
   * Set if the key may call other keys without being called, so that it is restored last. Added in
   * backup format 2.
   */
  readonly active?: true;
  /** Set if the image holds a table. Added in backup format 3. */
  readonly tables?: true;
}

export type AnyEntry = LazyEntry | ImageEntry;
