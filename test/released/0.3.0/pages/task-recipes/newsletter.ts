// newsletter.ts
import { crdt, defineFunction, internal } from "latticework";

type Mailing = { readers: string[]; text: string };

export const inbox = defineFunction({
  state: { texts: crdt.list<string>() },
  handlers: { deliver: internal((ctx, text: string) => ctx.state.texts.push(text)) },
  queries: { texts: (ctx) => ctx.state.texts.toArray() },
});

export const newsletter = defineFunction({
  state: { sentCount: crdt.counter() },
  tasks: {
    async fanOut(task, { readers, text }: Mailing) {
      for (let from = 0; from < readers.length; from += 200)
        await task.call(`batch ${from}`, "sendBatch", {
          readers: readers.slice(from, from + 200),
          text,
        });
    },
  },
  handlers: {
    publish: (ctx, mailing: Mailing) => ctx.start("fanOut", mailing),
    sendBatch: internal((ctx, { readers, text }: Mailing) => {
      for (const reader of readers) ctx.send(inbox, reader).deliver(text);
      ctx.state.sentCount.add(readers.length);
    }),
  },
  queries: { sentCount: (ctx) => ctx.state.sentCount.value },
});
