/** What the data folders beside it hold: a task in each state that the journal can have. */
import { crdt, defineFunction, event, internal, type TaskEnd } from "latticework";

export const ids = ["cancelled", "ended", "notified", "retrying", "running", "sleeping", "waiting"];

/** @param isOpen whether steps and `onEnd` come to an end */
export function functionsThat({ isOpen }: { readonly isOpen: boolean }) {
  const stall = (): Promise<void> | undefined =>
    isOpen ? undefined : new Promise(() => undefined);
  const job = defineFunction({
    state: { end: crdt.register("") },
    events: { part: event<string>() },
    tasks: {
      async work(task, input: string) {
        const first = await task.step("first", (step) => {
          step.emit("part", input);
          return isOpen ? "again" : "once";
        });
        const second = await task.step(
          "second",
          async ({ attempt }) => {
            if (task.id === "retrying" && !isOpen) throw new Error("not yet");
            if (["running", "notified", "cancelled"].includes(task.id)) await stall();
            return attempt;
          },
          { backoffMs: 20_000 },
        );
        if (task.id === "sleeping") await task.sleep("a while", 20_000);
        const isAwaiting = task.id === "waiting" || task.id === "notified";
        return `${input} ${first} ${String(second)}${isAwaiting ? await task.waitFor<string>("go") : ""}`;
      },
    },
    handlers: {
      start: (ctx) => ctx.start("work", "größer", { id: ctx.key, onEnd: "save" }),
      notify: (ctx) => ctx.notify(ctx.key, "go", " go"),
      cancel: (ctx) => ctx.cancelTask(ctx.key),
      save: internal(async (ctx, { status, result }: TaskEnd<string>) => {
        await stall();
        ctx.state.end.set(result ?? status);
      }),
    },
    queries: { end: (ctx) => ctx.state.end.value, tasks: (ctx) => ctx.tasks() },
  });
  return { job };
}

export type Known = ReturnType<typeof functionsThat>;
