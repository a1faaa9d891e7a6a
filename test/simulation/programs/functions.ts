/**
 * The functions that run a program. Desks and tills run its generated handlers, and ledgers only
 * keep effects. Each key stores its effects in its state, where the judge finds them in the end.
 */
import { runInThisContext } from "node:vm";
import type * as main from "latticework";
import type { LatticeError, List, ListView, TaskContext, TaskEnd } from "latticework";
import { rootOf, type Claim, type Effect, type History, type Passed } from "./judge.ts";
import { isLease, type Job, type Program } from "./program.ts";
import { sourceOf } from "./source.ts";

/** It is short, so that work which misses it takes little virtual time. */
export const deadlineMs = 8_000;
/** This ledger keeps the effects of desks that expire. */
export const archive = "archive";

/** What handlers share with the test, outside the cluster. */
export interface World {
  /** The cluster's time at the program's start. */
  readonly startAt: number;
  readonly retried: Set<string>;
  readonly callIds: History["callIds"][number][];
  /** The time since the program's start. */
  now(): number;
  trace(line: string): void;
  began(tag: string): void;
}

type Input = { tag: string; value?: Passed; holdMs?: number; opensAt?: number };
type Entry = Omit<Effect, "key" | "place">;
type Begin = Pick<Job, "name" | "caller" | "key" | "startAt">;
type Targets = Record<"ledger" | "desk", unknown>;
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
}

/** One run of a generated handler. It makes the handler's calls, and notes them in its report. */
class Run {
  readonly report: Claim[] = [];
  readonly startAt: number;
  readonly #ctx: Context;
  readonly #targets: Targets;
  readonly #trace: (line: string) => void;

  constructor(ctx: Context, targets: Targets, startAt: number, trace: (line: string) => void) {
    this.#ctx = ctx;
    this.#targets = targets;
    this.startAt = startAt;
    this.#trace = trace;
  }

  /** Resolves with the place of the effect, or rejects if the ledger is not open yet. */
  async add(key: string, input: Input, options = {}): Promise<number> {
    const place = await this.#ask<number>(["ledger", key, options], "add", input);
    this.report.push({ tag: input.tag, value: input.value ?? null, place });
    return place;
  }

  /** Like `add`, but resolves with whether the ledger was open. */
  async take(key: string, input: Input): Promise<boolean> {
    const place = await this.#ask<number | false>(["ledger", key], "take", input);
    if (place !== false) this.report.push({ tag: input.tag, value: input.value ?? null, place });
    return place !== false;
  }

  async undo(key: string, tag: string): Promise<void> {
    await this.#ask(["ledger", key], "keep", { tag, amount: -1, value: null });
    this.report.splice(
      this.report.findIndex((claim) => claim.tag === tag),
      1,
    );
  }

  isOpen(opensAt: number): Promise<boolean> {
    return this.#ask(["ledger", "gate"], "isOpen", opensAt);
  }

  async call(key: string, input: Input): Promise<void> {
    const report = await this.#ask<Claim[]>(["desk", key], "run", input);
    this.report.push(...report, { tag: input.tag, value: input.value ?? null });
  }

  schedule(tag: string): string {
    this.report.push({ tag, value: null });
    return this.#ctx.schedule("run", { inMs: 50 }, { tag });
  }

  start(tag: string): string {
    const id = this.#ctx.start("work", { tag }, { onEnd: "retry" });
    this.report.push({ tag, value: id });
    return id;
  }

  has(tag: string): boolean {
    return this.report.some((claim) => claim.tag === tag);
  }

  mayHave(tag: string): void {
    this.report.push({ tag, value: null, isUnknown: true });
  }

  async #ask<T>(
    [target, key, options = {}]: readonly ["ledger" | "desk", string, object?],
    operation: string,
    input: unknown,
  ): Promise<T> {
    const call = `${target}/${key}.${operation}(${JSON.stringify(input)})`;
    this.#trace(`calls ${call}`);
    try {
      const result = await this.#ctx.get(this.#targets[target], key).with(options)[operation]!(
        input,
      );
      this.#trace(`  ${call} gives ${Array.isArray(result) ? "a report" : JSON.stringify(result)}`);
      return result as T;
    } catch (error) {
      this.#trace(`  ${call} fails: ${textOf(error)}`);
      throw error;
    }
  }
}

export function textOf(error: unknown): string {
  const { code = "an error", indeterminate, message } = error as Partial<LatticeError>;
  return `${code}${indeterminate === true ? ", indeterminate" : ""} (${String(message).slice(0, 160)})`;
}

/** @param product the package under test, which may be another release */
export function functionsOf(product: typeof main, program: Program, world: World) {
  const { crdt, defineFunction, event, on, transaction } = product;
  const bodies = runInThisContext(sourceOf(program)) as Record<
    string,
    (ctx: Context, run: Run) => Promise<void>
  >;
  const state = { effects: crdt.list<Entry>() };
  const queries = {
    effects: (ctx: { state: { effects: ListView<Entry> } }) => ctx.state.effects.toArray(),
  };
  /** These are set below. Handlers that named them directly would make their types circular. */
  const targets: Targets = { ledger: undefined, desk: undefined };
  let runCount = 0;

  async function run(untyped: unknown, { tag, value = null }: Input): Promise<Claim[]> {
    const ctx = untyped as Context;
    const name = `${tag}#${++runCount}`;
    const trace = (line: string): void => world.trace(`${name} ${line}`);
    const current = new Run(ctx, targets, world.startAt, trace);
    trace(`begins on ${ctx.key} with the callId ${String(ctx.callId)}`);
    world.began(tag);
    try {
      await bodies[tag]!(ctx, current);
    } catch (error) {
      trace(`throws ${textOf(error)}`);
      world.retried.add(rootOf(tag));
      throw error;
    }
    trace("returns");
    const entry = { tag, amount: 1, value, report: current.report };
    if (isLease(ctx.key)) ctx.send(targets.ledger, archive).keep(entry);
    else ctx.state.effects.push(entry);
    return current.report;
  }

  function keep(ctx: Pick<Context, "state">, entry: Entry): number {
    ctx.state.effects.push(entry);
    return ctx.state.effects.length;
  }

  async function take(
    ctx: Pick<Context, "state" | "callId"> & { sleep(ms: number): Promise<void> },
    { tag, value = null, holdMs, opensAt = -Infinity }: Input,
  ): Promise<number | false> {
    if (world.now() < opensAt) return false;
    if (ctx.callId !== undefined) world.callIds.push({ tag, value, id: ctx.callId });
    if (holdMs !== undefined) await ctx.sleep(holdMs);
    return keep(ctx, { tag, amount: 1, value });
  }

  const ledger = defineFunction({
    deadlineMs,
    state,
    handlers: {
      keep,
      take,
      add: async (ctx, input: Input) =>
        (await take(ctx, input)) || ctx.fail("failed_precondition", "not open yet"),
      isOpen: (_, opensAt: number) => world.now() >= opensAt,
      ping: () => true,
    },
    queries,
  });

  const origin = defineFunction({
    state,
    events: { due: event<{ tag: string; key: string }>() },
    handlers: {
      begin(ctx, { name: tag, caller, key }: Begin): void {
        if (caller === "event") ctx.emit("due", { tag, key });
        else (ctx as unknown as Context).send(targets.desk, key).run({ tag });
      },
    },
  });

  const desk = defineFunction({
    deadlineMs,
    state,
    follows: [on(origin.events.due, ({ key }) => key, "run")],
    tasks: {
      work: (task: TaskContext, { tag }: Input) =>
        task.call("run", { input: { tag, value: task.id } }),
    },
    handlers: {
      run,
      begin(ctx, { name: tag, caller, startAt }: Begin): void {
        const inMs = Math.max(1, Math.ceil(startAt - world.now()));
        if (caller === "timer") ctx.schedule("run", { inMs }, { tag });
        else if (caller === "task") ctx.start("work", { tag }, { onEnd: "retry" });
        else {
          ctx.state.effects.push({ tag, amount: 0, value: null });
          ctx.expireIn(inMs);
        }
      },
      retry(ctx, { id, status }: TaskEnd): void {
        if (status !== "failed") return;
        world.trace(`ctx.retryTask(${id})`);
        ctx.retryTask(id, { force: true });
      },
      ping: () => true,
    },
    queries,
    async onExpire(ctx) {
      await run(ctx, { tag: ctx.key.replace("lease-", "") });
    },
  });

  const till = defineFunction({
    deadlineMs,
    state,
    handlers: { run: transaction(run), ping: () => true },
    queries,
  });
  Object.assign(targets, { ledger, desk });
  return { ledger, origin, desk, till };
}
