/** What the sample beside it holds. Never edit it, nor the sample. */
import { crdt, defineFunction, type LatticeError, type Value } from "latticework";

/** A value of 64 levels, the most that users may give. */
export const deep = Array.from({ length: 64 }).reduce<Value>((inner) => [inner], "core");

const order = defineFunction({
  state: { problem: crdt.register<Value>(null) },
  tasks: {
    async fulfil(task) {
      const problem = await task
        .step("pay", () => task.fail("failed_precondition", "declined", deep))
        .catch((error: unknown) => (error as LatticeError).data as Value);
      await task.waitFor("review");
      await task.call("report", { input: problem });
    },
  },
  handlers: {
    place: (ctx) => ctx.start("fulfil", null, { id: "t" }),
    review: (ctx) => ctx.notify("t", "review"),
    report: (ctx, problem: Value) => ctx.state.problem.set(problem),
  },
  queries: {
    problem: (ctx) => ctx.state.problem.value,
    status: (ctx) => ctx.tasks()[0]?.status,
  },
});

export const nodeOptions = {
  functions: { order },
  partitions: 1,
  listen: { port: 0 },
  logger: "silent",
} as const;
