/** A user's account. The key is the username. */
import { crdt, defineFunction, handler, internal } from "latticework";
import { z } from "zod";
import { text } from "./inputs.ts";

type Password = { salt: string; hash: string };

const attemptsMax = 10;
const attemptWindowMs = 5 * 60_000;

export const user = defineFunction({
  state: {
    name: crdt.register(""),
    password: crdt.register<Password | null>(null),
    attempts: crdt.register<number[]>([]),
  },
  handlers: {
    rename: handler(z.object({ name: text(60) }), (ctx, { name }) => ctx.state.name.set(name)),

    create: internal(({ state }, { name, password }: { name: string; password: Password }) => {
      if (state.password.value !== null) return false;
      state.name.set(name);
      state.password.set(password);
      return true;
    }),

    /** Counts the attempt before the password is checked, so that parallel guesses count too. */
    attemptSignIn: internal((ctx): Password | "unknown" | "wait" => {
      const { password, attempts } = ctx.state;
      if (password.value === null) return "unknown";
      const recent = attempts.value.filter((at) => at > ctx.now() - attemptWindowMs);
      if (recent.length >= attemptsMax) return "wait";
      attempts.set([...recent, ctx.now()]);
      return password.value;
    }),
  },
  queries: {
    profile: internal((ctx) => ({ username: ctx.key, name: ctx.state.name.value })),
  },
});
