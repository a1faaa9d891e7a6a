/** The exports of `latticework/better-auth`. They are apart from the others, because Better Auth's types need `skipLibCheck`. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { betterAuth } from "better-auth";
import { authFunctions, authServer, latticeworkAdapter, type AuthFunctions, type AuthHost } from "latticework/better-auth";
import { httpClient } from "latticework/http";
import { startNode } from "latticework/node";

test("a user signs up through the HTTP client, and signs in through a node", async () => {
  const functions: AuthFunctions = authFunctions;
  await using node = await startNode({ functions, auth: () => authServer, partitions: 16, listen: { port: 0 }, logger: "silent" });
  const apiOf = (host: AuthHost) =>
    betterAuth({ baseURL: "http://127.0.0.1", database: latticeworkAdapter(host), emailAndPassword: { enabled: true } }).api;
  const body = { name: "Ann", email: "ann@example.org", password: "a long password" };
  const { user } = await apiOf(httpClient({ nodes: [node.address.replace("ws", "http")] })).signUpEmail({ body });
  assert.equal((await apiOf(node).signInEmail({ body })).user.id, user.id);
});
