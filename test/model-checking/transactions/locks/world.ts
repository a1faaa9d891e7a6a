/**
 * Who holds a lock, and for how long: T1 and T10 to T12. No node fails here, and each key has a node
 * of its own. Instead calls, answers and reports are messages, which arrive late and in any order.
 */
import type { Attempt } from "../world.ts";

/** Keys 0 to 2 belong to one function. This key is the guard of that function. */
export const guard = 3;

/**
 * A statement of a handler. `own` changes the root's key as a plain handler. `poll` reads, and
 * sleeps and reads again until it finds a change. `upgrade` makes the guard's lock exclusive.
 */
export type Verb = "own" | "read" | "change" | "poll" | "guard" | "search" | "upgrade";

/** A call of the first key, whose handler calls the second in the same way, and so on. */
export type Statement = readonly [Verb, ...keys: number[]];

export interface Scenario {
  /** The handler of each transaction. The first is the oldest. */
  readonly handlers: readonly (readonly Statement[])[];
  /** Whether callers may give up a call, and go on. */
  readonly hasTimeouts?: boolean;
}

export interface Call {
  readonly attempt: Attempt;
  /** A change appends this name to the list that is its key's state. */
  readonly name: string;
  readonly verb: Verb;
  readonly keys: readonly number[];
  /** The calls that the caller had given up when it made this one. */
  readonly abandoned: readonly string[];
  /** Whether the caller has slept, and so goes to the end of the line. */
  readonly hasSlept: boolean;
  /** The state that the call has found at each of its keys so far. */
  readonly seen: readonly (readonly string[])[];
}

/** A message between the coordinator of an attempt and its branch at a key. */
export type Message = { readonly attempt: Attempt; readonly at: number } & (
  | { readonly type: "call" | "answer"; readonly call: Call }
  | { readonly type: "release"; readonly names: readonly string[] }
  | { readonly type: "wound" | "waits" | "waited" }
);

/** What one call holds at a key. */
export interface Hold {
  readonly name: string;
  mode: "shared" | "exclusive" | "none";
  /** The state that the call has left, if it has changed the key. */
  readonly state: readonly string[] | null;
}

export interface Branch {
  readonly attempt: Attempt;
  holds: Hold[];
  abandoned: string[];
  /** Whether the holder is a handler that has called nobody yet, and so cannot be wounded. */
  isPlain: boolean;
  hasReportedWound: boolean;
}

export interface Key {
  state: readonly string[];
  intent: { readonly attempt: Attempt; readonly state: readonly string[] } | null;
  branches: Branch[];
  waiting: Call[];
}

/** An attempt as its coordinator knows it. */
export interface Run {
  readonly attempt: Attempt;
  step: number;
  callCount: number;
  /** The name of the call whose answer the handler awaits. */
  open: string | null;
  isAsleep: boolean;
  /** The calls that were answered. Only their branches are known. */
  readonly answered: Call[];
  readonly abandoned: string[];
  /** The calls whose reads a sleep has made void. */
  slept: string[];
  isWounded: boolean;
  /** Reported starts of waits, less reported ends. A flag would not do, since reports overtake each other. */
  waitCount: number;
  /** Whether a call has really waited for a lock. Only the judge knows that. */
  hasWaited: boolean;
  foundNothing: boolean;
  isDecided: boolean;
}

export interface World {
  readonly keys: Key[];
  readonly runs: Run[];
  readonly messages: Message[];
  /** The states of the keys if each transaction ran alone, at the moment when it begins to prepare. */
  readonly serial: string[][];
  problem: string | null;
}

export function begin({ handlers }: Scenario): World {
  const keys = Array.from({ length: guard + 1 }, (): Key => ({
    state: [],
    intent: null,
    branches: [],
    waiting: [],
  }));
  const runs = handlers.map((_, transaction) => runOf(`${transaction}.0`));
  return { keys, runs, messages: [], serial: keys.map(() => []), problem: null };
}

export function runOf(attempt: Attempt): Run {
  return {
    attempt,
    step: 0,
    callCount: 0,
    open: null,
    isAsleep: false,
    answered: [],
    abandoned: [],
    slept: [],
    isWounded: false,
    waitCount: 0,
    hasWaited: false,
    foundNothing: false,
    isDecided: false,
  };
}

/** The run of an attempt, unless that has ended. */
export function runningOf({ runs }: World, attempt: Attempt): Run | undefined {
  return runs.find((run) => run.attempt === attempt && !run.isDecided);
}

export const isChange = (verb: Verb): boolean => verb === "own" || verb === "change";

/** Keeps the messages sorted by type and address, so that a search meets equal worlds only once. */
export function send({ messages }: World, message: Message): void {
  const addressOf = ({ type, attempt, at }: Message) => `${type} ${attempt} ${at}`;
  const next = messages.findIndex((other) => addressOf(other) > addressOf(message));
  messages.splice(next < 0 ? messages.length : next, 0, message);
}
