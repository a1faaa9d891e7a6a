/** Functions that take ten times what each limit allows, the way that a careless program would. */
import { setTimeout } from "node:timers/promises";
import { crdt, defineFunction, defineWebhook, event, on, transaction, words } from "latticework";

const mebi = 2 ** 20;
const dayMs = 86_400_000;
/** Long enough that a slow machine reaches each limit before the deadline. */
const deadlineMs = 240_000;

const text = (bytes: number): string => "x".repeat(bytes);
const numbers = (count: number): number[] => Array.from({ length: count }, (_, at) => at);

const hang = (): Promise<void> => new Promise(() => undefined);

function repeat(count: number, act: (at: number) => unknown): void {
  for (let at = 0; at < count; at++) act(at);
}

async function parallel(count: number, call: (at: number) => Promise<unknown>): Promise<void> {
  await Promise.all(Array.from({ length: count }, (_, at) => call(at)));
}

function nested(depth: number): [] {
  return (depth === 0 ? [] : [nested(depth - 1)]) as [];
}

const item = defineFunction({
  deadlineMs,
  state: { text: crdt.register(""), count: crdt.counter() },
  index: { count: (state) => state.count.value },
  handlers: {
    add: (ctx) => ctx.state.count.add(1),
    fill: (ctx, bytes: number) => ctx.state.text.set(text(bytes)),
    echo: (_ctx, bytes: number) => text(bytes),
    hang,
    refuse: (ctx, _text: string) => ctx.fail("failed_precondition", "never"),
  },
  queries: { count: (ctx, _input?: string) => ctx.state.count.value },
});

const branch = defineFunction({
  deadlineMs,
  state: {},
  handlers: {
    fanOut: (ctx) => parallel(1_000, (at) => ctx.get(item, `${ctx.key}.${at}`).add()),
    async descend(ctx, depth: number): Promise<void> {
      if (depth === 0) return;
      const below = ctx.get(branch, `${depth}`).descend(depth - 1);
      await below.catch((error: unknown) =>
        ctx.fail((error as { code: "not_found" }).code, "deep"),
      );
    },
  },
});

const tagged = defineFunction({
  deadlineMs,
  state: { tags: crdt.register<string[]>([]), body: crdt.register("") },
  index: { tags: (state) => state.tags.value, body: words((state) => state.body.value) },
  handlers: {
    tag: (ctx, { count, length }: { count: number; length: number }) =>
      ctx.state.tags.set(numbers(count).map((at) => `${ctx.key}${at}`.padEnd(length, "x"))),
    write: (ctx, count: number) => ctx.state.body.set(numbers(count).join(" ")),
  },
});

const greedy = defineFunction({
  deadlineMs,
  state: {
    values: crdt.map<string>(),
    body: crdt.text(),
    rows: crdt.table<string>(),
  },
  documents: { read: true, write: true },
  events: { happened: event<string>() },
  tasks: {
    wait: (task, _input?: string) => task.sleep("long", dayMs),
    fail: (_task, _input?: string) => Promise.reject(new Error("never")),
  },
  handlers: {
    nothing: (_ctx, _input?: string): void => undefined,
    longKey: (ctx) => ctx.get(item, text(5_120)).add(),
    deepValue: () => nested(640),
    wideValue: () => Array.from({ length: 10 }, () => Array<number>(mebi).fill(0)),
    manyKeys: transaction((ctx) => parallel(100_000, (at) => ctx.get(item, `${at}`).add())),
    manyKeysInCallbacks: (ctx) =>
      parallel(100_000, async (at) => {
        await ctx.get(item, `${at}`).add();
      }),
    manyKeysBelow: (ctx) => parallel(100, (at) => ctx.get(branch, `${at}`).fanOut()),
    manyKeysRead: async (ctx) =>
      (await ctx.queryMany(item, numbers(100_000).map(String), "count")).length,
    manyCallsOfOneKey: (ctx) => parallel(122_880, () => ctx.get(item, "hot").add()),
    manyJoined: (ctx) => repeat(640, (at) => ctx.transact(item, `{t}${at}`).state.count.add(1)),
    largeChanges: (ctx) => parallel(160, (at) => ctx.get(item, `${at}`).fill(mebi / 2)),
    longTimerId: (ctx) => ctx.schedule("nothing", { inMs: dayMs, id: text(1_280) }),
    lateTimer: (ctx) => ctx.schedule("nothing", { inMs: 36_500 * dayMs }),
    largeState: (ctx) => repeat(10_240, (at) => ctx.state.values.set(`${at}`, text(1_024))),
    largeText: (ctx) => repeat(40, () => ctx.state.body.insert(0, text(mebi))),
    manySends: (ctx) => repeat(10_240, () => ctx.send(item, "a").add()),
    largeSends: (ctx) => repeat(160, () => ctx.send(item, "a").refuse(text(mebi / 2))),
    sendToStuck: (ctx) => repeat(1_024, () => ctx.send(item, "stuck").hang()),
    sendRefused: (ctx) => ctx.send(item, "a").refuse(text(mebi / 2)),
    manyClaims: (ctx) => ctx.claim("name", numbers(2_560)),
    manyTimers: (ctx) => repeat(2_560, () => ctx.schedule("nothing", { inMs: dayMs })),
    largeTimers: (ctx) => repeat(20, () => ctx.schedule("nothing", { inMs: dayMs }, text(32_768))),
    manyTasks: (ctx) => repeat(2_560, () => ctx.start("wait")),
    largeTasks: (ctx) => repeat(160, () => ctx.start("wait", text(mebi / 2))),
    start: (
      ctx,
      { name, count, bytes = 0 }: { name: "wait" | "fail"; count: number; bytes?: number },
    ) => repeat(count, () => ctx.start(name, text(bytes))),
    sendToMany: (ctx, { count, keys }: { count: number; keys: number }) =>
      repeat(count, (at) => ctx.send(item, `${ctx.key}.${at % keys}`).hang()),
    manyCallbacks: (ctx) => repeat(2_560, () => ctx.afterCommit(() => undefined)),
    manyLeases: (ctx) => repeat(40_960, (at) => ctx.whileConnected("nothing", `${at}`)),
    addRows(ctx, { bytes, length = 1_000 }: { bytes: number; length?: number }) {
      const { size } = ctx.state.rows;
      repeat(bytes / length, (at) => ctx.state.rows.set(size + at, text(length)));
    },
    addKeys: (ctx, from: number) =>
      repeat(1_000, (at) => ctx.state.rows.set(`${from + at}`.padEnd(500), "")),
    deleteKeys: (ctx) => repeat(240_000, (at) => ctx.state.rows.delete(`${at}`.padEnd(500))),
    longRowKey: (ctx) => ctx.state.rows.set(text(5_120), ""),
    wideRowKey: (ctx) => ctx.state.rows.set(numbers(80), ""),
    emit: (ctx, { count, bytes }: { count: number; bytes: number }) =>
      repeat(count, () => ctx.emit("happened", text(bytes))),
    broadcast: (ctx, { count, bytes }: { count: number; bytes: number }) =>
      repeat(count, () => ctx.broadcast(text(bytes))),
    manyComputations: (ctx, module: string) => parallel(2_560, () => ctx.compute(module)),
  },
  queries: {
    rowCount: (ctx, limit?: number) => ctx.state.rows.range({ limit: limit ?? Infinity }).length,
    taskCount: (ctx) => ctx.tasks().length,
  },
});

const migrating = defineFunction({
  deadlineMs,
  version: 2,
  state: { rows: crdt.table<string>(), count: crdt.counter() },
  migrate: (state) => repeat(80 * 1_024, (at) => state.rows.set(at, text(1_024))),
  handlers: { add: (ctx) => ctx.state.count.add(1) },
});

type Notice = { readonly first: number; readonly count: number; readonly text: string };

const source = defineFunction({
  state: {},
  events: { noticed: event<Notice>() },
  handlers: {
    tell: (ctx, { times, ...notice }: Notice & { times: number }) =>
      repeat(times, () => ctx.emit("noticed", notice)),
  },
});

const recipients = ({ first, count }: Notice) => numbers(count).map((at) => `${first + at}`);
const stuck = defineFunction({
  deadlineMs,
  state: {},
  follows: [on(source.events.noticed, recipients, "hang")],
  handlers: { hang: (_ctx, _notice: Notice) => hang() },
});

const stateless = defineFunction({
  deadlineMs,
  handlers: { manyCalls: (ctx) => parallel(163_840, (at) => ctx.get(item, `${at}`).add()) },
  queries: {
    manyCounts: (ctx) => parallel(163_840, (at) => ctx.get(item, `${at}`).count()),
    countOfMany: async (ctx) =>
      (await ctx.queryMany(item, numbers(100_000).map(String), "count")).length,
  },
});

const hook = defineWebhook({ verify: () => true, calls: [], handle: () => setTimeout(10_000) });

export const functions = {
  item,
  branch,
  tagged,
  greedy,
  migrating,
  source,
  stuck,
  stateless,
  hook,
};
export type Functions = typeof functions;
