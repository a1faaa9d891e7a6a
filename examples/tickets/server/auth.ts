/** Who a client is: a guest, a user, the web server or the operator. */
import { createHash } from "node:crypto";
import { authServer } from "latticework/better-auth";
import { jwtAuth, tokenAuth, type Authenticate, type Grant } from "latticework/node";
import type { Functions } from "@/functions";
import { secret } from "@/lib/tokens";

type Name = keyof Functions;
/** A misspelled function is a type error. */
export type Grants = (Grant & { functions: Name | Name[] })[];
type Rules = { everybody: Grants; user: (id: string) => Grants };

/** Makes the nodes' `auth`. A guest has the grants of `everybody`, and a user has their own too. */
export function authWith({ everybody, user }: Rules): Authenticate {
  const users = jwtAuth({
    key: secret("TOKEN_SECRET"),
    audience: "nodes",
    principal: ({ sub = "" }) =>
      sub === authServer.id ? authServer : { id: sub, grants: [...everybody, ...user(sub)] },
  });

  // A user's id has no parentheses, so nobody can sign in with one of these.
  const guest = { id: "(guest)", grants: everybody };
  const operator = tokenAuth([
    {
      id: "(operator)",
      sha256: createHash("sha256").update(secret("OPERATOR_TOKEN")).digest("hex"),
      grants: [{ may: ["observe", "operate", "deploy", "list", "query", "call"] }],
    },
  ]);

  return async (client) =>
    client.token === undefined ? guest : (operator(client) ?? users(client));
}
