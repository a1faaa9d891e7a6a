// functions.ts
import { crdt, defineFunction, event, internal, type TaskEnd } from "latticework";

/** Stands in for a model that streams its answer. */
async function* complete(prompt: string, signal: AbortSignal) {
  for (const word of ["About", ` ${prompt}`]) if (!signal.aborted) yield word;
}

const desk = defineFunction({
  state: { answers: crdt.map<string>() },
  events: { begun: event<string>(), part: event<string>() },
  tasks: {
    async answer(task, prompt: string) {
      const text = await task.step("model", async (step) => {
        step.emit("begun", task.id); // readers discard the text of an earlier attempt
        let text = "";
        for await (const part of complete(prompt, step.signal)) {
          step.emit("part", part);
          text += part;
        }
        return text;
      });
      const approval = await task.waitFor("approval", { timeoutMs: 3 * 86_400_000 });
      return approval === undefined ? "nobody approved" : text;
    },
  },
  handlers: {
    ask: (ctx, prompt: string) => ctx.start("answer", prompt, { onEnd: "save" }),
    approve: (ctx, id: string) => ctx.notify(id, "approval"),
    stop: (ctx, id: string) => ctx.cancelTask(id),
    save: internal((ctx, end: TaskEnd<string>) => {
      ctx.state.answers.set(end.id, end.result ?? end.error?.message ?? "stopped");
    }),
  },
  queries: { answer: (ctx, id: string) => ctx.state.answers.get(id) },
});

export const functions = { desk };
