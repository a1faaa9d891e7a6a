/** The manual's program that runs Better Auth inside routes and `auth`. */
import assert from "node:assert/strict";
import { symlinkSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { httpOf, Project } from "../processes/project.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { readSnippets } from "../support/read-snippets.ts";
import { clusterSecret } from "../support/user.ts";

test("one instance signs users up, admits them and signs them out, whichever code has made it", async (t) => {
  const snippets = readSnippets(path.join(repositoryRoot, "docs/better-auth.md"));
  const project = new Project(t, {
    "site.ts": snippets.find(({ name }) => name === "site.ts")!.code,
    "functions.mjs": 'export * from "./site.ts";',
  });
  for (const name of ["better-auth", "hono"])
    symlinkSync(
      path.join(repositoryRoot, "node_modules", name),
      project.at(`node_modules/${name}`),
    );
  const origin = `http://127.0.0.1:${(await pickPorts(1))[0]}`;
  project.env = {
    LATTICEWORK_SECRET: clusterSecret,
    BETTER_AUTH_SECRET: clusterSecret,
    BETTER_AUTH_URL: origin,
  };
  const [one, two, three] = await project.startThree("--allowed-origins", origin);
  const post = (node: typeof one, action: string, body: object, cookie = "") =>
    fetch(httpOf(node!, `api/auth/${action}`), {
      method: "POST",
      headers: { "content-type": "application/json", origin, cookie },
      body: JSON.stringify(body),
    });
  const me = async (node: typeof one, cookie: string) =>
    (await fetch(httpOf(node!, "me"), { headers: { cookie } })).json();

  // On this node `auth` makes the instance, which must still be able to write for a route.
  assert.equal(await me(one, ""), null);
  const account = { name: "Ann", email: "ann@example.org", password: "a long password" };
  const signedUp = await post(one, "sign-up/email", account);
  const { user } = (await signedUp.json()) as { user: { id: string } };
  const cookie = signedUp.headers.getSetCookie()[0]!.split(";")[0]!;
  assert.equal((await post(two, "sign-in/email", account)).status, 200);
  for (const node of [one, two, three]) assert.equal(await me(node, cookie), user.id);
  assert.equal((await post(three, "sign-out", {}, cookie)).status, 200);
  assert.equal(await me(one, cookie), null);
});
