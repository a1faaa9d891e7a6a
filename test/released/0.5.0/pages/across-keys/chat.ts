// chat.ts
import { crdt, defineFunction, event, internal, on } from "latticework";

export const room = defineFunction({
  state: { guests: crdt.map<string>() },
  events: { said: event<string>() },
  handlers: {
    say: (ctx, text: string) => ctx.emit("said", text),
    enter(ctx, name: string) {
      if (ctx.caller.type !== "client") return;
      ctx.state.guests.set(ctx.caller.id, name); // by connection: a reload makes a new one
      ctx.whileConnected("leave", ctx.caller.id);
    },
    leave: internal((ctx, id: string) => ctx.state.guests.delete(id)),
  },
});

export const inbox = defineFunction({
  state: { unread: crdt.counter() },
  follows: [on(room.events.said, "hear")], // no recipients: delivered to all followers of the room
  handlers: {
    subscribe: (ctx, key: string) => ctx.follow(room, key),
    unsubscribe: (ctx, key: string) => ctx.unfollow(room, key),
    hear: internal((ctx) => ctx.state.unread.add(1)),
  },
});
