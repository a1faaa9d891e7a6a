/**
 * Timers: handlers that an entity will run later. They are ordinary state, a map of values by timer
 * id in an internal field, so replication, merging, deletes and images need no special code.
 */
import { LatticeError } from "../../model/error.ts";
import type { WriterId } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { winner } from "../crdt/cell-entry.ts";
import { asCell, asDict, type StateNode } from "../crdt/dict-node.ts";

export const timersMax = 256;
/** Timers with a lease, which do not count among the others. */
export const leasesMax = 4_096;
/** Most bytes of the inputs of all timers together. */
export const timerInputBytesMax = 64 * 1024;

/** A timer as it is set. */
export interface TimerSetting {
  readonly id: string;
  /** The handler that it runs. */
  readonly operation: string;
  /** When it is due, in milliseconds since the epoch. */
  readonly at: number;
  /** Its period in milliseconds; `undefined`: it is due once. */
  readonly every: number | undefined;
  /** Encoded; empty for none. */
  readonly input: Uint8Array;
  /** On whose behalf it was set; absent for nobody's. */
  readonly principal?: string | undefined;
  /** It waits while this client is connected, and for a while after. */
  readonly lease?: readonly [client: string, graceMs: number] | undefined;
}

/** A timer that was set. The commit that set it distinguishes it from others with the same id. */
export interface EntityTimer extends TimerSetting {
  readonly writer: WriterId;
  readonly sequence: number;
}

export const noTimers: readonly EntityTimer[] = Object.freeze([]);

/** Long lists are kept until they change: every commit of their entity asks for them. */
const lists = new WeakMap<object, { changeCount: number; timers: readonly EntityTimer[] }>();
const keptListMin = 16;

/** All timers in the field of timers, the next one first. */
export function timersIn(field: StateNode | undefined): readonly EntityTimer[] {
  const children = asDict(field)?.children;
  if (children === undefined) return noTimers;
  const { changeCount, size } = children;
  const kept = size < keptListMin ? undefined : lists.get(children);
  if (kept?.changeCount === changeCount) return kept.timers;
  const timers: EntityTimer[] = [];
  for (const [id, node] of children) {
    const timer = timerOf(id, node);
    if (timer !== undefined) timers.push(timer);
  }
  if (size >= keptListMin) lists.set(children, { changeCount, timers });
  return timers.sort(compareTimers);
}

/** One timer in the field of timers. */
export function timerIn(field: StateNode | undefined, id: string): EntityTimer | undefined {
  return timerOf(id, asDict(field)?.children.get(id));
}

/** Orders timers by when they are due, then by id. */
export function compareTimers(a: TimerSetting, b: TimerSetting): number {
  return a.at - b.at || (a.id < b.id ? -1 : 1);
}

/** Whether both were set by the same commit. */
export function isSameTimer(a: EntityTimer, b: EntityTimer): boolean {
  return a.id === b.id && a.writer === b.writer && a.sequence === b.sequence;
}

/** When a periodic timer is next due after `now`: missed periods are skipped. */
export function nextDueAt(at: number, every: number, now: number): number {
  return at + every * (Math.max(0, Math.floor((now - at) / every)) + 1);
}

/** The stored form of a timer. */
export function timerValue({ operation, at, every, input, principal, lease }: TimerSetting): Value {
  return {
    operation,
    at,
    input,
    ...(every === undefined ? {} : { every }),
    ...(principal === undefined ? {} : { principal }),
    ...(lease === undefined ? {} : { lease }),
  };
}

/** @returns `undefined` for a value that this version does not recognize as a timer */
export function readTimer(id: string, value: Value): TimerSetting | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const { operation, at, every, input, principal, lease } = value as Readonly<
    Record<string, Value | undefined>
  >;
  const isTimer =
    typeof operation === "string" &&
    typeof at === "number" &&
    (every === undefined || (typeof every === "number" && every > 0)) &&
    input instanceof Uint8Array;
  if (!isTimer) return undefined;
  const plain = { id, operation, at, every, input };
  const setting = typeof principal === "string" ? { ...plain, principal } : plain;
  return lease === undefined ? setting : { ...setting, lease: lease as TimerSetting["lease"] };
}

/**
 * @throws LatticeError `overloaded` if so many timers, with inputs of so many bytes, are not
 *   allowed.
 */
export function checkTimerRoom(count: number, inputBytes: number): void {
  if (count <= timersMax && inputBytes <= timerInputBytesMax) return;
  const full =
    count > timersMax ? `${timersMax} timers` : `timers with ${timerInputBytesMax} bytes of inputs`;
  throw new LatticeError(
    "overloaded",
    `${full} are already set on this entity: cancel some, or spread them over more keys`,
  );
}

function timerOf(id: string, node: StateNode | undefined): EntityTimer | undefined {
  const cell = asCell(node);
  if (cell === undefined) return undefined;
  const { value, writer, sequence } = winner(cell);
  const setting = readTimer(id, value);
  return setting === undefined ? undefined : { ...setting, writer, sequence };
}
