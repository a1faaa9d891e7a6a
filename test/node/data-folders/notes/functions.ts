/** What the sample beside it holds. Never edit it, nor the sample. */
import { crdt, defineFunction } from "latticework";

export const nodeOptions = { partitions: 1, listen: { port: 0 }, logger: "silent" } as const;

/** @param isUp whether the second word arrives; otherwise its handler hangs */
export function functionsOf(isUp: boolean) {
  const reader = defineFunction({
    state: { heard: crdt.register("") },
    handlers: {
      async hear(ctx, word: string) {
        if (!isUp && word === "two") await ctx.sleep(10_000);
        ctx.state.heard.set(`${ctx.state.heard.value} ${word}`);
      },
    },
    queries: { heard: (ctx) => ctx.state.heard.value },
  });
  const writer = defineFunction({
    state: {},
    handlers: { say: (ctx, word: string) => ctx.send(reader, "ann").hear(word) },
  });
  return { reader, writer };
}
