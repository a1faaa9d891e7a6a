/** What version 0.7.0 added to `latticework/better-auth`. It is apart, because Better Auth's types need `skipLibCheck`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { betterAuth } from "better-auth";
import { defineFunction } from "latticework";
import { authFunctions, authServer, latticeworkAdapter, userOf, type AuthUser } from "latticework/better-auth";
import { startNode } from "latticework/node";

const users = defineFunction.with({ strict: true })({
  queries: { read: (ctx): Promise<AuthUser | null> => userOf(ctx, { email: ctx.key }) },
});

test("a function reads a user who has signed up", async () => {
  await using node = await startNode({ functions: { ...authFunctions, users }, auth: () => authServer, partitions: 16, listen: { port: 0 }, logger: "silent" });
  const { api } = betterAuth({ baseURL: "http://127.0.0.1", database: latticeworkAdapter(node), emailAndPassword: { enabled: true } });
  const { user } = await api.signUpEmail({ body: { name: "Ann", email: "ann@example.org", password: "a long password" } });
  assert.deepEqual(await node.get("users", "ann@example.org").read(), { id: user.id, name: "Ann", email: "ann@example.org", emailVerified: false });
});
