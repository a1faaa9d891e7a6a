/** What the compiler knows of tasks. This file has nothing to run: it passes when it compiles. */
import {
  crdt,
  defineFunction,
  event,
  handler,
  internal,
  on,
  type Handle,
  type TaskContext,
  type TaskEnd,
} from "latticework";
import * as z from "zod";

export const above = defineFunction({
  state: { answers: crdt.map<string>() },
  events: { part: event<string>() },
  tasks: {
    async answer(task, prompt: string) {
      const length: number = await task.step("model", (step) => {
        step.emit("part", prompt);
        // @ts-expect-error -- the event holds a string
        step.emit("part", 1);
        // @ts-expect-error -- no such event
        step.emit("prat", prompt);
        return Promise.resolve(prompt.length);
      });
      return String(length);
    },
    tidy: (task) => task.sleep("a while", 1),
  },
  handlers: {
    ask: (ctx, prompt: string) => ctx.start("answer", prompt, { onEnd: "save" }),
    tidy: (ctx) => ctx.start("tidy"),
    wrong(ctx) {
      // @ts-expect-error -- no such task
      ctx.start("anser", "");
      // @ts-expect-error -- its input is a string
      ctx.start("answer", 1);
      // @ts-expect-error -- it needs an input
      ctx.start("answer");
    },
    checked: handler(z.string(), (ctx, prompt) => {
      // @ts-expect-error -- no such task
      ctx.start("anser", prompt);
      return ctx.start("answer", prompt);
    }),
    again: internal((ctx, prompt: string) => ctx.start("answer", prompt)),
    save: internal((ctx, end: TaskEnd<string>) => {
      if (end.status === "done") ctx.state.answers.set(end.id, end.result);
    }),
  },
  queries: { underWay: (ctx) => ctx.tasks() },
});

interface Message {
  text: string;
}

export const withInterfaces = defineFunction({
  state: {},
  tasks: {
    async save(task, message: Message) {
      await task.call<boolean>("one", "tell", message);
      await task.call("nested", "tell", { message });
      await task.call("many", "tell", [message]);
      // @ts-expect-error -- a date is not a value
      await task.call("date", "tell", new Date());
      // @ts-expect-error -- an await is missing
      await task.call("promise", "tell", Promise.resolve(message));
    },
  },
  handlers: { tell: (ctx, message: Message) => ctx.notify("id", "more", message) },
});

export const below = defineFunction({
  state: {},
  handlers: {
    ask: (ctx, prompt: string) => ctx.start("answer", prompt),
    checked: handler(z.string(), (ctx, prompt) => ctx.start("answer", prompt)),
    wrong(ctx) {
      // @ts-expect-error -- no such task
      ctx.start("anser");
    },
  },
  tasks: { answer: (task, prompt: string) => task.step("model", () => prompt) },
});

export const without = defineFunction({
  state: {},
  events: { part: event<string>() },
  // @ts-expect-error -- it has no tasks
  handlers: { ask: (ctx) => void ctx.start },
});

export async function calls(
  chat: Handle<typeof above>,
  other: Handle<typeof below>,
): Promise<string> {
  // @ts-expect-error -- it takes a string
  await chat.ask(1);
  await other.checked(await chat.checked(""));
  return other.ask(await chat.ask(""));
}

export const follower = defineFunction({
  state: {},
  tasks: { echo: (task, text: string) => task.step("echo", () => text) },
  follows: [on(above.events.part, "hear")],
  handlers: { hear: (ctx, text: string) => ctx.start("echo", text) },
});

export const checkedFirst = defineFunction({
  state: {},
  tasks: { wait: (task: TaskContext, ms: number) => task.sleep("a while", ms) },
  handlers: {
    begin: handler(z.string(), (ctx, text) => {
      ctx.start("wait", text.length);
      // @ts-expect-error -- the task takes a number
      ctx.start("wait", text);
    }),
  },
});
