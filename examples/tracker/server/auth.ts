/** Who a client is, and what it may request. Whatever is not granted here is refused. */
import { createHash, createHmac } from "node:crypto";
import { jwtAuth, tokenAuth } from "latticework/node";

const audience = "tracker";
const tokenLifeS = 7 * 24 * 60 * 60;
const tokenSecret = secret("TOKEN_SECRET");

// Users have no grant for `issue` and may not search, so their only way to an issue is its team.
const users = jwtAuth({
  key: tokenSecret,
  audience,
  principal: ({ sub = "", exp = 0 }) => ({
    id: sub,
    expiresAt: exp * 1_000,
    grants: [
      { may: ["call", "query", "watch"], functions: "team" },
      { may: ["query", "watch"], functions: "home", keys: { exact: sub } },
      { may: "call", functions: "user", keys: { exact: sub } },
    ],
  }),
});

// A username cannot contain parentheses, so nobody can sign up with one of these ids.
const others = tokenAuth([
  { id: "(guest)", sha256: sha256("guest"), grants: [{ may: "call", functions: "session" }] },
  {
    id: "(operator)",
    sha256: sha256(secret("OPERATOR_TOKEN")),
    grants: [{ may: ["observe", "operate", "list", "query"] }],
  },
]);

export const auth: typeof users = async (client) => others(client) ?? users(client);

/** Returns a JSON Web Token that identifies the user to every node. */
export function tokenFor(username: string): string {
  const claims = { sub: username, aud: audience, exp: Math.floor(Date.now() / 1_000) + tokenLifeS };
  const text = [{ alg: "HS256", typ: "JWT" }, claims]
    .map((part) => Buffer.from(JSON.stringify(part)).toString("base64url"))
    .join(".");
  return `${text}.${createHmac("sha256", tokenSecret).update(text).digest("base64url")}`;
}

function secret(name: string): string {
  const value = process.env[name] ?? "";
  if (value.length >= 32) return value;
  throw new Error(`set ${name} to what "npx latticework secret new" prints, the same on all nodes`);
}

function sha256(text: string): string {
  return createHash("sha256").update(text).digest("hex");
}
