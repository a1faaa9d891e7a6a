/** Signing up and signing in, which both return a token. Guests may call nothing else. */
import { randomUUID, timingSafeEqual } from "node:crypto";
import { defineFunction, handler } from "latticework";
import { z } from "zod";
import { tokenFor } from "./auth.ts";
import { refuse, text, username } from "./inputs.ts";
import { user } from "./user.ts";

const hashPassword = new URL("./hash-password.js", import.meta.url);
const password = z.string().min(10, "Passwords have at least 10 characters.").max(200);
const credentials = z.object({ username, password });
const newUser = credentials.extend({ name: text(60) });

// Keep this function without state, so that each of its calls takes effect by itself. With state,
// refusing a wrong password would undo `attemptSignIn`, and nothing would limit the guesses.
export const session = defineFunction({
  handlers: {
    signUp: handler(newUser, async (ctx, { username, name, password }) => {
      const salt = randomUUID();
      const hash = await ctx.compute<string>(hashPassword, { password, salt });
      const isCreated = await ctx.get(user, username).create({ name, password: { salt, hash } });
      if (!isCreated) refuse(ctx, "username", "This username is taken.");
      return { username, token: tokenFor(username) };
    }),

    signIn: handler(credentials, async (ctx, { username, password }) => {
      const stored = await ctx.get(user, username).attemptSignIn();
      if (stored === "unknown") refuse(ctx, "username", "Nobody has this username.");
      if (stored === "wait") refuse(ctx, "password", "Too many attempts. Wait five minutes.");
      const hash = await ctx.compute<string>(hashPassword, { password, salt: stored.salt });
      const isRight = timingSafeEqual(Buffer.from(hash), Buffer.from(stored.hash));
      if (!isRight) refuse(ctx, "password", "The password is wrong.");
      return { username, token: tokenFor(username) };
    }),
  },
});
