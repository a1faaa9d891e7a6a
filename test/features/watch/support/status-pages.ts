/** A simulated cluster with pages that show many monitors, and a record of the queries that run. */
import type { Client } from "../../../../src/entry/client.ts";
import {
  crdt,
  defineFunction,
  transaction,
  type LatticeError,
} from "../../../../src/entry/main.ts";
import { watchFeature } from "../../../../src/features/watch/feature.ts";
import { VirtualCluster } from "../../../node/support/virtual-cluster.ts";

/** The queries of monitors and groups that have run, as their keys. */
const ran: string[] = [];
const counted = <T>(key: string, result: T): T => (ran.push(key), result);
/** An outside service, whose changes no node learns of. */
export const service = { value: 0 };
/** Lets a test hold a run of `checkedLast`. */
export const pause = { ended: Promise.resolve() };

/** It is called `ledger`, so that `keyLedBy` finds its keys. */
const ledger = defineFunction({
  state: { beats: crdt.counter() },
  index: { isUp: (state) => state.beats.value > 0 },
  handlers: {
    beat: (ctx) => ctx.state.beats.add(1),
    expireIn: (ctx, ms: number) => ctx.expireIn(ms),
    remove: (ctx) => ctx.delete(),
  },
  queries: {
    beats: (ctx) => counted(ctx.key, ctx.state.beats.value),
    times: (ctx, factor: number) => counted(ctx.key, factor * ctx.state.beats.value),
    boxed: (ctx) => counted(ctx.key, { list: [ctx.state.beats.value], bytes: Uint8Array.of(0) }),
    clock: (ctx) => counted(ctx.key, ctx.now()),
    signed: (ctx) => counted(ctx.key, `${ctx.state.beats.value} for ${ctx.caller.principal}`),
    needed: (ctx) => counted(ctx.key, ctx.state.beats.value) || ctx.fail("not_found", "no beat"),
    padded: (ctx) => counted(ctx.key, `${ctx.state.beats.value}`.padEnd(20_000)),
    nothing: (ctx) => counted(ctx.key, undefined),
    outside: (ctx) => counted(ctx.key, service.value),
  },
});

const group = defineFunction({
  state: { keys: crdt.register<string[]>([]) },
  handlers: { list: (ctx, keys: string[]) => ctx.state.keys.set(keys) },
  queries: {
    many: (ctx) => counted(ctx.key, ctx.queryMany(ledger, ctx.state.keys.value, "beats")),
    each: (ctx) =>
      counted(
        ctx.key,
        Promise.all(ctx.state.keys.value.map((key) => ctx.get(ledger, key).beats())),
      ),
    up: (ctx) => counted(ctx.key, ctx.find(ledger, { isUp: true }).page({ query: "beats" })),
    clocks: (ctx) => counted(ctx.key, ctx.queryMany(ledger, ctx.state.keys.value, "clock")),
    outside: (ctx) => counted(ctx.key, ctx.queryMany(ledger, ctx.state.keys.value, "outside")),
    async inTurn(ctx) {
      let sum = 0;
      for (const key of ctx.state.keys.value) sum += await ctx.get(ledger, key).beats();
      return counted(ctx.key, sum);
    },
    caught: (ctx) =>
      counted(
        ctx.key,
        ctx.queryMany(ledger, ["absent"], "needed").catch(() => "none"),
      ),
    atOnce: transaction((ctx) => ctx.queryMany(ledger, ctx.state.keys.value, "beats")),
    clocksAtOnce: transaction((ctx) => ctx.queryMany(ledger, ctx.state.keys.value, "clock")),
  },
});

type GroupQuery =
  "many" | "each" | "up" | "clocks" | "outside" | "inTurn" | "caught" | "atOnce" | "clocksAtOnce";

const page = defineFunction({
  queries: {
    many: (ctx, keys: string[]) => ctx.queryMany(ledger, keys, "beats"),
    each: (ctx, keys: string[]) => Promise.all(keys.map((key) => ctx.get(ledger, key).beats())),
    padded: async (ctx, keys: string[]) =>
      (await ctx.queryMany(ledger, keys, "padded")).map(Number),
    signed: (ctx, keys: string[]) => ctx.queryMany(ledger, keys, "signed"),
    nothing: async (ctx, keys: string[]) => (await ctx.queryMany(ledger, keys, "nothing")).length,
    atOnce: transaction((ctx, keys: string[]) => ctx.queryMany(ledger, keys, "beats")),
    /** Shows the monitor `tick`, and a query of each group. */
    async groups(ctx, { keys, query }: { keys: string[]; query: GroupQuery }) {
      const shown = keys.map((key): Promise<unknown> => ctx.get(group, key)[query]());
      return JSON.stringify(await Promise.all([ctx.get(ledger, "tick").beats(), ...shown]));
    },
    async scaled(ctx, keys: string[]) {
      const factor = await ctx.get(ledger, "tick").beats();
      return ctx.queryMany(ledger, keys, "times", factor);
    },
    caught: (ctx, keys: string[]) =>
      Promise.all(
        keys.map((key) =>
          ctx
            .get(ledger, key)
            .needed()
            .catch((error: unknown) => (error as LatticeError).code),
        ),
      ),
    async changing(ctx) {
      const tick = await ctx.get(ledger, "tick").beats();
      const boxes = [await ctx.get(ledger, "m0").boxed()];
      boxes.push(...(await ctx.queryMany(ledger, ["m1"], "boxed")));
      const length = ({ list, bytes }: (typeof boxes)[0]) => list.push(0) + ++bytes[0]!;
      return [tick, ...boxes.map(length)];
    },
    /** Reads a secret after a pause, and only then checks the ban, which is safe without a snapshot. */
    async checkedLast(ctx, { ban, secret }: { ban: string; secret: string }) {
      await ctx.queryMany(ledger, ["tick", "m0"], "beats");
      await pause.ended;
      const shown = await ctx.get(ledger, secret).times(await ctx.get(ledger, "tick").beats());
      if ((await ctx.get(ledger, ban).beats()) > 0) ctx.fail("permission_denied", "banned");
      return shown;
    },
    async guarded(ctx, { ban, secret }: { ban: string; secret: string }) {
      if ((await ctx.get(ledger, ban).beats()) > 0) ctx.fail("permission_denied", "banned");
      return ctx.get(ledger, secret).beats();
    },
  },
});

export const functions = { ledger, group, page };

export const monitors = (count: number): string[] =>
  Array.from({ length: count }, (_, at) => `m${at}`);

/** Starts three nodes, and a client whose watches of `page` are hosted by the node `a`. */
export async function statusPages(cluster = new VirtualCluster()) {
  const grants = [{ may: ["call", "query", "watch", "list"] }] as const;
  cluster.settings = {
    functions,
    partitionCount: 16,
    auth: ({ token = "" }) => ({ id: token, grants }),
  };
  await cluster.form(["a", "b", "c"]);
  let clientCount = 0;
  const connect = async (auth: string) => {
    const made = await cluster.client(`client-${clientCount++}`, ["a"], { direct: false, auth });
    return made as unknown as Client<typeof functions>;
  };
  const client = await connect("ann");
  await cluster.sleep(3_000);
  const featureAt = (host: string) => cluster.node(host).parts.feature(watchFeature)!;
  const beat = (key: string) => cluster.settled(client.get("ledger", key).beat());
  /** Returns the keys whose queries run because of an action. */
  const runsOf = async (act: () => unknown, waitMs = 500): Promise<string[]> => {
    ran.length = 0;
    await act();
    await cluster.sleep(waitMs);
    return ran.toSorted();
  };
  return {
    cluster,
    client,
    connect,
    featureAt,
    beat,
    runsOf,
    /** Counts the requests of one kind that a node makes from now on, and loses them if told to. */
    intercept(host: string, name: string, { areLost = false } = {}) {
      const { requests } = cluster.node(host).parts;
      const ask = requests.ask.bind(requests);
      const made = { count: 0 };
      requests.ask = (node, operation, ...rest) => {
        if (operation !== name) return ask(node, operation, ...rest);
        made.count += 1;
        return areLost ? new Promise(() => undefined) : ask(node, operation, ...rest);
      };
      return made;
    },
    runsOfBeat: (key: string) => runsOf(() => beat(key)),
    list: (key: string, keys: string[]) => cluster.settled(client.get("group", key).list(keys)),
    /** Takes all values of a watch as they come, and resolves once there is one. */
    async show<T>(watch: AsyncIterable<T>) {
      const iterator = watch[Symbol.asyncIterator]();
      const screen = {
        values: [] as T[],
        error: undefined as unknown,
        last: () => screen.values.at(-1),
        end: () => iterator.return?.(),
      };
      void (async () => {
        for await (const value of { [Symbol.asyncIterator]: () => iterator })
          screen.values.push(value);
      })().catch((error: unknown) => (screen.error = error));
      await cluster.until("a first value", () => screen.values.length > 0 || !!screen.error);
      await cluster.sleep(500);
      return screen;
    },
    [Symbol.asyncDispose]: () => cluster.end(),
  };
}
