/** Who a client is: a guest, a user, the web server or the operator. */
import { createHash } from "node:crypto";
import { authServer } from "latticework/better-auth";
import {
  jwtAuth,
  tokenAuth,
  type Authenticate,
  type ExactKeys,
  type Grant,
} from "latticework/node";
import { secret } from "@/lib/tokens";

export type Grants = Grant<ExactKeys>[];

/** Makes the nodes' `auth`. Guests and users may request only what `grantsOf` returns for them. */
export function authWith(grantsOf: (user: string | null) => Grants): Authenticate<ExactKeys> {
  const users = jwtAuth({
    key: secret("TOKEN_SECRET"),
    audience: "nodes",
    principal: ({ sub = "" }) =>
      sub === authServer.id ? authServer : { id: sub, grants: grantsOf(sub) },
  });

  // A user's id has no parentheses, so nobody can sign in with one of these.
  const guest = { id: "(guest)", grants: grantsOf(null) };
  const operator = tokenAuth([
    {
      id: "(operator)",
      sha256: createHash("sha256").update(secret("OPERATOR_TOKEN")).digest("hex"),
      grants: [{ may: ["observe", "operate", "deploy", "list", "query", "call"] }],
    },
  ]);

  return async (client) =>
    client.token === undefined ? guest : ((await operator(client)) ?? users(client));
}
