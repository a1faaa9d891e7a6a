/**
 * Subscriptions that renew in the background, by plain handlers that `await ctx.get`. A run books one entry
 * at an account, then at busy keys that await each other, and sends it as a receipt when it commits.
 */
import type { HandlerContext } from "../../../src/definition/contexts.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { LatticeError } from "../../../src/model/error.ts";

export const triggers = ["timer", "repeating timer", "expiry", "task", "send"] as const;
export const stamps = ["none", "now", "random"] as const;

export interface Plan {
  /** The key of the subscription. */
  readonly id: string;
  readonly trigger: (typeof triggers)[number];
  /** What a run draws, and passes on as a part of its entry. */
  readonly stamp: (typeof stamps)[number];
  /** The time until the first run, and between two runs. A send does not wait. */
  readonly inMs: number;
  readonly runCount: number;
  readonly account: string;
  /** The busy keys. Each holds its key for `holdMs`, and then awaits the next. */
  readonly path: readonly string[];
  readonly holdMs: number;
}

/** Is told what the handlers meet, also in runs that never commit. */
export interface RenewalWitness {
  /** A run has charged its account, and is about to call the busy keys. */
  charged(plan: Plan): void;
  /** A run has made all its calls, and keeps their keys for a while. */
  served(plan: Plan): void;
  failed(plan: Plan, error: LatticeError): void;
}

interface Booking {
  readonly entry: string;
  readonly path: readonly string[];
  readonly holdMs: number;
}

/** The key of `till` that has the entries of the runs that committed. */
export const receiptsKey = "receipts";
export const renewalDeadlineMs = 10_000;
const timerId = "renewal";

export const tillState = { entries: crdt.map(crdt.counter()) };
const subscriptionState = { plan: crdt.register<Plan | null>(null), runs: crdt.counter() };

const till = defineFunction({
  state: tillState,
  deadlineMs: renewalDeadlineMs,
  handlers: {
    async book(ctx, { entry, path: [next, ...path], holdMs }: Booking): Promise<void> {
      if (holdMs > 0) await ctx.sleep(holdMs);
      if (next !== undefined) await ctx.get(till, next).book({ entry, path, holdMs });
      ctx.state.entries.at(entry).add(1);
    },
  },
});

export function renewalFunctions(witness: RenewalWitness) {
  const subscription = defineFunction({
    state: subscriptionState,
    deadlineMs: renewalDeadlineMs,
    tasks: {
      async run(task, inMs: number): Promise<void> {
        await task.sleep("until due", inMs);
        await task.call("renew", "renew");
      },
    },
    handlers: {
      begin(ctx, plan: Plan): void {
        const { trigger, inMs } = plan;
        ctx.state.plan.set(plan);
        if (trigger === "timer") ctx.schedule("renew", { id: timerId, inMs });
        else if (trigger === "repeating timer") ctx.schedule("renew", { id: timerId, every: inMs });
        else if (trigger === "expiry") ctx.expireIn(inMs);
        else if (trigger === "task") ctx.start("run", inMs);
        else ctx.send(subscription, ctx.key).renew();
      },
      cancel: (ctx): boolean => ctx.cancelTimer(timerId),
      async renew(ctx): Promise<void> {
        await charge(ctx, witness);
        ctx.state.runs.add(1);
        if (ctx.state.runs.value === ctx.state.plan.value!.runCount) ctx.cancelTimer(timerId);
      },
    },
    onExpire: (ctx) => charge(ctx, witness),
  });
  return { subscription, till };
}

/** An entry reads "ID RUN STAMP". */
async function charge(
  ctx: HandlerContext<typeof subscriptionState>,
  witness: RenewalWitness,
): Promise<void> {
  const plan = ctx.state.plan.value!;
  const { id, stamp, account, holdMs } = plan;
  const [first, ...path] = plan.path;
  const entry = `${id} ${ctx.state.runs.value} ${stamp === "none" ? "-" : ctx[stamp]()}`;
  try {
    await ctx.get(till, account).book({ entry, path: [], holdMs: 0 });
    witness.charged(plan);
    await ctx.get(till, first!).book({ entry, path, holdMs });
  } catch (error) {
    if (error instanceof LatticeError) witness.failed(plan, error);
    throw error;
  }
  witness.served(plan);
  await ctx.sleep(holdMs);
  ctx.send(till, receiptsKey).book({ entry, path: [], holdMs: 0 });
}
