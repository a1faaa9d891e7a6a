/**
 * One key as plain data: what exports consist of, and imports. Part of the public types, so it mentions
 * no internal type but `Value`.
 */
import type { Value } from "../../model/value.ts";

export interface StateEntry {
  readonly function: string;
  readonly key: string;
  /** By field, as `watch` shows them; fields that nobody has written are missing. */
  readonly state: Readonly<Record<string, Value>>;
  readonly timers?: readonly StateTimer[];
  /** In milliseconds since the epoch, like all times here; `Infinity`: never, whatever its function says. */
  readonly expiresAt?: number;
  /**
   * When the key was changed last. It is only written where nothing has changed it later; without this
   * time, only where it does not exist.
   */
  readonly changedAt?: number;
}

/** A pending timer. */
export interface StateTimer {
  readonly id: string;
  /** The name of the handler that it runs. */
  readonly handler: string;
  readonly at: number;
  /** Its period in milliseconds; absent if it fires once. */
  readonly every?: number;
  readonly input?: Value;
  /** On whose behalf it was set. */
  readonly principal?: string;
  /** Set by `ctx.whileConnected`: it waits until this client has been away for so long. */
  readonly whileConnected?: { readonly client: string; readonly graceMs: number };
}

/** The same with all that a node knows of it, for backups. */
export interface ImageEntry {
  readonly function: string;
  readonly key: string;
  readonly image: Uint8Array;
  /** How many calls it has still to send. */
  readonly pendingSends?: number;
  /** The callers under whose names it sends them. Since backup format 2, like what follows. */
  readonly sends?: readonly string[];
  /** The callers of the sends that it remembers. */
  readonly receipts?: readonly string[];
  /** It may call other keys without being called, so it is restored last. */
  readonly active?: true;
}

export type AnyEntry = StateEntry | ImageEntry;
