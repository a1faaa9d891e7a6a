// room.ts
import { crdt, defineFunction } from "latticework";

export type Message = { from: string; text: string };
export type MessageKey = [at: number, tiebreaker: number];

export const room = defineFunction({
  state: { messages: crdt.table<Message, MessageKey>() },
  handlers: {
    say(ctx, message: Message) {
      ctx.state.messages.set([ctx.now(), ctx.random()], message);
    },
  },
  queries: {
    newest: (ctx) => ctx.state.messages.range({ descending: true, limit: 50 }),
    before: (ctx, lt: MessageKey) => ctx.state.messages.range({ lt, descending: true, limit: 50 }),
    countSince: (ctx, at: number) => ctx.state.messages.count({ gte: [at] }),
  },
});
