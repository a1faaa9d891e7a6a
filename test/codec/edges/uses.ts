/** Every way in which a handler can have a value stored, as functions that take the name of an edge value. */
/* eslint-disable @typescript-eslint/no-explicit-any, @typescript-eslint/no-unsafe-argument, @typescript-eslint/no-unsafe-assignment, @typescript-eslint/no-unsafe-call, @typescript-eslint/no-unsafe-member-access, @typescript-eslint/no-unsafe-return -- these calls pass what the types forbid, as JavaScript may */
import {
  crdt,
  defineFunction,
  event,
  handler,
  internal,
  LatticeError,
  on,
  transaction,
} from "../../../src/entry/main.ts";
import { edges, numbers, printOf, texts, valid, values } from "./edge-values.ts";

type Loose = any;

interface Use {
  readonly edges: Record<string, unknown>;
  readonly write: (ctx: Loose, value: Loose) => unknown;
  /** Returns what was written. It defaults to what `note` was given. */
  readonly read?: (state: Loose, ctx: Loose) => unknown;
  /** Whether `read` returns the value itself, rather than something that follows from it. */
  readonly isExact: boolean;
}

const use = (
  edges: Use["edges"],
  write: Use["write"],
  read?: Use["read"],
  isExact = true,
): Use => ({ edges, write, isExact, ...(read && { read }) });
const note = (ctx: Loose, value: unknown): void => ctx.state.noted.set(printOf(value));
const first = (items: Iterable<Loose>): Loose => [...items][0];
/** The numbers that do not make a timer fire during the test. */
const delays = Object.fromEntries(Object.entries(numbers).filter(([, ms]) => !(ms >= 0 && ms < 1)));
const later = { inMs: 86_400_000 };
const task =
  (name: string): Use["write"] =>
  (ctx) =>
    ctx.start(name, null, { onEnd: "ended" });

/** Sends a call that fails, and then one that notes the value. That arrives only once the first has ended. */
function sendBehind(ctx: Loose, failing: string, value: unknown): void {
  ctx.send(keeper, ctx.key)[failing](edgeOf(ctx.key));
  ctx.send(keeper, ctx.key).notePrint(printOf(value));
}

const uses: Record<string, Use> = {
  register: use(
    values,
    (ctx, v) => ctx.state.register.set(v),
    (s) => s.register.value,
  ),
  element: use(
    edges,
    (ctx, v) => ctx.state.set.add(v),
    (s) => first(s.set.values()),
  ),
  record: use(
    values,
    (ctx, v) => ctx.state.record.update({ a: v }),
    (s) => s.record.value.a,
  ),
  inMaps: use(
    values,
    (ctx, v) => ctx.state.maps.at("").set("", v),
    (s) => s.maps.at("").get(""),
  ),
  mapKey: use(
    texts,
    (ctx, v) => ctx.state.maps.at(v).set(v, 1),
    (s) => first(s.maps.keys()),
  ),
  row: use(
    values,
    (ctx, v) => ["a", "b"].map((key) => ctx.state.$bytes.set(key, v)).length,
    (s) => s.$bytes.get("b"),
  ),
  rowKey: use(
    { ...texts, ...numbers },
    (ctx, v) => ctx.state.$bytes.set([v], 1),
    (s) => s.$bytes.range({ limit: 1 })[0]?.[0][0],
  ),
  counter: use(
    numbers,
    (ctx, v) => ctx.state["count/"].add(v),
    (s) => s["count/"].value,
  ),
  max: use(
    numbers,
    (ctx, v) => ctx.state.max.observe(v),
    (s) => s.max.value,
  ),
  text: use(
    texts,
    (ctx, v) => ctx.state.text.insert(0, v),
    (s) => s.text.toString(),
  ),
  list: use(
    edges,
    (ctx, v) => ctx.state.list.push(v),
    (s) => s.list.get(0),
  ),
  document: use(
    values,
    (ctx, v) => ctx.state.document.set("a", v),
    (s) => s.document.get("a"),
  ),
  documentKey: use(
    texts,
    (ctx, v) => ctx.state.document.set(v, 1),
    (s) => Object.keys(s.document.value)[0],
  ),
  claim: use({ ...texts, ...numbers }, async (ctx, v) => {
    await ctx.claim(typeof v === "string" ? v : "number", v);
    note(ctx, v);
  }),
  timerId: use(
    texts,
    (ctx, id) => ctx.schedule("note", { ...later, id }),
    (_, ctx) => ctx.timers()[0]?.id,
  ),
  timerInput: use(
    values,
    (ctx, v) => ctx.schedule("note", later, v),
    (_, ctx) => ctx.timers()[0]?.input,
  ),
  delay: use(
    delays,
    (ctx, inMs) => ctx.schedule("note", { inMs }),
    (_, ctx) => ctx.timers(),
    false,
  ),
  period: use(
    numbers,
    (ctx, every) => ctx.schedule("note", { every }),
    (_, ctx) => ctx.timers(),
    false,
  ),
  lifetime: use(delays, (ctx, v) => {
    ctx.expireIn(v);
    note(ctx, v);
  }),
  send: use(values, (ctx, v) => ctx.send(keeper, ctx.key).note(v)),
  event: use(values, (ctx, v) => ctx.emit("happened", v)),
  taskId: use(
    texts,
    (ctx, id) => ctx.start("sleep", null, { id }),
    (_, ctx) => ctx.tasks()[0]?.id,
  ),
  taskResult: use(values, (ctx, v) => ctx.start("echo", v, { onEnd: "ended" })),
  taskFailure: use(valid(values), task("fail")),
  stepFailure: use(valid(values), task("failInStep")),
  callFailure: use(valid(values), task("failInCall")),
  taskMessage: use(texts, task("throwText"), undefined, false),
  sendFailure: use(edges, (ctx, v) => sendBehind(ctx, "refuse", v)),
  schemaFailure: use(edges, (ctx, v) => sendBehind(ctx, "check", v)),
};

/** A key is named after a use and an edge value, such as `register deep64`. */
export const keys = Object.entries(uses).flatMap(([name, { edges }]) =>
  Object.keys(edges).map((edge) => `${name} ${edge}`),
);
export const useOf = (key: string): Use => uses[key.split(" ")[0]!]!;
export const edgeOf = (key: string): string => key.split(" ").at(-1)!;
const valueOf = (key: string): Loose => edges[edgeOf(key)];

/** Refuses with a text as the message, and with any other value as the data. */
function refuse(fail: Loose, edge: string): never {
  const value = edges[edge];
  return (
    typeof value === "string" ? fail("not_found", value) : fail("not_found", "no", value)
  ) as never;
}

/** A schema that throws its own error, with a text as the code and any other value as the data. */
const throwing = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate(edge: unknown): never {
      const data = edges[edge as string];
      throw typeof data === "string"
        ? new LatticeError(data as never, "no")
        : new LatticeError("not_found", "no", { data });
    },
  },
} as const;

export const keeper: Loose = defineFunction({
  watchState: true,
  state: {
    noted: crdt.register(printOf(undefined)),
    register: crdt.register<Loose>(null),
    set: crdt.set<Loose>(),
    record: crdt.record<Loose>({ a: null }),
    maps: crdt.map(crdt.map<Loose>()),
    $bytes: crdt.table<Loose>(),
    "count/": crdt.counter(),
    max: crdt.max(),
    text: crdt.text(),
    list: crdt.list<Loose>(),
    document: crdt.document<Loose>(),
  },
  events: { happened: event<Loose>() },
  tasks: {
    sleep: (task: Loose) => task.sleep("long", later.inMs),
    echo: (task: Loose, input: unknown) => task.step("echo", () => input),
    fail: (task: Loose) => refuse(task.fail, edgeOf(task.key)),
    failInStep: (task: Loose) => task.step("fail", () => refuse(task.fail, edgeOf(task.key))),
    failInCall: (task: Loose) => task.call("fail", "refuse", edgeOf(task.key)),
    throwText: (task: Loose) => Promise.reject(new LatticeError("not_found", valueOf(task.key))),
  },
  handlers: {
    async write(ctx: Loose) {
      await useOf(ctx.key).write(ctx, valueOf(ctx.key));
    },
    note,
    notePrint: (ctx: Loose, print: string) => ctx.state.noted.set(print),
    ended: internal((ctx: Loose, end: Loose) => note(ctx, end.error ? end.error.data : end.result)),
    count: (ctx: Loose) => (ctx.state["count/"].add(1), ctx.state["count/"].value),
    refuse: (ctx: Loose, edge: string) => refuse(ctx.fail, edge),
    refuseWithList: (ctx: Loose) => ctx.fail("not_found", ["a", "b"]),
    check: handler(throwing, () => undefined),
    ask: (ctx: Loose, [key, operation, input]: Loose) => ctx.get(keeper, key)[operation](input),
    transact: transaction(async (ctx: Loose, [key, operation, input]: Loose) => {
      try {
        return await ctx.get(keeper, key)[operation](input);
      } catch (error: Loose) {
        ctx.fail(error.code, error.reason, error.data);
      }
    }),
    read(ctx: Loose) {
      const { read } = useOf(ctx.key);
      return read === undefined ? ctx.state.noted.value : printOf(read(ctx.state, ctx));
    },
  },
  queries: { edge: (_: Loose, edge: string) => edges[edge] },
} as Loose);

/** Passes every event back to its source. */
const follower = defineFunction({
  state: {},
  follows: [on(keeper.events.happened, (_, key) => key, "hear")],
  handlers: { hear: (ctx: Loose, data: unknown) => ctx.send(keeper, ctx.key).note(data) },
} as Loose);

export const functions = { keeper, follower };
