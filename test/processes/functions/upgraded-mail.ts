/** Sends of which the last release can deliver only the first few, so that the others stay pending. */
import { crdt, defineFunction } from "latticework";

export const firstStuck = 5;

const inbox = defineFunction({
  deadlineMs: 1_000,
  state: { letters: crdt.register<number[]>([]) },
  handlers: {
    async take({ state }, letter: number) {
      // Each version's nodes run in a folder of its name.
      if (letter >= firstStuck && process.cwd().endsWith("old")) await new Promise(() => undefined);
      state.letters.set([...state.letters.value, letter]);
    },
  },
  queries: { letters: ({ state }) => state.letters.value },
});

const writer = defineFunction({
  state: {},
  handlers: { post: (ctx, letter: number) => ctx.send(inbox, ctx.key).take(letter) },
});

export const functions = { inbox, writer };
export type Functions = typeof functions;
