/** The functions that run the programs of `program.ts`. */
import {
  crdt,
  defineFunction,
  event,
  internal,
  on,
  transaction,
  type HandlerContext,
  type LatticeError,
} from "../../../../src/entry/main.ts";
import { guardName, type Cell, type Follower, type Program, type Step } from "./program.ts";

/** What a program that has committed has seen, or what one of its followers has found. */
export interface Entry {
  id: string;
  seen: unknown;
}

const roomOf = (key: string): string => key.slice(0, key.indexOf(":"));
const nameOf = (key: string): string => key.slice(key.indexOf(":") + 1);
const state = {
  count: crdt.counter(),
  group: crdt.register(""),
  claim: crdt.register(""),
  rows: crdt.table<boolean, number>(),
  log: crdt.table<Entry, number>(),
};
type Context = Pick<HandlerContext<typeof state>, "get" | "find" | "total" | "sleep" | "fail">;

const cell = defineFunction({
  state,
  index: { count: ({ count }) => count.value, group: ({ group }) => group.value },
  handlers: {
    add: (ctx, by: number) => ctx.state.count.add(by),
    put: (ctx) => ctx.state.rows.set(ctx.state.rows.size, true),
    erase: (ctx) => ctx.delete(),
    join: (ctx, group: string) => ctx.state.group.set(group),
    async claim(ctx, value: string): Promise<void> {
      await ctx.claim("name", `${roomOf(ctx.key)}:${value}`);
      ctx.state.claim.set(value);
    },
    async regret(ctx, to?: string): Promise<void> {
      ctx.state.count.add(100);
      if (to !== undefined) await ctx.get(cell, to).add(1_000);
      ctx.fail("failed_precondition", "regretted");
    },
    log: (ctx, entry: Entry) => ctx.state.log.set(ctx.state.log.size, entry),
    run: transaction((ctx, program: Program): Promise<void> => {
      ctx.state.count.add(1);
      return run(ctx, program, (entry) => ctx.state.log.set(ctx.state.log.size, entry));
    }),
  },
  queries: {
    show: ({ state: { count, group, rows, claim } }): Cell => ({
      count: count.value,
      group: group.value,
      rows: rows.size,
      claim: claim.value,
    }),
    entries: (ctx): Entry[] => ctx.state.log.range({ limit: 10_000 }).map(([, entry]) => entry),
  },
});

const desk = defineFunction({
  handlers: {
    run: transaction(async (ctx, program: Program): Promise<void> => {
      const guard = ctx.get(cell, `${program.room}:${guardName}`);
      await guard.add(1);
      await run(ctx, program, (entry) => guard.log(entry));
    }),
  },
});

async function countsIn(ctx: Pick<Context, "find">, room: string): Promise<Record<string, number>> {
  const { items } = await ctx.find(cell, {}, { prefix: `${room}:` }).page();
  return Object.fromEntries(items.map(({ key, values }) => [nameOf(key), values.count]));
}

/** Begins work in each possible way. That work searches the room, and reports what it finds. */
const post = defineFunction({
  state: {},
  events: { posted: event<string>() },
  tasks: {
    look: (task, id: string): Promise<Entry> =>
      task.step("look", async (step) => ({ id, seen: await countsIn(step, roomOf(task.key)) })),
  },
  handlers: {
    begin(ctx, { id, by }: { id: string; by: Follower }): void {
      if (by === "send") ctx.send(witness, roomOf(ctx.key)).look(id);
      else if (by === "event") ctx.emit("posted", id);
      else if (by === "timer") ctx.schedule("ring", { inMs: 0, id }, id);
      else ctx.start("look", id, { onEnd: "looked" });
    },
    async ring(ctx, id: string): Promise<void> {
      const seen = await countsIn(ctx, roomOf(ctx.key));
      ctx.send(witness, roomOf(ctx.key)).note({ id, seen });
    },
    looked: internal((ctx, { result }: { result?: unknown }): void => {
      ctx.send(witness, roomOf(ctx.key)).note(result as Entry);
    }),
  },
});

const witness = defineFunction({
  state: { log: crdt.table<Entry, number>() },
  follows: [on(post.events.posted, (_, key) => roomOf(key), "look")],
  handlers: {
    async look(ctx, id: string): Promise<void> {
      const seen = await countsIn(ctx, ctx.key);
      ctx.state.log.set(ctx.state.log.size, { id, seen });
    },
    note: (ctx, entry: Entry) => ctx.state.log.set(ctx.state.log.size, entry),
  },
  queries: {
    entries: (ctx): Entry[] => ctx.state.log.range({ limit: 10_000 }).map(([, entry]) => entry),
  },
});

export const functions = { cell, desk, post, witness };

async function run(ctx: Context, program: Program, log: (entry: Entry) => unknown): Promise<void> {
  const { id, steps, refuses } = program;
  const seen: unknown[] = [];
  const last = steps.at(-1)!;
  const leftBehind = last.type === "move" && last.how !== "awaited" ? last : undefined;
  for (const [at, step] of steps.entries())
    seen.push(step === leftBehind ? null : ((await take(ctx, program, step, at)) ?? null));
  await log({ id, seen });
  if (refuses) ctx.fail("failed_precondition", "on purpose");
  if (leftBehind !== undefined) await take(ctx, program, leftBehind, 0);
}

/** Catches only the refusal that a step expects. */
const instead = (code: string, result: string) => (error: unknown) => {
  if ((error as LatticeError).code !== code) throw error;
  return result;
};

function take(ctx: Context, { room, id }: Program, step: Step, at: number): Promise<unknown> {
  const get = (key: string) => ctx.get(cell, `${room}:${key}`);
  const prefix = `${room}:`;
  const total = async () => (await ctx.total(cell, { prefix, sum: "count" })).sum;
  const takes: { [T in Step["type"]]: (step: Step & { type: T }) => Promise<unknown> } = {
    add: ({ key }) => get(key).add(10),
    put: ({ key }) => get(key).put(),
    erase: ({ key }) => get(key).erase(),
    join: ({ key, group }) => get(key).join(group),
    claim: ({ key, value }) =>
      get(key)
        .claim(value)
        .then(() => "won", instead("already_exists", "taken")),
    total,
    find: () => countsIn(ctx, room),
    async page({ group }) {
      const { items } = await ctx.find(cell, { group }, { prefix }).page({ query: "show" });
      return items.map(({ key, result }) => ({ key: nameOf(key), ...result }));
    },
    follow: ({ key, by }) => ctx.get(post, prefix + key).begin({ id: `${id} ${at}`, by }),
    regret: ({ key, to }) =>
      get(key)
        .regret(prefix + to)
        .catch(instead("failed_precondition", "refused")),
    async race({ key }) {
      const timeout = ctx.sleep(60_000).then(() => ctx.fail("not_found", "too slow"));
      await Promise.race([get(key).show(), total(), timeout]);
    },
    async move({ key, to, pause, how }) {
      const pauses = { query: () => get(to).show(), search: total, sleep: () => ctx.sleep(2) };
      const move = async (): Promise<void> => {
        await get(key).add(-1);
        await pauses[pause]();
        await get(to).add(1);
      };
      if (how === "awaited") return move();
      if (how === "caught") {
        await Promise.all([get("poor").regret(), move()]).catch(() => 0);
        return;
      }
      await get(key).add(-1);
      void pauses[pause]()
        .then(() => get(to).add(1))
        .catch(() => 0);
    },
  };
  return (takes[step.type] as (step: Step) => Promise<unknown>)(step);
}
