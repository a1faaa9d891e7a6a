/** The mistakes in tasks that the compiler finds, and the working programs that it must accept. */
import {
  defineFunction,
  type EventSchemas,
  type Step,
  type Task,
  type TaskContext,
  type Tasks,
  type Value,
} from "latticework";

declare function make<T>(): Promise<T>;
declare class Money {
  cents: number;
  format(): string;
}
interface Tree {
  id: string & { readonly brand: symbol };
  root: Tree;
  children: Tree[];
  bytes: Buffer;
  deletedAt: Date | null;
  seenAt?: Date;
  byName: Record<string, Date>;
}

/** Parsed JSON is plain data whatever its type says, so results are checked only at run time. */
export async function parsedResults(task: Task) {
  (await task.step("a", make<{ createdAt: Date }>)).createdAt satisfies Date;
  await task.step("a", make<{ order: { at: Date } }[]>);
  await task.step("a", make<{ id: bigint; tags: Map<string, string> }>);
  await task.step("a", make<Money>);
  await task.step("a", make<Date>);
}

export async function rightResults<T, V extends Value, O extends { id: string }>(
  task: Task,
  run: (step: Step) => T | Promise<T>,
) {
  const generic: T = await task.step("a", run);
  const value: V = await task.step("a", make<V>);
  const list: O[] = await task.step("a", () => make<O[]>());
  const wrapped: { generic: T } = await task.step("a", () => ({ generic }));
  const tree: Tree = await task.step("a", make<Tree>);
  const literal: "yes" = await task.step("a", () => "yes");
  await task.step<Promise<T>>("a", make);
  await task.step("a", make<O["id"] | Partial<O>>);
  await task.step("a", make<ReturnType<typeof JSON.parse>>);
  await task.step("a", make<unknown>);
  await task.step("a", make<object>);
  await task.step("a", make<Value>);
  await task.step("a", () => Promise.resolve());
  await task.step("a", () => null);
  await task.step("a", () => []);
  await task.step("a", () => task.fail("not_found", "no"));
  return [value, list, wrapped, tree, literal];
}

declare const step: Step;
declare const rest: Pick<Task, "id" | "key" | "log" | "sleep" | "waitFor" | "fail">;
declare const tasks: Tasks;
export const double: Task = {
  ...rest,
  step: (_, run) => Promise.resolve(run(step)),
  call: (_, handler) => Promise.resolve(handler.length as never),
};
tasks["any"]?.(double, null as never);
export const unchecked: <R>(name: string, run: (step: Step) => R) => Promise<Awaited<R>> =
  double.step;
export const typedDouble: Task = { ...double, step: unchecked };

const shared = { spread: () => 1 };
declare const generated: Record<string, () => number>;
declare const optional: { maybe?: () => number };
const helper = (task: TaskContext) => task.call("book");

export const names = defineFunction({
  state: {},
  tasks: {
    helper,
    parsedResults,
    async work(task) {
      await task.sleepUntil("then", new Date());
      await task.call("book", { input: "12a" });
      await task.call<number>("count");
      await task.call("spread");
      // @ts-expect-error -- no such handler
      await task.call("nope");
      // @ts-expect-error -- the input is not wrapped
      await task.call("book", { seat: "12a" });
      await task.call("first", "generated");
      await helper(task);
      await parsedResults(task);
    },
  },
  handlers: {
    ...shared,
    ...optional,
    // Spreading a record leaves no trace in the type, so `onEnd` has to accept any name.
    ...generated,
    book: (ctx) => ctx.start("work", null, { onEnd: "generated" }),
  },
  queries: { count: (ctx) => ctx.tasks().length },
});

export function withAnyEvents<E extends EventSchemas, T extends Tasks<E>>(events: E, given: T) {
  defineFunction({ state: {}, events, tasks: given, handlers: shared });
  defineFunction({ state: {}, events, tasks: { one: (task: Task<E>) => task.id }, handlers: {} });
}

export function factory<H extends Record<string, () => number>>(more: H) {
  defineFunction({ state: {}, tasks, handlers: more, queries: undefined });
  defineFunction({ state: {}, tasks, handlers: generated, queries: more });
  return defineFunction({
    state: {},
    tasks: { work: (task) => task.call("first", "more") },
    handlers: { ...more, begin: (ctx) => ctx.start("work") },
  });
}
