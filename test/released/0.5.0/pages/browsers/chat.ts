// chat.ts
import { crdt, defineFunction, event, internal, type TaskEnd } from "latticework";
import { complete } from "./model.ts"; // yours: yields the parts of an answer

export const chat = defineFunction({
  watchState: true, // with auth, this lets clients read the state and the events
  state: { answers: crdt.map<string>() },
  events: { begun: event(), part: event<string>() },
  tasks: {
    answer: (task, prompt: string) =>
      task.step("model", async (step) => {
        step.emit("begun");
        let answer = "";
        for await (const text of complete(prompt, step.signal)) {
          step.emit("part", text);
          answer += text;
        }
        return answer;
      }),
  },
  handlers: {
    ask: (ctx, prompt: string) => ctx.start("answer", prompt, { onEnd: "save" }),
    stop: (ctx, id: string) => ctx.cancelTask(id),
    save: internal((ctx, { id, status, result }: TaskEnd<string>) => {
      ctx.state.answers.set(id, result ?? `(${status})`);
    }),
  },
  queries: { answer: (ctx, id: string) => ctx.state.answers.get(id) },
});
