/** A conversation with an agent. Each answer is a task, so the key serves calls meanwhile. */
import {
  crdt,
  defineFunction,
  internal,
  type QueryContext,
  type Register,
  type TaskEnd,
} from "latticework";
import { answer, events } from "./agent.ts";
import {
  promptLengthMax,
  type Ending,
  type Exchange,
  type Reply,
  type ToolCall,
} from "./conversation.ts";
import { extendDraft, noDraft } from "./draft.ts";

/** How much of the history is read at once. A task's input and a query's result may take 1 MiB. */
const readBytesMax = 256 * 1024;
const modelExchangesMax = 200;
const pageExchangesMax = 20;

const state = {
  /** All exchanges but the latest, numbered from 0. */
  history: crdt.table<Exchange, number>(),
  /** This exchange is outside the table, so that a full table never cuts an answer short. */
  latest: crdt.register<Exchange | null>(null),
};

export const chat = defineFunction({
  state,
  events,
  tasks: { answer },
  handlers: {
    ask(ctx, prompt: string) {
      if (ctx.tasks().length > 0)
        ctx.fail("failed_precondition", "wait for the answer, or stop it");
      if (prompt.length > promptLengthMax)
        ctx.fail("invalid_argument", `shorten the question to ${promptLengthMax} characters`);
      const { history, latest } = ctx.state;
      // If the table is full, the call fails with `too_large` and nothing changes.
      if (latest.value) history.set(history.size, latest.value);
      const id = String(history.size);
      latest.set({ id, prompt, replies: [], status: "answering" });
      const recent = readBefore(ctx, history.size, modelExchangesMax);
      const earlier = recent.filter(({ replies }) => replies.length > 0);
      const olderCount = history.size - recent.length;
      return ctx.start("answer", { earlier, olderCount, prompt }, { id, onEnd: "saveEnd" });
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
  queries: {
    /** Returns a page of the exchanges before number `end`, oldest first. */
    before(ctx, end: number): Exchange[] {
      const page = readBefore(ctx, end, pageExchangesMax);
      if (page.length > 0) return page;
      // A very long exchange gets a page of its own.
      return ctx.state.history.range({ lt: end, descending: true, limit: 1 }).map(([, row]) => row);
    },
  },
});

/** Returns the last exchanges before number `end` that fit into `readBytesMax`, oldest first. */
function readBefore(ctx: QueryContext<typeof state>, end: number, countMax: number): Exchange[] {
  const exchanges: Exchange[] = [];
  for (let bytes = 0; exchanges.length < countMax;) {
    const exchange = ctx.state.history.get(end - 1 - exchanges.length);
    if (!exchange) break;
    bytes += new TextEncoder().encode(JSON.stringify(exchange)).length;
    if (bytes > readBytesMax) break;
    exchanges.push(exchange);
  }
  return exchanges.reverse();
}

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
