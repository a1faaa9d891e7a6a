/** Who a client is, and what it may request. Whatever is not granted here is refused. */
import { createHash } from "node:crypto";
import { jwtAuth, tokenAuth, type Grant } from "latticework/node";
import { secret } from "@/lib/tokens";

const browse: Grant = { may: ["query", "watch"], functions: ["catalog", "show"] };

const users = jwtAuth({
  key: secret("TOKEN_SECRET"),
  audience: "nodes",
  principal: ({ sub = "" }) => ({
    id: sub,
    grants: [
      browse,
      { may: "call", functions: "show" },
      { may: ["call", "query", "watch"], functions: "wallet", keys: { exact: sub } },
    ],
  }),
});

// A username cannot contain parentheses, so nobody can sign in with one of these ids.
const guest = { id: "(guest)", grants: [browse] };
const operator = tokenAuth([
  {
    id: "(operator)",
    sha256: createHash("sha256").update(secret("OPERATOR_TOKEN")).digest("hex"),
    grants: [
      { may: ["observe", "operate", "deploy", "list", "query"] },
      { may: "call", functions: "catalog" },
    ],
  },
]);

export const auth: typeof users = async (client) =>
  client.token === undefined ? guest : ((await operator(client)) ?? users(client));
