/** What a journal holds: the steps of a handler, and what the end of one run leaves to the next. */
import type { LatticeError } from "../../../model/error.ts";
import type { EntityName } from "../../../model/ids.ts";
import type { RandomState } from "../../../platform/seeded-random.ts";

/**
 * Only a `call` is deduplicated by its key, and has its answer stored. A `stateless` call and a `read`,
 * which is a query or a search, are made again in every run, and only keep their place in the order.
 */
export const stepKinds = ["call", "stateless", "read", "sleep"] as const;
export type StepKind = (typeof stepKinds)[number];

/** An effect is `possible` while the outcome is unknown, and if the callee failed after effects of its own. */
export const effects = ["none", "possible", "certain"] as const;
export type Effect = (typeof effects)[number];

/** How often a handler has read the time, and how many random values it has drawn. */
export type DrawCounts = readonly [readings: number, randoms: number];
export const noDraws: DrawCounts = [0, 0];

/** What a handler has asked for. */
export interface Request {
  readonly kind: StepKind;
  /** The called key, or "" for a search or a sleep. */
  readonly key: EntityName;
  readonly operation: string;
  /** The digest of a call's operation and input, or "" for other steps. */
  readonly digest: string;
}

/** Something that a handler has awaited from `ctx`. */
export interface Step extends Request {
  /** Tells identical requests apart. It is part of the name of a call. */
  readonly repeat: number;
  /** Counts the run's calls of the same key, from 1. */
  readonly ordinal: number;
  /** When the step was made, on a counter that also advances whenever the handler sees an outcome. */
  readonly madeAt: number;
  /** How often the handler had read the time before it made the step. */
  readonly readingCount: number;
  /** Whether the handler had drawn a random value before it made the step. */
  readonly hadRandom: boolean;
  /** When the handler saw the outcome, on the counter of `madeAt`; 0 if it has not. */
  seenAt: number;
  /** How much the handler had drawn when it saw the outcome. */
  drawn: DrawCounts;
  effect: Effect;
  /**
   * Whether the call came after a draw, and its handler has read `ctx.callId`. Other draws could change
   * that id, which an outside service may know, so later runs keep the draws even if the call has changed nothing.
   */
  pinsDraws: boolean;
  /** The encoded result or the error of a call. A large result that the callee has recorded is left out. */
  answer: Uint8Array | LatticeError | undefined;
}

/** What a run has observed, and a later run is to observe again. */
export interface Script {
  /** The steps in the order in which they were made. */
  readonly steps: readonly Step[];
  readonly seed: RandomState | undefined;
  /** The readings of `ctx.now`, as pairs of a time and how often it was read. */
  readonly readings: readonly number[];
}

/** What failed runs leave to their retries. It stays the same until another run fails. */
export interface Retry {
  /** The calls whose effects stand, and that came before a failure, so that a retry should make them too. */
  readonly expected: readonly Step[];
  /** The other calls whose effects stand, such as one that has logged a failure, and those that pin their draws. */
  readonly others: readonly Step[];
  /** How often the calls of each key have been given new names, as they are when its effects have been undone. */
  readonly epochs: ReadonlyMap<EntityName, number>;
  /** What gives a retry the draws of the failed run, if an effect that stands came after one. */
  readonly fallback: Script | undefined;
  /** What the retry has had to take from the fallback: 0 nothing, 1 the draws, 2 also the answers. */
  readonly fallbackLevel: number;
  /** The functions and operations that the failed run has only read from, whatever their input was. */
  readonly tried: readonly string[];
  /** Whether the outcome of some step explains the failure. */
  readonly isExplained: boolean;
  /** Whether the failed run had the old time, which may be why it has failed. */
  readonly mayNeedNewTime: boolean;
}

/** How the next run begins. It is stored when a run ends without success, and replaces all earlier notes. */
export interface Opening {
  readonly script: Script;
  readonly retry: Retry | undefined;
  /** Whether the journal knows of every call that earlier runs may have made. */
  readonly isComplete: boolean;
  /** Whether the script is that of a failed run whose undo has yet to be finished. */
  readonly isUndoing: boolean;
  /** How many runs in a row were still replaying at their deadline. */
  readonly stallCount: number;
}

export const emptyScript: Script = { steps: [], seed: undefined, readings: [] };

/** Is the same for identical requests. */
export function labelOf({ kind, key, operation, digest }: Request): string {
  return kind === "call" ? `${digest} ${key}` : `${kind} ${operation} ${key}`;
}

/** Identifies a step in every run. */
export function idOfStep(step: Step): string {
  return `${step.repeat} ${labelOf(step)}`;
}

/** Names the function and the operation of a call, which stay when its key or its input changes. */
export function handlerOf({ key, operation }: Request): string {
  return `${key.slice(0, key.indexOf("/"))} ${operation}`;
}

/** Whether a step is a call that has, or may have, changed something. */
export function mayStand({ kind, effect }: Step): boolean {
  return kind === "call" && effect !== "none";
}

/** Whether a later run that makes this call again must give it the same input. */
export function isBinding(step: Step): boolean {
  return mayStand(step) || step.pinsDraws;
}

export function followsDraw({ readingCount, hadRandom }: Step): boolean {
  return readingCount > 0 || hadRandom;
}

export function errorOf({ answer }: Step): LatticeError | undefined {
  return answer === undefined || ArrayBuffer.isView(answer) ? undefined : answer;
}

/** Names the key and the operation of a step, which stay when its input changes. */
export function targetOf({ key, operation }: Request): string {
  return `${operation} ${key}`;
}
