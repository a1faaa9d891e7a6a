/** A conversation with a language model. Each answer is a task, so the key serves `stop` meanwhile. */
import { crdt, defineFunction, event, internal, type TaskEnd } from "latticework";
import { complete, type Message } from "./model.ts";

export interface Exchange {
  readonly prompt: string;
  readonly answer: string;
  readonly status: "answering" | "done" | "cancelled" | "failed";
}

export const chat = defineFunction({
  // Both sides of a split could ask the model.
  whenSplit: "refuse",
  state: { exchanges: crdt.register<readonly Exchange[]>([]) },
  events: { begun: event<{ id: string; pid: number }>(), part: event<string>() },
  tasks: {
    answer: (task, messages: readonly Message[]) =>
      task.step("model", async (step) => {
        // After a crash the step runs again, and readers drop the text of the earlier attempt.
        step.emit("begun", { id: task.id, pid: process.pid });
        let answer = "";
        for await (const part of complete(messages, step.signal, task.fail)) {
          step.emit("part", part);
          answer += part;
        }
        return answer;
      }),
  },
  handlers: {
    ask(ctx, prompt: string) {
      if (ctx.tasks().length > 0)
        ctx.fail("failed_precondition", "wait for the answer, or stop it");
      const earlier = ctx.state.exchanges.value;
      const messages = [...earlier.flatMap(messagesOf), { role: "user", content: prompt } as const];
      ctx.state.exchanges.set([...earlier, { prompt, answer: "", status: "answering" }]);
      ctx.start("answer", messages, { id: String(earlier.length), onEnd: "save" });
    },
    stop: (ctx, id: string) => ctx.cancelTask(id),
    save: internal(({ state: { exchanges } }, { id, status, result, error }: TaskEnd<string>) => {
      const { prompt } = exchanges.value[Number(id)]!;
      const answer = result ?? error?.message ?? "";
      exchanges.set(exchanges.value.with(Number(id), { prompt, answer, status }));
    }),
  },
});

function messagesOf({ prompt, answer, status }: Exchange): Message[] {
  if (status !== "done") return [];
  return [
    { role: "user", content: prompt },
    { role: "assistant", content: answer },
  ];
}

export const functions = { chat };
export type Functions = typeof functions;
