/** What the data folders beside it hold. Never edit it, nor them. */
import { crdt, defineFunction, event, on } from "latticework";

/** The first one is in images of partitions, the second one in the commits behind them. */
export const keys = ["imaged", "logged"] as const;

/** @param isOpen whether the remark "late" is heard, or stays under way */
export function functionsThat({ isOpen }: { readonly isOpen: boolean }) {
  const page = defineFunction({
    state: { title: crdt.text(), body: crdt.text() },
    events: { remarked: event<string>() },
    handlers: {
      append({ state }, { title, body }: { title: string; body: string }) {
        state.title.insert(state.title.length, title);
        state.body.insert(state.body.length, body);
      },
      /** Leaves nothing but history. */
      scribble({ state }) {
        for (let count = 0; count < 500; count++) state.body.insert(0, "x");
        state.body.delete(0, 500);
      },
      remark: (ctx, text: string) => ctx.emit("remarked", text),
    },
  });
  const reader = defineFunction({
    state: { heard: crdt.register("") },
    follows: [
      on(page.events.remarked, (_, key) => `author of ${key}`, "hear"),
      on(page.events.remarked, "hear"),
    ],
    handlers: {
      join: (ctx, key: string) => ctx.follow(page, key),
      async hear({ state }, text: string) {
        if (text === "late" && !isOpen) await new Promise(() => undefined);
        state.heard.set(`${state.heard.value}${text};`);
      },
    },
    queries: { heard: ({ state }) => state.heard.value },
  });
  return { page, reader };
}

export type Known = ReturnType<typeof functionsThat>;
