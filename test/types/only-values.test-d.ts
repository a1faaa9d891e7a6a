/**
 * The honest programs that `defineFunction` must accept. `test/package/type-mistakes.system.test.ts` has
 * what they must refuse.
 */
import {
  crdt,
  defineFunction,
  event,
  handler,
  internal,
  transaction,
  words,
  type DefineFunction,
  type EventSchemas,
  type Handle,
  type Handlers,
  type Kind,
  type Shape,
  type StandardSchema,
  type TaskEnd,
  type Value,
} from "latticework";
import { z } from "zod";

const define = defineFunction.with({ deadlineMs: 5_000 });
declare function make<T>(): T;

declare const brand: unique symbol;
type Json = string | number | boolean | null | Json[] | { [key: string]: Json };
interface Person {
  readonly id: string & { readonly brand: symbol };
  age?: number & z.$brand<"age">;
  nickname: string | undefined;
  friends: readonly Person[];
  employer?: Company;
  photo: Uint8Array | Buffer;
}
interface Company {
  staff: Record<string, Person>;
  place: readonly [lat: number, lon: number, label?: string];
  extra: Json;
  checked: { readonly [brand]: () => void; by: string };
}
type Nested<T> = { item: T; deeper?: Nested<T[]> };
type Loose = { a: unknown; b: ReturnType<typeof JSON.parse>; c: object; d: unknown[]; e: never };
type Outcome = { type: "done"; size: number } | { name: string; message: string; stack?: string };
type Data = Person | Company | Nested<string> | Loose | Outcome | Value | { href: string };

const tree = z.object({
  name: z.string(),
  get children() {
    return z.array(tree);
  },
});

const everything = define({
  state: {
    count: crdt.counter(),
    highest: crdt.max(),
    on: crdt.flag(),
    last: crdt.register<Data>(null),
    row: crdt.record({ at: 0, person: null as Person | null }),
    seen: crdt.set<Data>(),
    byId: crdt.map<Data>(),
    nested: crdt.map(crdt.map(crdt.record({ tags: [] as string[] }))),
    rows: crdt.table<Data, [string, number]>(),
    anyRows: crdt.table(),
    text: crdt.text(),
    list: crdt.list<Data>(),
    page: crdt.document<Company>(),
    anyPage: crdt.document(),
  },
  index: { at: ({ row }) => row.get("at"), text: words(({ text }) => text.toString()) },
  events: {
    said: event<Data>(),
    rang: event(),
    paid: z.date().transform((at) => at.getTime()),
  },
  tasks: { wait: (task, at: number) => task.sleepUntil("then", new Date(at)) },
  handlers: {
    echo: (_ctx, data?: Data) => Promise.resolve(data),
    nothing(ctx) {
      ctx.emit("paid", new Date());
      ctx.start("wait", 1, { onEnd: "ended" });
    },
    ended: internal((_ctx, end: TaskEnd<Data>) => end),
    refuse: (ctx) => ctx.fail("not_found", "no"),
    parse: handler(z.iso.datetime().pipe(z.coerce.date()), (_ctx, at) => at.getTime()),
    coerce: internal(transaction(handler(z.coerce.date(), (_ctx, at) => at.getTime()))),
    json: handler(z.json(), (_ctx, json) => json),
    tree: handler(tree, (_ctx, root) => root),
    unknown: (_ctx, input: unknown) => input,
    any: make<(ctx: unknown, input: Loose["b"]) => Loose["b"]>(),
    compute: (ctx) => ctx.compute("file:///a.js"),
  },
  queries: {
    own: (ctx) => [ctx.caller, ctx.trace, ctx.timers(), ctx.tasks(), ctx.failedTasks()] as const,
    rows: ({ state }) => ({ page: state.rows.page(), range: state.rows.range() }),
    row: ({ state }) => ({ ...state.row.value, page: state.page.value }),
  },
});

export const searches = define({
  queries: {
    matches: (ctx) => ctx.find(everything, { text: { words: "a" } }).page(),
    page: (ctx) => ctx.find(everything, {}).page({ query: "row" }),
    total: (ctx) => ctx.total(everything, { by: "at" }),
    many: (ctx) => ctx.queryMany(everything, ["a"], "rows"),
  },
});
declare const handle: Handle<typeof everything>;
(await handle.parse("2026-01-01T00:00:00Z")) satisfies number;
// @ts-expect-error callers pass what the schema takes
await handle.parse(new Date());
// @ts-expect-error it has no state to watch
make<Handle<typeof searches>>().watch();

export const bare = [
  define({}),
  define({ state: {} }),
  define({ state: undefined, handlers: { key: (ctx) => ctx.key }, queries: undefined }),
  define({ state: {}, queries: undefined, index: undefined, handlers: {} }),
];

// Functions that call themselves or each other need a return type somewhere on the way round.
const parent = define({
  state: { name: crdt.register("") },
  handlers: {
    async rename(ctx, name: string) {
      await ctx.get(child, ctx.key).label();
      ctx.send(parent, "other").rename(name);
    },
  },
  queries: {
    name: (ctx) => ctx.state.name.value,
    own: (ctx): Promise<string> => ctx.get(parent, "other").name(),
    children: (ctx): Promise<{ of: string }[]> => ctx.queryMany(child, ["a"], "label"),
  },
});
const child = define({
  queries: { label: async (ctx) => ({ of: await ctx.get(parent, ctx.key).name() }) },
});
(await make<Handle<typeof child>>().label()).of satisfies string;

export function box<T>(initial: T) {
  return define({
    state: { content: crdt.register<T>(initial), all: crdt.table<{ item: T }>() },
    index: { size: ({ all }) => all.size },
    events: { put: event<T[]>() },
    handlers: { put: (ctx, content: T) => ctx.state.content.set(content) },
    queries: { content: (ctx) => ctx.state.content.value },
  });
}
(await make<Handle<ReturnType<typeof box<number>>>>().content()) satisfies number;

export function checked<In, Out extends Value>(schema: StandardSchema<In, Out>) {
  return define({ handlers: { check: handler(schema, (_ctx, value) => ({ value })) } });
}

export function withState<S extends Shape, H extends Handlers<S>, E extends EventSchemas>(
  state: S,
  handlers: H,
  events: E,
) {
  define({ state, handlers });
  define({ state, events, queries: { key: (ctx) => ctx.key } });
  define({ state: { ...state, count: crdt.counter() }, handlers: { drop: (ctx) => ctx.delete() } });
  return define({ state, handlers: { ...handlers, drop: (ctx) => ctx.delete() } });
}

export function withField<K extends Kind<unknown, unknown, unknown>>(field: K) {
  return define({ state: { field }, queries: { key: (ctx) => ctx.key } });
}

const generated = make<Record<string, () => number>>();
define({ state: make<Shape>(), handlers: generated, queries: { size: () => 1 } });
define({ handlers: { ...make<{ maybe?: () => number }>() }, queries: generated });

// Programs that name the retired options still compile.
const retired = { strict: true, watchReads: true };
export const released: DefineFunction = defineFunction.with(retired);
// @ts-expect-error a Date is no value
defineFunction({ handlers: { now: () => new Date() } });

// An event that names no type has no data, rather than any.
defineFunction({
  state: {},
  events: { closed: event() },
  // @ts-expect-error it takes no data
  handlers: { close: (ctx) => ctx.emit("closed", 1) },
});
