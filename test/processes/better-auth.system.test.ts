/** The functions for Better Auth on a real node, from a start file and from a deploy. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { latticeworkAdapter } from "latticework/better-auth";
import { httpClient } from "latticework/http";
import { Project } from "./project.ts";

const code = `export { authFunctions as functions } from "latticework/better-auth";`;

test("users that a started node has stored are found by deployed code", async (t) => {
  const project = new Project(t, { "functions.mjs": code, "two.ts": code });
  const { address } = await project.start("--accept-deploys");
  const adapter = latticeworkAdapter(httpClient({ nodes: [address] }))({});
  const add = () => adapter.create({ model: "user", data: { name: "a", email: "a@example.org" } });
  await add();
  const deployed = await project.run(["deploy", "two.ts", "--trial", "0s", "--node", address]);
  assert.equal(deployed.how, 0, deployed.stderr);
  await assert.rejects(add(), { code: "already_exists" });
  const where = [{ field: "email", value: "a@example.org" }];
  assert.equal(await adapter.count({ model: "user", where }), 1);
});
