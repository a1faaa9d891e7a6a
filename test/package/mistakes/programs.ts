/**
 * Writes programs that define a function and use it in every way, each with one typical mistake or
 * with none.
 */
import { mistakes, type Mistake, type Sort } from "./table.ts";

export interface Program {
  readonly name: string;
  readonly text: string;
  /** The line of the mistake, from 1, and what its error must say. */
  readonly wanted?: { readonly line: number; readonly words: RegExp };
}

const wrappers: Readonly<Record<string, (run: string) => string>> = {
  bare: (run) => run,
  internal: (run) => `internal(${run})`,
  transaction: (run) => `transaction(${run})`,
  all: (run) => `internal(transaction(${run}))`,
};

const head = `import { crdt, defineFunction, event, handler, internal, on, pipe, transaction, words } from "latticework";
import type { Client } from "latticework/client";
import type { HttpClient } from "latticework/http";
import { startNode } from "latticework/node";
import { createHooks } from "latticework/react";
import { z } from "zod";
const source = defineFunction({ state: {}, events: { said: event<string>(), counted: event<number>() } });
declare class Money { cents: number; format(): string }
declare function make<T>(): T;`;

/** A definition, a part on each line. A mistake is added after the line that opens its group. */
function definition(sort: Sort, wrap: (run: string) => string): string[] {
  const isFull = sort === "full";
  const read = sort === "stateless" ? "ctx.now()" : "ctx.state.cents.value";
  const write = sort === "stateless" ? "ctx.sleep(by)" : "ctx.state.cents.add(by)";
  const more = isFull ? 'ctx.emit("paid", by); ctx.start("wait", by);' : "";
  const ofState = [
    ...["state: {", "cents: crdt.counter(),", "tags: crdt.register<string[]>([]),", "},"],
    ...["index: {", "cents: (state) => state.cents.value,"],
    ...["text: words(({ tags }) => tags.value.map((tag) => tag)),", "},"],
    ...["follows: [", 'on(source.events.counted, (count) => String(count), "add"),', "],"],
  ];
  const ofFull = [
    ...["events: {", "paid: event<number>(),", "},"],
    ...["tasks: {", 'wait: (task, ms: number) => task.sleep("wait", ms),', "},"],
  ];
  return [
    "deadlineMs: 5_000,",
    ...(sort === "stateless" ? [] : ofState),
    ...(isFull ? ofFull : []),
    "handlers: {",
    `add: ${wrap(`(ctx, by: number) => { ${write}; ${more} }`)},`,
    `checked: ${wrap(`handler(z.number(), async (ctx, by) => { ${write}; return ${read}; })`)},`,
    "pay(ctx, by: number) { return ctx.now() + by; },",
    "},",
    ...["queries: {", `cents: (ctx) => ${read},`, "},"],
  ];
}

function uses(sort: Sort): string {
  const always = `
const functions = { it };
const node = await startNode({ functions });
declare const client: Client<typeof functions>;
declare const http: HttpClient<typeof functions>;
await node.get("it", "a").add(1);
(await client.get("it", "a").with({ reply: "full" }).pay(1)).value.toFixed();
(await http.get("it", "a").cents()).toFixed();
(await client.queryMany("it", ["a"], "cents"))[0]?.toFixed();
await pipe(client.get("it", "a").pay, client.get("it", "b").pay)(1);
for await (const cents of client.get("it", "a").watch("cents")) cents.toFixed();
const { useCall, useWatch } = createHooks<typeof functions>();
useWatch((client) => client.get("it", "a").watch("cents")).value?.toFixed();
useCall((client, by: number) => client.get("it", "a").pay(by), {
  optimistic: (guess, by) => guess.updateAll("it", "cents", (cents) => cents + by),
});
defineFunction({
  state: {},
  handlers: {
    async use(ctx) {
      ctx.send(it, "a").add(1);
      (await ctx.queryMany(it, ["a"], "cents"))[0]?.toFixed();
      return (await ctx.get(it, "a").checked(1)) + 1;
    },
  },
});`;
  const ofState = `
for await (const { values } of client.find("it", { cents: { gt: 1 } }, { order: "cents" })) values.cents.toFixed();
(await client.find("it", { text: { words: "a" } }).page({ query: "cents" })).items.map(({ result }) => result.toFixed());
(await http.find("it", {}).page({ query: "cents" })).items.map(({ result }) => result.toFixed());
(await client.total("it", { by: "cents", sum: "cents" })).groups.map(({ value }) => value.toFixed());
defineFunction({
  state: {},
  handlers: { change: (ctx) => ctx.transact(it, "a").state.cents.add(1) },
  queries: { list: (ctx) => ctx.find(it, { cents: 1 }, { order: "cents" }).page({ query: "cents" }) },
});`;
  const ofFull = `
for await (const one of client.get("it", "a").events()) if (one.type === "paid") one.data.toFixed();
defineFunction({
  state: {},
  handlers: { note: (ctx, cents: number) => ctx.transact(it, "a").emit("paid", cents) },
  follows: [on(it.events.paid, (cents) => cents.toFixed(), "note")],
});`;
  return always + (sort === "stateless" ? "" : ofState) + (sort === "full" ? ofFull : "");
}

function program(sort: Sort, wrapper: string, mistake?: Mistake): Program {
  const wrap = wrappers[wrapper]!;
  const parts = definition(sort, wrap);
  const before = [...head.split("\n"), "const it = defineFunction({"];
  const name = `${sort}, ${wrapper}: ${mistake?.text ?? "no mistake"}`;
  const textOf = (lines: string[]): string => [...before, ...lines, "});", uses(sort)].join("\n");
  if (mistake === undefined) return { name, text: textOf(parts) };
  const { group, text, words } = mistake;
  const at = parts.findIndex((line) => line.startsWith(`${group}: `)) + 1;
  const isOperation = group === "handlers" || group === "queries";
  const line = isOperation ? text.replace(/(?<=: ).*/, wrap) : text;
  const wanted = { line: before.length + at + 1, words };
  return { name, text: textOf(parts.toSpliced(at, 0, `${line},`)), wanted };
}

/** Every mistake in every sort of function that can have it. The wrappers take turns. */
export function programs(): Program[] {
  const sorts: readonly Sort[] = ["stateless", "stateful", "full"];
  const names = Object.keys(wrappers);
  return sorts.flatMap((sort, turn) => [
    ...names.map((wrapper) => program(sort, wrapper)),
    ...mistakes
      .filter((one) => one.sorts.includes(sort))
      .map((one, index) => program(sort, names[(index + turn) % names.length]!, one)),
  ]);
}
