/** A conversation with an agent. Each answer is a task, so the key serves calls meanwhile. */
import { crdt, defineFunction, internal, type Register, type TaskEnd } from "latticework";
import { answer, events } from "./agent.ts";
import { newest, type Ending, type Exchange, type Reply, type ToolCall } from "./conversation.ts";
import { extendDraft, noDraft } from "./draft.ts";

const promptLengthMax = 100_000;

export const chat = defineFunction({
  // Both sides of a split could ask the model.
  whenSplit: "refuse",
  state: {
    earlier: crdt.register<readonly Exchange[]>([]),
    latest: crdt.register<Exchange | null>(null),
  },
  events,
  tasks: { answer },
  handlers: {
    ask(ctx, prompt: string) {
      if (ctx.tasks().length > 0)
        ctx.fail("failed_precondition", "wait for the answer, or stop it");
      if (prompt.length > promptLengthMax)
        ctx.fail("invalid_argument", `shorten the question to ${promptLengthMax} characters`);
      const { earlier, latest } = ctx.state;
      if (latest.value) earlier.set(newest([...earlier.value, latest.value]));
      const id = String(Number(latest.value?.id ?? -1) + 1);
      latest.set({ id, prompt, replies: [], status: "answering" });
      const answered = earlier.value.filter(({ replies }) => replies.length > 0);
      return ctx.start("answer", { earlier: answered, prompt }, { id, onEnd: "saveEnd" });
    },
    decide(ctx, { id, step, isApproved }: { id: string; step: string; isApproved: boolean }) {
      const call = ctx.state.latest.value?.replies.at(-1)?.calls.find((each) => each.step === step);
      if (!call?.needsApproval || !ctx.notify(id, `approve ${step}`, isApproved))
        ctx.fail("failed_precondition", "this call is not waiting for approval");
      changeCall(ctx.state.latest, { step, needsApproval: false });
    },
    stop: (ctx, id: string) => ctx.cancelTask(id),
    saveReply: internal((ctx, { id, reply }: { id: string; reply: Reply }) => {
      // An operator may retry a failed task after the conversation has moved on.
      if (ctx.state.latest.value?.id !== id)
        ctx.fail("failed_precondition", "a newer question was asked");
      addReply(ctx.state.latest, reply);
    }),
    saveCall: internal((ctx, change: Partial<ToolCall>) => changeCall(ctx.state.latest, change)),
    saveEnd: internal((ctx, end: TaskEnd<Ending>) => {
      const { latest } = ctx.state;
      if (latest.value?.id !== end.id) return;
      if (end.status === "cancelled") {
        // A cancelled step has no result, but its text is in the task's output.
        const { round, text } = ctx.taskOutput(end.id).reduce(extendDraft, noDraft);
        if (text && round === latest.value.replies.length) addReply(latest, { text, calls: [] });
      }
      const status = end.status === "done" ? end.result : end.status;
      latest.set({ ...latest.value, status, error: end.error?.message ?? "" });
    }),
  },
});

function addReply(latest: Register<Exchange | null>, reply: Reply): void {
  const exchange = latest.value!;
  latest.set({ ...exchange, status: "answering", replies: [...exchange.replies, reply] });
}

function changeCall(latest: Register<Exchange | null>, change: Partial<ToolCall>): void {
  const exchange = latest.value!;
  const replies = exchange.replies.map((reply) => ({
    ...reply,
    calls: reply.calls.map((call) => (call.step === change.step ? { ...call, ...change } : call)),
  }));
  latest.set({ ...exchange, replies });
}

export const functions = { chat };
export type Functions = typeof functions;
