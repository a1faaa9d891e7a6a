/** Functions whose handlers run a script of the test, so that each test shows its own handlers. */
import {
  crdt,
  defineFunction,
  transaction,
  type HandlerContext,
  type LatticeError,
  type QueryContext,
  type StatelessContext,
} from "../../../src/entry/main.ts";
import { createTestCluster, type TestClusterOptions } from "../../../src/entry/testing.ts";

const state = { count: crdt.counter() };
export type Context = HandlerContext<typeof state>;
export type Script = (ctx: Context) => unknown;
type Result = Promise<string | number | undefined>;

const scripts: Script[] = [];

/** Returns the input with which a handler runs a script. */
export const script = (code: Script): number => scripts.push(code) - 1;

const run = (ctx: StatelessContext, id: number): Result => scripts[id]!(ctx as Context) as Result;
const add = (ctx: Context, by: number): void => ctx.state.count.add(by);
const queries = { count: (ctx: QueryContext<typeof state>) => ctx.state.count.value };
const handlers = { add, run };

export const deadlineMs = 10_000;
const define = defineFunction.with({ deadlineMs });

export const box = define({
  state,
  index: { count: (own) => own.count.value },
  handlers: { ...handlers, wrapped: transaction(run) },
  queries,
});
export const tally = define({ autonomous: true, state, handlers, queries });
export const cart = define({ whenSplit: "serve", state, handlers, queries });
export const relay = define({ handlers: { run } });
export const patient = define({ deadlineMs: 10 * deadlineMs, state, handlers });
export const functions = { box, tally, cart, relay, patient };

export const refuse = (ctx: Context): never => ctx.fail("failed_precondition", "no", { pin: 4711 });
export const codeOf = (error: unknown): string => (error as LatticeError).code;

/** A script that adds 1 to its own key, sleeps, and then ends as `end` does. */
export const adding = (sleepMs = 0, end?: Script): number =>
  script(async (ctx) => {
    ctx.state.count.add(1);
    if (sleepMs > 0) await ctx.sleep(sleepMs);
    return end?.(ctx);
  });

/** Starts a cluster, of three nodes unless the options say otherwise. */
export async function openScripts(options: Omit<TestClusterOptions<never>, "functions"> = {}) {
  const cluster = await createTestCluster({ functions, partitions: 8, ...options });
  const names = Array.from({ length: 99 }, (_, at) => `k${at}`);
  const at = (key: string) => cluster.client.get("box", key);
  /** Returns one key of a function on each node, in the order of the nodes. */
  const spreadOf = (name: keyof typeof functions) =>
    cluster.nodes.map(({ id }) => names.find((key) => cluster.primaryOf(name, key) === id)!) as [
      string,
      string,
      string,
    ];
  return Object.assign(cluster, {
    at,
    spreadOf,
    keys: spreadOf("box"),
    run: (key: string, code: Script) => at(key).run(script(code)),
    counts: (...keys: string[]) => Promise.all(keys.map((key) => at(key).count())),
    /** Waits without `ctx`, as for an outside service. */
    outside: (ms: number) => cluster.time.sleep(ms),
    /** Returns the virtual time that a call takes. */
    async msOf(call: () => Promise<unknown>): Promise<number> {
      const startedAt = cluster.time.now;
      await call();
      return cluster.time.now - startedAt;
    },
    failedSends: () => cluster.nodes.flatMap((node) => (node.isRunning ? node.failedSends() : [])),
  });
}
