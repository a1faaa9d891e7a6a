/** Users with unique addresses, in a test cluster. */
import {
  crdt,
  defineFunction,
  type LatticeError,
  type UniqueValue,
} from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";

type Values = UniqueValue | readonly UniqueValue[] | null;

export const user = defineFunction({
  whenSplit: "serve",
  state: { email: crdt.register<Values>(null), visits: crdt.counter() },
  handlers: {
    async take(ctx, email: Values) {
      await ctx.claim("email", email);
      ctx.state.email.set(email);
    },
    async slowly(ctx, plan: { claims: [string, string][]; ms: number; fails?: boolean }) {
      for (const [name, value] of plan.claims) {
        await ctx.claim(name, value);
        await ctx.sleep(plan.ms);
      }
      if (plan.fails === true) ctx.fail("failed_precondition", "on purpose");
    },
    async forgetful(ctx, { email, ms }: { email: string; ms: number }) {
      void ctx.claim("email", email);
      ctx.state.email.set(email);
      if (ms > 0) await ctx.sleep(ms);
    },
    async fallBack(ctx, when: "before" | "together") {
      const claimName = () => ctx.claim("name", "x");
      if (when === "before") void claimName();
      await outcomeOf(
        Promise.all([ctx.claim("email", "x"), ...(when === "together" ? [claimName()] : [])]),
      );
    },
    offer: (ctx, { to, email }: { to: string; email: string }): Promise<void> =>
      ctx.get(user, to).take(email),
    visit: (ctx) => ctx.state.visits.add(1),
    expire: (ctx, ms: number) => ctx.expireIn(ms),
    erase: (ctx) => ctx.delete(),
  },
  queries: {
    email: (ctx) => ctx.state.email.value,
    who: (ctx, email: string): Promise<string | undefined> => ctx.holderOf(user, "email", email),
  },
});

export const taken = { code: "already_exists" };

export const outcomeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "ok",
    (error: unknown) => (error as LatticeError).code,
  );

export async function openSite() {
  const cluster = await createTestCluster({ functions: { user }, partitions: 16 });
  const lone = cluster.node(cluster.primaryOf("user", "ann"));
  const others = cluster.nodes.filter(({ id }) => id !== lone.id);
  const ids = others.map(({ id }) => id);
  return {
    cluster,
    get: (key: string) => cluster.client.get("user", key),
    holder: (email: UniqueValue) => cluster.client.holderOf("user", "email", email),
    /** Cuts off the primary of `ann`, which is `lone`. */
    split: () => cluster.split([lone.id], ids),
    lone,
    other: others[0]!,
  };
}
