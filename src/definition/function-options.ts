/**
 * The options of a function, apart from its state and operations. Options planned for later
 * versions are refused by name, because an option that is ignored fails silently.
 */
import type { Acks, OwnAcks, WhenSplit } from "../model/acks.ts";
import { limits } from "../model/limits.ts";
import { acksRule, whenSplitRule } from "./checks/shared-rules.ts";
import { boolean, checkOptions, hidden, integer, invalid, milliseconds } from "./checks/options.ts";
import { timerDelayMsMax } from "./timers.ts";

/** The options of `defineFunction`, before defaults are applied. */
export interface FunctionOptions {
  /**
   * What a change must reach before its call is answered; see `Acks`. `"majority"` and 1 are faster,
   * but wait for no disk, so a crash of all nodes can lose the last calls. `"durable"` also applies to
   * the calls that this call awaits.
   * @default the `acks` option of the node: a majority of the owners, and their disks if they have any
   */
  readonly acks?: Acks | undefined;
  /**
   * What calls do when a majority of the key's owners is unreachable. With `"refuse"`, they fail
   * with `unavailable`, so that a rule such as "sell each seat once" always holds. With `"serve"`,
   * they run on the reachable copy, and their changes are merged later. Choose that for carts, votes,
   * documents and other state whose changes merge.
   * @default "refuse"
   */
  readonly whenSplit?: WhenSplit | undefined;
  /**
   * Whether the function stays outside its callers' transactions, as limiters, counters and audit logs
   * should. A call to it takes effect at once, is never undone, holds no lock for its caller, and may be
   * repeated if its caller runs again. Its handlers can send, but cannot call, search or claim.
   * @default false
   */
  readonly autonomous?: boolean | undefined;
  /**
   * Time limit of one call in milliseconds, including the wait for its turn: 1 … 300,000. Callers
   * can lower it, but not raise it. A synchronous endless loop cannot be interrupted.
   * @default 30,000
   */
  readonly deadlineMs?: number | undefined;
  /**
   * Whether clients can `watch()` the whole state, and read its `events()` and `broadcasts()`. If false,
   * they see only what queries return, and the broadcasts that `mayListen` allows.
   * Principals with the grants `observe` and `operate` always see the state.
   * @default true, but false if the cluster authenticates clients (`startNode({ auth })`)
   */
  readonly watchState?: boolean | undefined;
  /** Has no effect: a watched query always follows all that it has read. `false` is refused. */
  readonly watchReads?: boolean | undefined;
  /**
   * An entity expires this many milliseconds after its state last changed, 1 … ten years, and then
   * starts again with empty state. `ctx.expireIn` sets another time.
   * @default never
   */
  readonly ttlMs?: number | undefined;
  /**
   * Allows eviction when memory is short: the least recently used entities are deleted first,
   * without `onExpire`.
   * @default false: state is kept, and new keys are refused instead
   */
  readonly cache?: boolean | undefined;
  /** How many of its newest events each key keeps for readers, 0 … 50,000. @default 100 */
  readonly eventsKept?: number | undefined;
  /** The maximum age, in milliseconds, of the events that readers are shown. @default any age */
  readonly eventsKeptMs?: number | undefined;
  /** Version of the code, an integer ≥ 1: raise it whenever `migrate` has to run. @default 1 */
  readonly version?: number | undefined;
  /** One or two sentences that describe the function in tools. @default "" */
  readonly description?: string | undefined;
}

/** The argument of `defineFunction.with`. */
export interface FunctionDefaults extends FunctionOptions {
  /** Has no effect: every function is strict. `false` is refused. */
  readonly strict?: boolean | undefined;
}

/** A function's validated options, with defaults filled in. */
export interface FunctionSettings {
  /**
   * How many copies must hold a change before its call is answered; `undefined` uses the node's
   * setting.
   */
  readonly acks: OwnAcks | undefined;
  readonly whenSplit: WhenSplit;
  readonly autonomous: boolean;
  readonly deadlineMs: number;
  /**
   * Whether clients may watch the whole state; `undefined` uses the cluster's default
   * (`Registry.showsState`).
   */
  readonly watchState: boolean | undefined;
  /** How long an entity lives after its last change; `undefined` means forever. */
  readonly ttlMs: number | undefined;
  readonly cache: boolean;
  /** How many events each key keeps for readers; 100 if absent. */
  readonly eventsKept?: number | undefined;
  readonly eventsKeptMs?: number | undefined;
  readonly version: number;
  readonly description: string;
}

const descriptionLengthMax = 2_000;

/** The parts of a definition, which share one object with its options. */
const parts = {
  state: undefined,
  handlers: undefined,
  queries: undefined,
  onExpire: undefined,
  migrate: undefined,
  index: undefined,
  events: undefined,
  follows: undefined,
  documents: undefined,
  onEdit: undefined,
  mayListen: undefined,
  tasks: undefined,
};

const rules = {
  acks: acksRule,
  whenSplit: { ...whenSplitRule, default: "refuse" },
  autonomous: { ...boolean, default: false },
  deadlineMs: { ...milliseconds(limits.deadlineMsMax), default: limits.deadlineMsDefault },
  watchState: boolean,
  watchReads: undefined,
  ttlMs: milliseconds(timerDelayMsMax),
  cache: { ...boolean, default: false },
  eventsKept: integer(0, limits.eventsKeptMax),
  eventsKeptMs: milliseconds(timerDelayMsMax),
  version: { ...integer(1), wanted: "an integer ≥ 1", default: 1 },
  description: {
    wanted: `a string of ≤ ${descriptionLengthMax} characters`,
    accepts: (value: unknown): value is string =>
      typeof value === "string" && value.length <= descriptionLengthMax,
    got: hidden,
    default: "",
  },
};

/** Options about state, which a function without state does not take. */
export type StatefulOption =
  | "acks"
  | "whenSplit"
  | "autonomous"
  | "watchState"
  | "ttlMs"
  | "cache"
  | "eventsKept"
  | "eventsKeptMs"
  | "version";
type StatefulPart = "onExpire" | "index" | "events" | "follows" | "tasks" | "mayListen";
const ofState: readonly (StatefulOption | StatefulPart)[] = [
  "onExpire",
  "index",
  "events",
  "follows",
  "tasks",
  "mayListen",
  "eventsKept",
  "eventsKeptMs",
  "acks",
  "whenSplit",
  "autonomous",
  "watchState",
  "ttlMs",
  "cache",
  "version",
];
const planned = ["idleMs", "collaboration", "onCreate", "mcp"];

/**
 * Validates a function's options, and fills in the defaults.
 * @throws LatticeError `invalid_argument` for an unknown, not yet available or invalid option.
 */
export function checkFunctionOptions(options: FunctionOptions): FunctionSettings {
  const early = Object.keys(options).find((name) => planned.includes(name));
  if (early !== undefined) {
    const what = `${early} is not available in this version of latticework: leave it out`;
    throw invalid("defineFunction", what);
  }
  checkRetired("defineFunction", options);
  return checkOptions("defineFunction", options, { ...parts, ...rules }, "{ state, handlers }");
}

/**
 * Validates the argument of `defineFunction.with`, and returns the options that have an effect.
 * @throws LatticeError `invalid_argument`
 */
export function checkDefaults(defaults: FunctionDefaults): FunctionOptions {
  const where = "defineFunction.with";
  const known = { strict: undefined, strictAcks: undefined, ...rules };
  checkOptions(where, defaults, known, '{ acks: "durable" }');
  checkRetired(where, defaults);
  return withoutRetired(defaults);
}

/** The options that are gone or can no longer be turned off, each with advice for code that uses them. */
const retired = {
  strict:
    'every function is strict. Leave it out, and give whenSplit: "serve" to the functions that should serve on both sides of a split',
  watchReads:
    "a watched query always follows all that it has read. Leave it out, and call the query instead of watching it if it runs too often",
  strictAcks:
    "a number of copies that cannot be made is always refused. Leave it out, and give acks the number that you need",
};

function checkRetired(where: string, options: object): void {
  for (const [name, advice] of Object.entries(retired)) {
    const value = (options as Record<string, unknown>)[name];
    if (value === undefined) continue;
    // With "all", even `true` asked for something that only a number asks for now.
    if (name === "strictAcks") throw invalid(where, `${name} is gone: ${advice}`);
    if (value !== true) throw invalid(where, `${name} cannot be turned off: ${advice}`);
  }
}

/** Returns a copy of a definition or of defaults without the options that have no effect any more. */
export function withoutRetired<T extends object>(options: T): T {
  const kept = Object.entries(options).filter(([name]) => !Object.hasOwn(retired, name));
  return Object.fromEntries(kept) as T;
}

/** The options that only `undefined` turns off, so that it must override their defaults. */
const lifetimes = ["ttlMs", "eventsKeptMs"];

/** Fills in the options that `given` lacks. Those about state are filled in only if `hasState`. */
export function withDefaults<T extends FunctionOptions>(
  given: T,
  defaults: FunctionOptions,
  hasState: boolean,
): T {
  const skipped = hasState ? lifetimes.filter((name) => name in given) : ofState;
  const names = (Object.keys(defaults) as (keyof FunctionOptions)[]).filter(
    (name) => !skipped.some((one) => one === name),
  );
  return {
    ...given,
    ...Object.fromEntries(names.map((name) => [name, given[name] ?? defaults[name]])),
  };
}

/**
 * Checks that a stateless function uses no option that requires state.
 * @throws LatticeError `invalid_argument`
 */
export function checkStatelessOptions(
  options: FunctionOptions & Readonly<Partial<Record<StatefulPart, unknown>>>,
): void {
  const [wrong] = ofState.filter((name) => options[name] !== undefined);
  if (wrong === undefined) return;
  throw invalid(
    "defineFunction",
    `${wrong} is about state, which this function does not have: leave it out, or declare state`,
  );
}
