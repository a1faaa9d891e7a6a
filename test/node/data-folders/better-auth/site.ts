/** The site whose rows the samples beside it hold. Never edit it, nor them. */
import { betterAuth } from "better-auth";
import { authFunctions, latticeworkAdapter, type AuthHost } from "latticework/better-auth";
import { secret } from "../../../features/bucket/samples/functions.ts";

export const nodeOptions = {
  functions: authFunctions,
  partitions: 16,
  secret,
  listen: { port: 0 },
  logger: "silent",
} as const;

export const ann = { name: "Ann", email: "ann@example.org", password: "the password of Ann" };

/** What Ann's browser and mailbox held when a sample was written. It is kept in `visit.json`. */
export interface Visit {
  readonly endedAt: number;
  readonly userId: string;
  readonly cookie: string;
  readonly resetToken: string;
}

/** @param mail takes the token with which a user may reset a password */
export function authOn(host: AuthHost, mail: (token: string) => void = () => undefined) {
  return betterAuth({
    database: latticeworkAdapter(host),
    baseURL: "http://127.0.0.1",
    secret: "the secret of the site that wrote the samples",
    logger: { disabled: true },
    emailAndPassword: {
      enabled: true,
      sendResetPassword: ({ token }) => Promise.resolve(token).then(mail),
    },
  });
}
