/**
 * The functions that run a program. Some run its generated handlers, and the others only keep
 * effects. Each key stores its effects in its state, where the judge finds them in the end.
 */
import { runInThisContext } from "node:vm";
import type * as main from "latticework";
import type { LatticeError, List, ListView, TaskContext, TaskEnd } from "latticework";
import { seededRandom } from "../../../src/platform/seeded-random.ts";
import type { Claim, Effect, History } from "./judge.ts";
import { isLease, partsOf, type Job, type Program, type Step } from "./program.ts";
import { sourceOf } from "./source.ts";

/** It is short, so that work which misses it takes little virtual time. */
export const deadlineMs = 8_000;
/** This ledger keeps the effects of desks that expire. */
export const archive = "ledger/archive";

/** What handlers share with the test, outside the cluster. */
export interface World {
  /** The cluster's time at the program's start. */
  readonly startAt: number;
  readonly tallied: Claim[];
  readonly callIds: History["callIds"][number][];
  readonly refused: Set<string>;
  /** The time since the program's start. */
  now(): number;
  sleep(ms: number): Promise<void>;
  trace(line: string): void;
  began(tag: string): void;
}

/** Work that a handler starts gets its `stamp` from that handler. */
type Input = { tag: string; value?: Claim["value"]; holdMs?: number; stamp?: number };
type Options = { timeoutMs?: number; abortMs?: number; readFrom?: string };
type Entry = Omit<Effect, "key" | "place">;
type Begin = Omit<Job, "steps">;
type Handle = Record<string, (input: unknown) => Promise<unknown>>;

/** The part of `ctx` that is used here. Its handles have no types, because desks call desks. */
interface Context {
  readonly key: string;
  readonly callId: string | undefined;
  readonly state: { readonly effects: List<Entry> };
  get(target: unknown, key: string): { with(options: object): Handle };
  send(target: unknown, key: string): { keep(entry: Entry): void; run(input: Input): void };
  schedule(handler: string, when: { inMs: number }, input: Input): string;
  start(task: string, input: Input, options: { onEnd: string }): string;
  total(target: unknown, options: object): PromiseLike<{ count: number }>;
  find(target: unknown, where: object): { toArray(): Promise<unknown[]> };
  queryMany(target: unknown, keys: string[], query: string): Promise<number[]>;
  sleep(ms: number): Promise<void>;
  fail(code: string, message: string): never;
}

/** What all runs of a program's handlers share. */
interface Shared {
  readonly world: World;
  /** The functions by name. Handlers that named them directly would make their types circular. */
  readonly targets: Record<string, unknown>;
  stampCount: number;
}

/** One run of a generated handler. It makes the handler's calls, and notes them in its report. */
class Run {
  readonly report: Claim[] = [];
  readonly startAt: number;
  readonly stamp: number;
  readonly #ctx: Context;
  readonly #tag: string;
  readonly #shared: Shared;

  constructor(ctx: Context, tag: string, shared: Shared) {
    this.#ctx = ctx;
    this.#tag = tag;
    this.#shared = shared;
    this.startAt = shared.world.startAt;
    this.stamp = ++shared.stampCount;
  }

  async add(key: string, input: Input, options?: Options): Promise<void> {
    const claim = await this.ask<Claim>(key, "add", input, options);
    this.report.push(claim);
    if (key.startsWith("tally/")) this.#shared.world.tallied.push(claim);
  }

  async call(key: string, input: Input, options?: Options): Promise<void> {
    const { claim, report } = await this.ask<Outcome>(key, "run", input, options);
    this.report.push(...report, claim);
  }

  /** Asks a query for the number of a key's effects. */
  count(key: string, options?: Options): Promise<number> {
    return this.ask(key, "count", undefined, options);
  }

  /** Like `count`, but asks a handler. */
  peek(key: string): Promise<number> {
    return this.ask(key, "peek", undefined);
  }

  async book(key: string, tag: string, how: (Step & { type: "book" })["how"]): Promise<void> {
    const add = (): Promise<Claim> => this.ask(key, "add", { tag, holdMs: 30 });
    const early = how === "add, then total" ? await add() : undefined;
    const count = await this.#countBookings(how);
    this.trace(`counts ${count} bookings`);
    const among = how === "queryMany" ? "rotas" : "seats";
    this.report.push({ ...(early ?? (await add())), saw: { count, among } });
  }

  /** Runs branches in parallel. It waits for them all, so that the report is complete. */
  async all(branches: readonly (() => Promise<void>)[]): Promise<void> {
    const ends = await Promise.allSettled(branches.map((branch) => branch()));
    for (const end of ends) if (end.status === "rejected") throw end.reason;
  }

  refuse(): never {
    this.#shared.world.refused.add(this.#tag);
    return this.#ctx.fail("failed_precondition", "refused");
  }

  send(target: string, tag: string): void {
    const [name, key] = partsOf(target);
    this.#ctx.send(this.#shared.targets[name], key).run({ tag, stamp: this.stamp });
    this.report.push({ tag, stamp: this.stamp, value: null });
  }

  schedule(tag: string): string {
    const id = this.#ctx.schedule("run", { inMs: 50 }, { tag, stamp: this.stamp });
    this.report.push({ tag, stamp: this.stamp, value: null });
    return id;
  }

  start(tag: string): string {
    const id = this.#ctx.start("work", { tag, stamp: this.stamp }, { onEnd: "retry" });
    this.report.push({ tag, stamp: this.stamp, value: id });
    return id;
  }

  async ask<T>(target: string, operation: string, input: unknown, given?: Options): Promise<T> {
    const [name, key] = partsOf(target);
    const { abortMs, ...rest } = given ?? {};
    const options = abortMs === undefined ? rest : { signal: this.#abortIn(abortMs) };
    const call = `${target}.${operation}(${(input as Input | undefined)?.tag ?? ""})`;
    this.trace(`calls ${call}`);
    try {
      const handle = this.#ctx.get(this.#shared.targets[name], key).with(options);
      const result = await handle[operation]!(input);
      this.trace(`  ${call} gives ${operation === "run" ? "a report" : JSON.stringify(result)}`);
      return result as T;
    } catch (error) {
      this.trace(`  ${call} fails: ${textOf(error)}`);
      throw error;
    }
  }

  trace(line: string): void {
    this.#shared.world.trace(`${this.#tag}#${this.stamp} ${line}`);
  }

  async #countBookings(how: string): Promise<number> {
    const { ledger, seat } = this.#shared.targets;
    const where = { isTaken: true };
    if (how === "find") return (await this.#ctx.find(seat, where).toArray()).length;
    if (how !== "queryMany") return (await this.#ctx.total(seat, { where })).count;
    const counts = await this.#ctx.queryMany(ledger, ["rota-1", "rota-2"], "count");
    return counts[0]! + counts[1]!;
  }

  #abortIn(ms: number): AbortSignal {
    const controller = new AbortController();
    void this.#shared.world.sleep(ms).then(() => controller.abort());
    return controller.signal;
  }
}

/** What a generated handler returns: its own effect, and those of its calls. */
type Outcome = { claim: Claim; report: Claim[] };

export function textOf(error: unknown): string {
  const { code = "an error", indeterminate, message } = error as Partial<LatticeError>;
  return `${code}${indeterminate === true ? ", indeterminate" : ""} (${String(message).slice(0, 160)})`;
}

type Bodies = Record<string, (ctx: Context, run: Run) => Promise<void>>;

/** Compiles the generated handlers. Their clock and their chance follow the seed, but not the run. */
function bodiesOf(program: Program, world: World): Bodies {
  const make = runInThisContext(sourceOf(program)) as (date: object, math: object) => Bodies;
  return make(
    { now: () => world.startAt + world.now() },
    { random: seededRandom(program.seed, "Math.random"), floor: Math.floor },
  );
}

/** @param product the package under test, which may be another build */
export function functionsOf(product: typeof main, program: Program, world: World) {
  const { crdt, defineFunction, event, internal, on, transaction } = product;
  const bodies = bodiesOf(program, world);
  const shared: Shared = { world, targets: {}, stampCount: 0 };
  const state = { effects: crdt.list<Entry>() };
  type Reader = { state: { effects: ListView<Entry> } };
  const count = (ctx: Reader): number => ctx.state.effects.length;
  const queries = { effects: (ctx: Reader) => ctx.state.effects.toArray(), count };

  function idOf({ callId }: Pick<Context, "callId">, tag: string): string | null {
    if (callId !== undefined) world.callIds.push({ tag, id: callId });
    return callId ?? null;
  }

  async function perform(
    ctx: Context,
    { tag, value = null, stamp }: Input,
    store: (entry: Entry, run: Run) => unknown,
  ): Promise<Outcome> {
    const current = new Run(ctx, tag, shared);
    const callId = idOf(ctx, tag);
    current.trace(`begins on ${ctx.key} with the callId ${String(callId)}`);
    world.began(tag);
    try {
      await bodies[tag]!(ctx, current);
    } catch (error) {
      current.trace(`throws ${textOf(error)}`);
      throw error;
    }
    const claim = { tag, stamp: stamp ?? current.stamp, value };
    await store({ ...claim, callId, report: current.report }, current);
    current.trace("returns");
    return { claim, report: current.report };
  }

  function run(untyped: unknown, input: Input): Promise<Outcome> {
    const ctx = untyped as Context;
    return perform(ctx, input, (entry) => {
      if (!isLease(`desk/${ctx.key}`)) ctx.state.effects.push(entry);
      else ctx.send(shared.targets["ledger"], partsOf(archive)[1]).keep(entry);
    });
  }

  async function add(untyped: unknown, { tag, value = null, holdMs }: Input): Promise<Claim> {
    const ctx = untyped as Context;
    const claim = { tag, stamp: ++shared.stampCount, value };
    const callId = idOf(ctx, tag);
    if (holdMs !== undefined) await ctx.sleep(holdMs);
    ctx.state.effects.push({ ...claim, callId });
    return { ...claim, place: ctx.state.effects.length };
  }

  const keep = (ctx: Pick<Context, "state">, entry: Entry): void => {
    ctx.state.effects.push(entry);
  };
  const common = { deadlineMs, state, queries };
  const keeper = { ...common, handlers: { add, keep, peek: count } };
  const runner = { ...common, handlers: { run, peek: count } };

  const origin = defineFunction({
    state,
    events: { due: event<{ tag: string; key: string }>() },
    handlers: {
      begin(ctx, { name: tag, caller, key: target }: Begin): void {
        const [name, key] = partsOf(target);
        if (caller === "event") ctx.emit("due", { tag, key });
        else (ctx as unknown as Context).send(shared.targets[name], key).run({ tag });
      },
    },
  });

  const desk = defineFunction({
    ...common,
    follows: [on(origin.events.due, ({ key }) => key, "run")],
    tasks: {
      work: (task: TaskContext, input: Input) =>
        task.call("run", { input: { ...input, value: task.id } }),
    },
    handlers: {
      ...runner.handlers,
      begin(ctx, { name: tag, caller, startAt }: Begin): void {
        const inMs = Math.max(1, Math.ceil(startAt - world.now()));
        if (caller === "timer") ctx.schedule("run", { inMs }, { tag });
        else if (caller === "task") ctx.start("work", { tag }, { onEnd: "retry" });
        else {
          ctx.state.effects.push({ tag, stamp: 0, value: null, callId: null });
          ctx.expireIn(inMs);
        }
      },
      retry: internal((ctx, { id, status }: TaskEnd): void => {
        if (status !== "failed") return;
        world.trace(`ctx.retryTask(${id})`);
        ctx.retryTask(id, { force: true });
      }),
    },
    async onExpire(ctx) {
      await run(ctx, { tag: ctx.key.replace("lease-", "") });
    },
  });

  const clerk = defineFunction({
    deadlineMs,
    handlers: {
      run: (ctx, input: Input) =>
        perform(ctx as unknown as Context, input, (entry, current) =>
          current.ask(`ledger/${ctx.key}`, "keep", entry),
        ),
    },
  });

  const functions = {
    origin,
    desk,
    clerk,
    till: defineFunction({ ...common, handlers: { run: transaction(run), peek: count } }),
    kiosk: defineFunction({ ...runner, whenSplit: "serve" }),
    errand: defineFunction({ ...runner, deadlineMs: 120 }),
    ledger: defineFunction(keeper),
    cart: defineFunction({ ...keeper, whenSplit: "serve" }),
    tally: defineFunction({ ...keeper, autonomous: true }),
    seat: defineFunction({ ...keeper, index: { isTaken: ({ effects }) => effects.length > 0 } }),
  };
  Object.assign(shared.targets, functions);
  return functions;
}
