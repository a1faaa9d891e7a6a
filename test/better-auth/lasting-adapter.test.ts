/** An adapter that was made from the `ctx` of one request, and serves all. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineRoutes, type LatticeError } from "latticework";
import { authFunctions, latticeworkAdapter } from "latticework/better-auth";
import { createTestCluster } from "latticework/testing";
import { userNamed } from "../support/user.ts";

test("it writes for any route, but not for auth, nor for a route that has missed its deadline", async () => {
  let adapter: ReturnType<ReturnType<typeof latticeworkAdapter>> | undefined;
  const outcomes: string[] = [];
  const add = async (name: string) => {
    const data = { name, email: `${name}@example.org` };
    const created = adapter!.create({ model: "user", data }).then(() => "ok");
    outcomes.push(
      `${name} ${await created.catch((error: unknown) => (error as LatticeError).code)}`,
    );
  };
  const mayGoOn = Promise.withResolvers<void>();
  const api = defineRoutes(
    async (request, ctx) => {
      adapter ??= latticeworkAdapter(ctx)({});
      const name = new URL(request.url).pathname.slice(1);
      if (name === "late") await mayGoOn.promise;
      else await ctx.authenticate(request);
      await add(name);
      return Response.json(await adapter.count({ model: "user" }));
    },
    { deadlineMs: 1_000 },
  );
  const auth = async () => (await add("auth"), userNamed("ann"));
  await using cluster = await createTestCluster({ functions: { ...authFunctions, api }, auth });
  const ask = (name: string) => cluster.nodes[0]!.fetch(new Request(`http://localhost/${name}`));
  assert.equal((await ask("late")).status, 504);
  mayGoOn.resolve();
  await cluster.time.sleep(1_000);
  assert.equal(await (await ask("prompt")).json(), 1);
  assert.deepEqual(outcomes.slice(0, 3), [
    "late deadline_exceeded",
    "auth invalid_argument",
    "prompt ok",
  ]);
});
