import assert from "node:assert/strict";
import { test } from "node:test";
import { SignJWT } from "jose";
import { defineFunction } from "latticework";
import { jwtAuth } from "latticework/node";
import { createTestCluster, type TestCluster } from "latticework/testing";
import { userNamed } from "../support/user.ts";

const door = defineFunction({
  state: {},
  handlers: { who: (ctx) => ctx.caller.principal ?? "nobody" },
  queries: { owner: (ctx) => `owner of ${ctx.key}` },
});
const functions = { door };

test("real tokens are signed and verified, also on a restarted node", async () => {
  const key = new Uint8Array(32).fill(7);
  const auth = jwtAuth({ key, audience: "doors" });
  await using cluster = await createTestCluster({ functions, auth, nodes: 1 });
  const grants = [{ may: "call", keys: { exact: ["a"] } }];
  const claims = new SignJWT({ sub: "ann", aud: "doors", grants })
    .setExpirationTime("10y")
    .setProtectedHeader({ alg: "HS256" });
  const ann = await cluster.connect({
    auth: () => claims.sign(key),
  });
  cluster.crash("node-1");
  await cluster.restart("node-1");
  assert.equal(await ann.get("door", "a").who(), "ann");
  assert.equal(await cluster.client.get("door", "ab").who(), "nobody");
  await assert.rejects(ann.get("door", "ab").who(), { code: "permission_denied" });
  for (const stranger of [{}, { auth: "forged" }])
    await assert.rejects(cluster.connect(stranger), { code: "unauthenticated" });
});

test("auth may ask the cluster who a token belongs to", async () => {
  await using cluster: TestCluster<typeof functions> = await createTestCluster({
    functions,
    nodes: 1,
    auth: async ({ token = "" }) => userNamed(await cluster.client.get("door", token).owner()),
  });
  const client = await cluster.connect({ auth: "t1" });
  assert.equal(await client.get("door", "a").who(), "owner of t1");
});

test("an auth that is no function is refused", async () => {
  await assert.rejects(createTestCluster({ functions, auth: "ann" as never }), /auth must be/);
});
