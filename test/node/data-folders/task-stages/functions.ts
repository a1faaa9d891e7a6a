/** What the samples beside it hold: tasks without `onEnd`. Never edit it, nor the samples. */
import type * as Main from "latticework";

export const nodeOptions = { partitions: 4, listen: { port: 0 }, logger: "silent" } as const;

/** The status of each task in a sample, which is also its key. After 0.7.0, only a task with `onEnd` is stored as ending. */
export const stagesOf = (version: string) =>
  version === "0.7.0" ? ["running", "ending", "pending"] : ["running", "pending"];

/**
 * @param main the entry point of the version that runs the functions
 * @param outside the body of each task's step
 */
export function functionsOf(
  { crdt, defineFunction }: typeof Main,
  outside: (key: string, attempt: number) => unknown,
) {
  const job = defineFunction({
    state: { added: crdt.counter() },
    tasks: {
      async work(task) {
        await task.step("outside", ({ attempt }) => outside(task.key, attempt));
        await task.call("add", "add");
      },
    },
    handlers: {
      start: (ctx) => ctx.start("work"),
      add: (ctx) => ctx.state.added.add(1),
    },
    queries: { added: (ctx) => ctx.state.added.value, status: (ctx) => ctx.tasks()[0]?.status },
  });
  return { job };
}
