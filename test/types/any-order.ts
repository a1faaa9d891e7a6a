/**
 * Writes definitions with random parts in random orders. TypeScript infers from top to bottom, so the
 * type of `ctx` can depend on what comes first.
 */
import { seededRandom } from "../../src/platform/seeded-random.ts";

const definitionCount = 150;
const random = seededRandom(1, "definitions");

const head = `
import { crdt, defineFunction, event, handler, internal, on } from "latticework";
import type { Handle, TaskContext } from "latticework";
import * as z from "zod";
const source = defineFunction({ state: {}, events: { said: event<string>() }, handlers: {} });
/** Compiles only for a number, and not for \`any\`. */
declare function typed<T extends number>(value: T, ...notAny: 0 extends 1 & T ? [never] : []): number;
`;

const forms: readonly ((body: string) => string)[] = [
  (body) => `(ctx, text: string) { ${body} }`,
  (body) => `: async (ctx, text: string) => { ${body} }`,
  (body) => `: handler(z.string(), (ctx, text) => { ${body} })`,
  (body) => `: handler(z.string(), async function (ctx, text) { ${body} })`,
  (body) => `: internal((ctx, text: string) => { ${body} })`,
  (body) => `: internal(handler(z.string(), (ctx, text) => { ${body} }))`,
];

const options = [
  "index: { count: (state) => typed(state.count.value) }",
  "version: 2, migrate(state) { typed(state.count.value); }",
  "onExpire: (ctx) => typed(ctx.state.count.value)",
  "documents: { read: (_, { state }) => typed(state.count.value) > 0 }",
  "onEdit(edit) { typed(edit.after.count); }",
  'follows: [on(source.events.said, (text) => text, "write1")]',
];

export function definitionsInAnyOrder(): string {
  const lines = Array.from({ length: definitionCount }, (_, index) => {
    const parts = index % 10 === 0 ? statelessParts() : statefulParts();
    return (
      `const f${index} = defineFunction({ ${shuffled(parts).join(", ")} }); ` +
      `declare const h${index}: Handle<typeof f${index}, false, true>; ` +
      `typed(await h${index}.write1("")); typed(await h${index}.read1(""));`
    );
  });
  return head + lines.join("\n");
}

function statelessParts(): string[] {
  const body = "typed(ctx.now());";
  return [...operations(body, body), "deadlineMs: 100"];
}

function statefulParts(): string[] {
  const read = "typed(ctx.state.count.value);";
  const parts = ["state: { count: crdt.counter() }", ...options.filter(() => random() < 0.3)];
  let write = `${read} ctx.state.count.add(1);`;
  if (random() < 0.5) {
    parts.push(`events: { added: ${oneOf(["event<number>()", "z.number()"])} }`);
    write += 'ctx.emit("added", 1);';
  }
  if (random() < 0.6) {
    const task = oneOf(["task", 'task: Pick<TaskContext, "sleep">']);
    parts.push(`tasks: { wait: (${task}, ms: number) => task.sleep("wait", ms) }`);
    write +=
      'ctx.start("wait", 1); ((name: Parameters<typeof ctx.start>[0]): "wait" => name)("wait");';
  }
  return [...parts, ...operations(write, read)];
}

function operations(write: string, read: string): string[] {
  const two = (name: string, body: string): string =>
    [1, 2].map((n) => `${name}${n}${oneOf(forms)(`${body} return typed(text.length);`)}`).join();
  return [`handlers: { ${two("write", write)} }`, `queries: { ${two("read", read)} }`];
}

function oneOf<T>(choices: readonly T[]): T {
  return choices[Math.floor(random() * choices.length)]!;
}

function shuffled(parts: readonly string[]): string[] {
  const left = [...parts];
  return parts.flatMap(() => left.splice(Math.floor(random() * left.length), 1));
}
