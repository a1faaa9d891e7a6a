/**
 * Timers: handlers that an entity will run later. They are ordinary state, a map of values by timer
 * id in an internal field, so replication, merging, deletes and images need no special code.
 */
import { sameValue } from "../../codec/same-value.ts";
import type { Calendar, Repetition } from "../../definition/timers.ts";
import { LatticeError } from "../../model/error.ts";
import type { WriterId } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { winner } from "../crdt/cell-entry.ts";
import { asCell, asDict, type StateNode } from "../crdt/dict-node.ts";
import { guessLocalAt, nextTimeOf } from "./calendar.ts";

export const timersMax = 256;
/** The separate limit, per entity, on timers that wait for a client to disconnect. */
export const leasesMax = 4_096;
/** The size limit for the inputs of all of an entity's timers together. */
export const timerInputBytesMax = 64 * 1024;

/** The settings of a timer: which handler it runs, when, and with what input. */
export interface TimerSetting {
  readonly id: string;
  /** The name of the handler that the timer runs. */
  readonly operation: string;
  /** When the timer is due, in milliseconds since the epoch. */
  readonly at: number;
  /**
   * The local time for which a calendar timer is due (`CalendarTime`). It keeps new rules of the zone
   * from repeating that run. An imported timer has none until it fires, nor has one of 0.8.0.
   */
  readonly localAt?: number | undefined;
  /** How the timer repeats, or `undefined` if it fires once. */
  readonly every: Repetition | undefined;
  /** The handler's encoded input. Empty if there is none. */
  readonly input: Uint8Array;
  /** The principal on whose behalf the timer was set, if any. */
  readonly principal?: string | undefined;
  /**
   * Keeps the timer from firing while `client` is connected, and for `graceMs` after it
   * disconnects.
   */
  readonly lease?: readonly [client: string, graceMs: number] | undefined;
}

/**
 * A stored timer, with the writer and sequence number of the commit that set it. These distinguish
 * it from other timers with the same id.
 */
export interface EntityTimer extends TimerSetting {
  readonly writer: WriterId;
  readonly sequence: number;
}

/** A limit on all timers of one entity together. */
export interface TimerLimit {
  /** What is limited, in the plural. */
  readonly what: string;
  readonly max: number;
  /** How much a timer counts toward the limit. */
  readonly sizeOf: (timer: TimerSetting) => number;
}

export const timerLimits: readonly TimerLimit[] = [
  { what: "timers", max: timersMax, sizeOf: ({ lease }) => (lease ? 0 : 1) },
  {
    what: "bytes of timer inputs",
    max: timerInputBytesMax,
    sizeOf: ({ lease, input }) => (lease ? 0 : input.length),
  },
  { what: "whileConnected handlers", max: leasesMax, sizeOf: ({ lease }) => (lease ? 1 : 0) },
];

/** How much some timers count toward a limit. */
export function totalOf({ sizeOf }: TimerLimit, timers: readonly TimerSetting[]): number {
  return timers.reduce((sum, timer) => sum + sizeOf(timer), 0);
}

export const noTimers: readonly EntityTimer[] = Object.freeze([]);

/** Caches long timer lists until they change, because every commit of their entity reads them. */
const lists = new WeakMap<object, { changeCount: number; timers: readonly EntityTimer[] }>();
const keptListMin = 16;

/** Decodes all timers in an entity's hidden timers field, sorted by due time. */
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

/** Looks up a timer by id in an entity's hidden timers field. */
export function timerIn(field: StateNode | undefined, id: string): EntityTimer | undefined {
  return timerOf(id, asDict(field)?.children.get(id));
}

/** Orders timers by when they are due, then by id. */
export function compareTimers(a: TimerSetting, b: TimerSetting): number {
  return a.at - b.at || (a.id < b.id ? -1 : 1);
}

/** Whether two timers have the same id and were set by the same commit. */
export function isSameTimer(a: EntityTimer, b: EntityTimer): boolean {
  return a.id === b.id && a.writer === b.writer && a.sequence === b.sequence;
}

type Timing = Pick<TimerSetting, "at" | "localAt">;

/**
 * When a repeating timer is next due after `now`: missed times are skipped.
 * @throws LatticeError `unavailable` if this node cannot read the timer's calendar
 */
export function nextDue({ at, localAt }: Timing, every: Repetition, now: number): Timing {
  if (typeof every === "number")
    return { at: at + every * (Math.max(0, Math.floor((now - at) / every)) + 1) };
  try {
    return nextTimeOf(every, Math.max(at, now), localAt ?? guessLocalAt(every, at));
  } catch (cause) {
    // The calendar was valid on the node that set it, so the timer waits for such a node.
    const what = `this node cannot read the calendar "${every.cron}" in ${every.timeZone}`;
    const advice = "upgrade Node.js if it lacks that time zone, or schedule the timer anew";
    throw new LatticeError("unavailable", `${what}: ${advice}`, { cause });
  }
}

/** Returns `timer` with the next time of `other`, if both have the same calendar. */
export function withTimeOf(timer: TimerSetting, other: TimerSetting): TimerSetting | undefined {
  if (typeof timer.every !== "object" || !sameValue(timer.every, other.every)) return undefined;
  return { ...timer, at: other.at, localAt: other.localAt };
}

/** The stored form of a timer. */
export function timerValue(timer: TimerSetting): Value {
  const { operation, at, localAt, every, input, principal, lease } = timer;
  return {
    operation,
    at,
    input,
    ...(every === undefined ? {} : { every }),
    ...(localAt === undefined ? {} : { localAt }),
    ...(principal === undefined ? {} : { principal }),
    ...(lease === undefined ? {} : { lease }),
  };
}

/** Decodes a stored timer. Returns `undefined` if this version does not recognize the value. */
export function readTimer(id: string, value: Value): TimerSetting | undefined {
  if (typeof value !== "object" || value === null) return undefined;
  const { operation, at, localAt, every, input, principal, lease } = value as Readonly<
    Record<string, Value | undefined>
  >;
  const isTimer =
    typeof operation === "string" &&
    typeof at === "number" &&
    (every === undefined || isRepetition(every)) &&
    input instanceof Uint8Array;
  if (!isTimer) return undefined;
  const plain = {
    id,
    operation,
    at,
    every,
    input,
    ...(typeof localAt === "number" && { localAt }),
  };
  const setting = typeof principal === "string" ? { ...plain, principal } : plain;
  return lease === undefined ? setting : { ...setting, lease: lease as TimerSetting["lease"] };
}

function isRepetition(value: Value): value is Repetition {
  if (typeof value === "number") return value > 0;
  const { cron, timeZone } = (value ?? {}) as Partial<Calendar>;
  return typeof cron === "string" && typeof timeZone === "string";
}

function timerOf(id: string, node: StateNode | undefined): EntityTimer | undefined {
  const cell = asCell(node);
  if (cell === undefined) return undefined;
  const { value, writer, sequence } = winner(cell);
  const setting = readTimer(id, value);
  return setting === undefined ? undefined : { ...setting, writer, sequence };
}
