/** `npm test`: Better Auth, real tokens and real grants, on three simulated nodes in this process. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";
import { betterAuth } from "better-auth";
import { authServer, latticeworkAdapter } from "latticework/better-auth";
import { createTestCluster } from "latticework/testing";
import { sign } from "@/lib/tokens";

// The secrets must be set before the functions are loaded.
Object.assign(process.env, { TOKEN_SECRET: randomUUID(), OPERATOR_TOKEN: randomUUID() });
const { functions, auth } = await import("@/functions");

test("an account outlasts a crash, and only the web server can read it", async (t) => {
  const cluster = await createTestCluster({ functions, auth });
  t.after(() => cluster[Symbol.asyncDispose]());
  const databaseOf = async (id: string) =>
    latticeworkAdapter(await cluster.connect({ auth: await sign(id, "1d") }));
  const { api } = betterAuth({
    baseURL: "http://127.0.0.1",
    database: await databaseOf(authServer.id),
    emailAndPassword: { enabled: true },
  });
  const body = { name: "Ann", email: "ann@example.org", password: randomUUID() };
  const { user } = await api.signUpEmail({ body });
  cluster.crash("node-2");
  assert.equal((await api.signInEmail({ body })).user.id, user.id);

  const asUser = (await databaseOf(user.id))({});
  await assert.rejects(asUser.findMany({ model: "session" }), { code: "permission_denied" });

  const lookUp = async (token: string) =>
    (await cluster.connect({ auth: token })).get("users", body.email).read();
  assert.equal((await lookUp(process.env["OPERATOR_TOKEN"]!))?.id, user.id);
  await assert.rejects(lookUp(await sign(user.id, "1d")), { code: "permission_denied" });
});
