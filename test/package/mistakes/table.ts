/** Typical mistakes in a definition, and what the compiler must say about each. */

/** A `full` function has events and tasks besides its state. */
export type Sort = "stateless" | "stateful" | "full";

export interface Mistake {
  /** The part of the definition that the text is added to; `options` is the definition itself. */
  readonly group: string;
  readonly text: string;
  readonly words: RegExp;
  readonly sorts: readonly Sort[];
}

type Row = readonly [group: string, text: string, words: RegExp];

function rows(sorts: readonly Sort[], list: readonly Row[]): Mistake[] {
  return list.map(([group, text, words]) => ({ group, text, words, sorts }));
}

const all = ["stateless", "stateful", "full"] as const;
const withState = ["stateful", "full"] as const;

export const mistakes: readonly Mistake[] = [
  ...rows(all, [
    [
      "options",
      'descripton: ""',
      /'descripton' does not exist.*Did you mean to write 'description'/,
    ],
    ["options", "description: 5", /'number' is not assignable to type 'string'/],
    ["options", "strict: true", /'strict' does not exist/],
    ["handlers", "delete: (ctx) => ctx.key", /every handle has a member named delete/],
    ["queries", "watch: (ctx) => ctx.key", /every handle has a member named watch/],
    ["queries", "pay: (ctx) => ctx.key", /pay is both a handler and a query/],
    [
      "handlers",
      "two: (ctx, a: number, b: number) => ctx.now() + a + b",
      /two can take only one input/,
    ],
    ["handlers", "typo: (ctx) => ctx.kye", /'kye' does not exist/],
    [
      "handlers",
      "wrong: handler(z.string(), (ctx, n: number) => ctx.now() + n)",
      /'string'.*'number'|'number'.*'string'/,
    ],
    ["handlers", "wrong: handler(z.string, (ctx) => ctx.key)", /StandardSchema/],
    ["queries", "wrong: (ctx) => ctx.sleep(1)", /'sleep' does not exist/],
  ]),
  ...rows(
    ["stateless"],
    [
      ["options", "ttlMs: 5", /ttlMs is about state/],
      ["options", 'whenSplit: "refuse"', /whenSplit is about state/],
      ["options", "onExpire: () => undefined", /onExpire is about state/],
      ["handlers", "wrong: (ctx) => ctx.state", /'state' does not exist/],
    ],
  ),
  ...rows(withState, [
    ["options", 'whenSplit: "wait"', /'"wait"' is not assignable/],
    ["options", "migrate: (state, from: string) => state.cents.add(from.length)", /'from'/],
    ["options", "documents: { write: true }", /'read' is missing/],
    ["state", "count: 0", /'number' is not assignable to type 'Kind</],
    ["state", "count: crdt.counter", /'\(\) => CounterKind' is not assignable to type 'Kind</],
    ["state", "notes: crdt.map(crdt.text())", /a map cannot hold texts/],
    ["state", 'row: crdt.record<{ a: string; b?: string }>({ a: "" })', /'b' is missing/],
    ["index", "field: (state) => state.cents", /'CounterView' is not assignable/],
    ["index", "at: (state) => new Date(state.cents.value)", /'Date' is not assignable/],
    ["index", "typo: (state) => state.cent.value", /'cent' does not exist/],
    ["index", "title: words((state) => state.cents.value)", /'number' is not assignable/],
    ["follows", 'on(source.events.counted, "ad")', /"ad"/],
    ["follows", 'on(source.events.said, "pay")', /'string' is not assignable to type 'number'/],
    ["follows", 'on(source.events.sad, "pay")', /'sad' does not exist/],
  ]),
  ...rows(
    ["full"],
    [
      ["events", "sent: event", /StandardSchema/],
      ["events", "sent: { id: z.string() }", /StandardSchema/],
      [
        "tasks",
        "two: (task, a: number, b: number) => task.id + a + b",
        /two can take only one input/,
      ],
      ["tasks", 'call: (task) => task.call("ad")', /'"ad"' is not assignable/],
      ["handlers", 'wrong: (ctx) => ctx.emit("paid", "much")', /'string' is not assignable/],
      ["handlers", 'wrong: (ctx) => ctx.start("weight", 1)', /'"weight"' is not assignable/],
    ],
  ),
  ...rows(all, [
    [
      "handlers",
      "at: (ctx, input: { at: Date }) => ctx.key + input.at",
      /input\.at is a Date: use a number/,
    ],
    ["handlers", "echo: (_ctx, at: Date) => at", /input is a Date/],
    [
      "handlers",
      "at: handler(z.object({ at: z.date() }), (ctx) => ctx.key)",
      /input\.at is a Date/,
    ],
    ["handlers", "at: handler(z.coerce.date(), (_ctx, at) => ({ at }))", /result\.at is a Date/],
    [
      "handlers",
      "ids: (ctx, ids?: Set<string>) => ids?.has(ctx.key)",
      /input is a Set: use an array/,
    ],
    [
      "handlers",
      "done: (_ctx, input: { done?: () => void }) => !input",
      /input is an object with methods/,
    ],
    [
      "queries",
      "byId: async (ctx) => new Map([[ctx.key, 1]])",
      /result is a Map: use a plain object/,
    ],
    [
      "queries",
      "link: (ctx) => ({ link: new URL(ctx.key) })",
      /result\.link is a URL: use a string/,
    ],
    ["queries", "pattern: (ctx) => [new RegExp(ctx.key)]", /result\[…\] is a RegExp/],
    ["queries", "price: () => ({ price: new Money() })", /result\.price is an object with methods/],
    ["queries", "big: () => 1n", /result is a bigint/],
    ["queries", "mark: () => ({ mark: Symbol() })", /result\.mark is a symbol/],
    ["queries", "run: () => () => 1", /result is a function/],
    [
      "queries",
      "late: (ctx) => ({ sum: ctx.compute(ctx.key) })",
      /result\.sum is a Promise: await/,
    ],
    ["queries", "keys: () => [1].values()", /result is an iterable: collect/],
    ["queries", "stream: async function* () { yield 1; }", /result is an iterable/],
    ["queries", "floats: () => new Float32Array(1)", /use a Uint8Array/],
    ["queries", 'failure: () => ({ error: new Error("no") })', /result\.error is an Error/],
    [
      "queries",
      "deep: () => make<{ a: { b: [1, { c: { d: { e: Date | null }[] }[] }] }[] }>()",
      /result\.a\[…\]\.b\[…\]\.c\[…\]\.d\[…\]\.e is a Date/,
    ],
    [
      "queries",
      "mixed: () => make<{ any: any; unknown: unknown; at: [unknown, Date] }>()",
      /result\.at\[…\] is a Date/,
    ],
  ]),
  ...rows(withState, [
    ["state", "at: crdt.register(new Date())", /state\.at is a Date: use a number/],
    ["state", "row: crdt.record({ paidAt: null as Date | null })", /state\.row\.paidAt is a Date/],
    ["state", "byId: crdt.map<{ ids: Set<string> }>()", /state\.byId\[…\]\.ids is a Set/],
    ["state", "byId: crdt.map(crdt.map(crdt.register(0n)))", /state\.byId\[…\]\[…\] is a bigint/],
    ["state", "days: crdt.set<Date>()", /state\.days\[…\] is a Date/],
    [
      "state",
      "rows: crdt.table<{ price: Money }, string>()",
      /state\.rows\[…\]\.price is an object/,
    ],
    ["state", "links: crdt.list<URL>()", /state\.links\[…\] is a URL/],
    ["state", "page: crdt.document<{ at: Date }>()", /state\.page\.at is a Date/],
    ["queries", "field: (ctx) => ctx.state.tags.value.values()", /result is an iterable/],
    [
      "handlers",
      "field: (ctx) => ({ cents: ctx.state.cents })",
      /result\.cents is an object with methods/,
    ],
  ]),
  ...rows(
    ["full"],
    [
      ["events", "sent: event<{ at: Date }>()", /events\.sent\.at is a Date/],
      ["events", "sent: z.coerce.date()", /events\.sent is a Date/],
      ["tasks", 'until: (task, at: Date) => task.sleepUntil("then", at)', /input is a Date/],
      ["tasks", "now: async () => new Date()", /result is a Date/],
    ],
  ),
];
