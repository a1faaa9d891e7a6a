/** What the samples beside it hold: work that stores each id which it is given. Never edit the samples. */
import {
  crdt,
  defineFunction,
  event,
  internal,
  on,
  transaction,
  type HandlerContext,
} from "latticework";

/** An outside service, to which each run of some work passes its ids. It may hang or throw. */
export type Provider = (key: string, ids: readonly string[]) => unknown;

const state = { entries: crdt.list<string>(), padding: crdt.register("") };
type Context = HandlerContext<typeof state>;

/** How long the timer and the sleep last that are not due in the samples. */
export const laterMs = 600_000;

/** Each piece of work has a key of its own, which is the same in all these functions. */
export function functionsOf(provider: Provider) {
  const account = defineFunction({
    state,
    handlers: {
      add(ctx, word: string): string {
        ctx.state.entries.push(`${word} ${ctx.callId!}`);
        return ctx.callId!;
      },
      /** Puts a claim and a send into an intent. A large intent does not fit into a note. */
      async enroll(ctx): Promise<void> {
        await ctx.claim("name", ctx.key);
        ctx.send(order, `${ctx.key} send`).place("one");
        if (ctx.key.startsWith("large")) ctx.state.padding.set("x".repeat(17_000));
      },
      take: (ctx, name: string): Promise<void> => ctx.claim("name", name),
    },
    queries: { entries: (ctx) => ctx.state.entries.toArray() },
  });
  const clerk = defineFunction({
    state,
    handlers: { pass: (ctx): Promise<string> => ctx.get(account, ctx.key).add("deep") },
  });
  const meter = defineFunction({
    autonomous: true,
    state,
    handlers: { tick: (ctx) => ctx.callId! },
  });

  /** Makes a nested call in each of the ways that have ids of their own form. */
  async function place(ctx: Context, word: string): Promise<string> {
    const own = ctx.get(account, ctx.key);
    const ids = [await own.add("first"), await own.add("first")];
    ids.push(await ctx.get(clerk, ctx.key).pass());
    const ticked = await ctx.get(meter, ctx.key).tick();
    ctx.random();
    ids.push(await own.add("drawn"));
    await provider(ctx.key, [ctx.callId!, ticked, ...ids]);
    ctx.state.entries.push(`${word} ${ctx.callId!} ${ticked}`);
    return ctx.callId!;
  }

  const desk = defineFunction({
    state: {},
    events: { routed: event<string>(), told: event<string>() },
    handlers: {
      send: (ctx, word: string): void => ctx.send(order, ctx.key).place(word),
      sendWrapped: (ctx): void => ctx.send(order, ctx.key).placeWrapped("one"),
      sendStateless: (ctx): void => ctx.send(agent, ctx.key).place(),
      route: (ctx): void => ctx.emit("routed", ctx.key),
      tell: (ctx, word: string): void => ctx.emit("told", word),
    },
  });
  const agent = defineFunction({
    handlers: { place: (ctx): Promise<string> => ctx.get(order, ctx.key).place("one") },
  });
  const order = defineFunction({
    state,
    follows: [on(desk.events.routed, (key) => key, "placeOne"), on(desk.events.told, "place")],
    tasks: {
      idle: () => undefined,
      async work(task): Promise<void> {
        const id = await task.step("step", async ({ idempotencyKey }) => {
          if (task.key === "task in a step") await provider(task.key, [idempotencyKey]);
          return idempotencyKey;
        });
        if (task.key === "waiting task") await task.waitFor("go");
        if (task.key === "sleeping task") await task.sleep("nap", laterMs);
        await task.call("place", { input: `one ${id}` });
      },
    },
    handlers: {
      place,
      placeOne: internal((ctx): Promise<string> => place(ctx, "one")),
      placeWrapped: transaction(place),
      async enroll(ctx): Promise<string> {
        await ctx.get(account, ctx.key).enroll();
        return place(ctx, "one");
      },
      follow: (ctx): Promise<void> => ctx.follow(desk, ctx.key),
      schedule: (ctx, inMs: number): void => void ctx.schedule("placeOne", { inMs }),
      start: (ctx): void => void ctx.start("work", null, { id: "it" }),
      startIdle: (ctx): void => void ctx.start("idle", null, { onEnd: "placeOne" }),
      notify: (ctx): boolean => ctx.notify("it", "go"),
    },
    queries: {
      entries: (ctx) => ctx.state.entries.toArray(),
      tasks: (ctx) => [
        ...ctx.tasks().map(({ status }) => status),
        ...ctx.failedTasks().map(() => "failed"),
      ],
    },
  });
  return { account, agent, clerk, desk, meter, order };
}

export type Known = ReturnType<typeof functionsOf>;

/** The keys of the open transactions, whose first calls have an idempotency key. */
export const transactions = {
  decided: ["decided", "large decided"],
  prepared: ["prepared", "large prepared"],
} as const;

/** The keys that the intents send to. Such a send gets its id only when its intent is applied. */
export const sentByIntents = Object.values(transactions)
  .flat()
  .map((key) => `${key} send`);

export const failedWork = ["failed send", "failed event", "failed timer", "failed task"];

/** The words that each order has in the end, one for each run that takes effect. */
export const wordsOf: Readonly<Record<string, readonly string[]>> = {
  "new sends": ["one", "two"],
  "old and new sends": ["one", "two", "three"],
  recipient: ["one", "one"],
  follower: ["one", "two"],
  ...Object.fromEntries(
    [
      ...["wrapped send", "stateless send", "firing timer", "later timer"],
      ...["task in a step", "task in a call", "waiting task", "sleeping task", "ending task"],
      ...["answered call", "unanswered call", ...failedWork],
      ...[...transactions.decided, ...transactions.prepared, ...sentByIntents],
    ].map((key) => [key, ["one"]]),
  ),
};
