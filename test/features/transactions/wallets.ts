/** Wallets whose handlers follow a plan, so that a test can build any tree of calls. */
import {
  crdt,
  defineFunction,
  transaction,
  type HandlerContext,
  type LatticeError,
} from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

/** What one call does, in the order of these fields. */
export interface Plan {
  key: string;
  add?: number;
  waitMs?: number;
  calls?: Plan[];
  together?: Plan[];
  reads?: string[];
  lingerMs?: number;
  ends?: "refusing" | "throwing";
  /** Whether the caller catches the failure of this call. */
  isCaught?: boolean;
  /** Whether it calls `atomically` rather than `plainly`. */
  isAtomic?: boolean;
}

const state = { balance: crdt.counter() };

export const wallet = defineFunction({
  state,
  handlers: {
    add: (ctx, by: number) => ctx.state.balance.add(by),
    plainly: (ctx, plan: Plan): Promise<number> => follow(ctx, plan),
    atomically: transaction((ctx, plan: Plan): Promise<number> => follow(ctx, plan)),
  },
  queries: {
    balance: (ctx) => ctx.state.balance.value,
    plus: transaction(
      async (ctx, key: string): Promise<number> =>
        ctx.state.balance.value + (await ctx.get(wallet, key).balance()),
    ),
  },
});

async function follow(ctx: HandlerContext<typeof state>, plan: Plan): Promise<number> {
  const call = async (next: Plan): Promise<void> => {
    try {
      await ctx.get(wallet, next.key)[next.isAtomic ? "atomically" : "plainly"](next);
    } catch (error) {
      if (!next.isCaught) throw error;
    }
  };
  if (plan.add) ctx.state.balance.add(plan.add);
  if (plan.waitMs) await ctx.sleep(plan.waitMs);
  for (const next of plan.calls ?? []) await call(next);
  await Promise.all((plan.together ?? []).map(call));
  for (const key of plan.reads ?? []) await ctx.get(wallet, key).balance();
  if (plan.lingerMs) await ctx.sleep(plan.lingerMs);
  if (plan.ends === "refusing") ctx.fail("failed_precondition", "refused", { by: ctx.key });
  if (plan.ends === "throwing") throw new Error("a bug");
  return ctx.state.balance.value;
}

export const teller = defineFunction({
  handlers: {
    spread: transaction(async (ctx, keys: string[]) => {
      await Promise.all(keys.map((key) => ctx.get(wallet, key).add(1)));
    }),
    double: transaction(async (ctx, key: string) => {
      await ctx.get(wallet, key).add(await ctx.get(wallet, key).balance());
    }),
    forget: transaction((ctx, key: string) => void ctx.get(wallet, key).add(1)),
  },
  queries: { audit: transaction((ctx, keys: string[]) => ctx.queryMany(wallet, keys, "balance")) },
});

export const payment = (from: string, to: string, more?: Partial<Plan>): Plan => ({
  key: from,
  add: -1,
  calls: [{ key: to, add: 1 }],
  ...more,
});

export const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "ok",
    (error: unknown) => (error as LatticeError).code,
  );

export async function openWallets(options: { nodes?: number; dataDir?: boolean } = {}) {
  const cluster = await createTestCluster({
    functions: { wallet, teller },
    partitions: 8,
    ...options,
  });
  const get = (key: string) => cluster.client.get("wallet", key);
  const names = Array.from({ length: 99 }, (_, at) => `w${at}`);
  return {
    cluster,
    get,
    teller: cluster.client.get("teller", "main"),
    run: (plan: Plan) => get(plan.key).atomically(plan),
    balances: (keys: Iterable<string>) => Promise.all([...keys].map((key) => get(key).balance())),
    /** One key on each node. */
    spread: cluster.nodes.map(({ id }) =>
      names.find((key) => cluster.primaryOf("wallet", key) === id)!,
    ),
  };
}
