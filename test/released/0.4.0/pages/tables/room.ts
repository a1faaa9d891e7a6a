// room.ts
import { crdt, defineFunction } from "latticework";

type Message = { from: string; text: string };

export const room = defineFunction({
  state: { messages: crdt.table<Message, [at: number, tiebreaker: number]>() },
  handlers: {
    say: (ctx, message: Message) => ctx.state.messages.set([ctx.now(), ctx.random()], message),
  },
  queries: {
    newest: (ctx, cursor?: string) => ctx.state.messages.page({ descending: true, cursor }),
    countSince: (ctx, at: number) => ctx.state.messages.count({ gte: [at] }),
  },
});
