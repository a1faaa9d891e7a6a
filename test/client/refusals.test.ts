/** The errors that a page shows to its user, and those that name a mistake in `auth`. */
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { runInNewContext } from "node:vm";
import { buildSync } from "esbuild";
import { crdt, defineFunction, LatticeError, pipe } from "../../src/entry/main.ts";
import { createTestCluster } from "../../src/entry/testing.ts";
import { DataError } from "../../src/model/data-error.ts";
import { nextOf } from "../support/next-of.ts";
import type { Credentials, Principal } from "../../src/entry/node.ts";
import { userGrants, userNamed } from "../support/user.ts";

const reason = "show/1 is full: try another.";
const show = defineFunction({
  state: { sold: crdt.counter() },
  index: { sold: (state) => state.sold.value },
  handlers: {
    sell: (ctx) => ctx.state.sold.add(1),
    hold: (ctx) => ctx.fail("already_exists", reason),
    crash: () => JSON.parse("{") as null,
  },
  queries: {
    seats: (ctx) => ctx.fail("permission_denied", reason),
    me: (ctx) => ctx.caller.principal,
  },
});
const options = { functions: { show }, partitions: 8 };

test("a refusal's reason is the handler's text, whichever way it takes", async () => {
  await using cluster = await createTestCluster(options);
  const key = "Jazz: live";
  await cluster.client.get("show", key).sell();
  for (const one of [cluster.client, await cluster.connect({ direct: false }), ...cluster.nodes]) {
    const caller = one as unknown as typeof cluster.client;
    const page = caller.find("show", {}).page({ query: "seats" });
    await assert.rejects(caller.get("show", key).hold(), { reason });
    await assert.rejects(nextOf(caller.get("show", key).watch("seats"))(), {
      reason,
    });
    await assert.rejects(caller.queryMany("show", [key], "seats"), { reason });
    await assert.rejects(async () => page, { reason });
    await assert.rejects(nextOf(page.watch())(), { reason });
  }
  const handle = cluster.client.get("show", key);
  await assert.rejects(handle.hold(), { message: `show/${key} hold: ${reason}` });
  await assert.rejects(pipe(handle.sell, handle.hold)(), { reason });
  await assert.rejects(handle.crash(), (error: LatticeError) => error.reason === undefined);
});

test("instanceof recognizes the errors of another copy, and still tells subclasses apart", () => {
  const entryPoints = [path.join(import.meta.dirname, "../../src/model/error.ts")];
  const [copy] = buildSync({
    entryPoints,
    bundle: true,
    globalName: "copy",
    write: false,
  }).outputFiles;
  const Other = runInNewContext(`${copy!.text}; copy.LatticeError`) as typeof LatticeError;
  assert.ok(new Other("not_found", "") instanceof LatticeError);
  assert.ok(new DataError("too_large", undefined, "") instanceof Other);
  assert.ok(!(new LatticeError("too_large", "") instanceof DataError));
  for (const other of [null, undefined, "text", new Error(), { name: "LatticeError" }])
    assert.ok(!(other instanceof LatticeError));
});

test("a mistake in auth is named, and the node is not blamed", async () => {
  await using cluster = await createTestCluster({ ...options, auth: () => userNamed("ann") });
  const began = cluster.time.wallNow;
  for (const wrong of [{ token: "secret" }, undefined, 7]) {
    const message = `auth: it must return a string, or null if signed out, got ${typeof wrong}`;
    await assert.rejects(cluster.connect({ auth: () => wrong as never }), {
      code: "invalid_argument",
      message,
    });
  }
  assert.ok(cluster.time.wallNow - began < 500);
  await assert.rejects(cluster.connect({ auth: () => Promise.reject(new Error("no route")) }), {
    code: "unavailable",
    message: /auth failed: Error: no route\); try again/,
  });
});

test("null means signed out, to a client and to a node", async () => {
  let admitsGuests = false;
  const wallNow = (): number => cluster.time.wallNow;
  await using cluster = await createTestCluster({
    ...options,
    auth: ({ token }: Credentials): Principal | null =>
      token !== undefined || admitsGuests
        ? { id: token ?? "guest", grants: userGrants, expiresAt: wallNow() + 10_000 }
        : null,
  });
  for (const auth of [null, () => null])
    await assert.rejects(cluster.connect({ auth }), {
      code: "unauthenticated",
      message: /signed out/,
    });
  admitsGuests = true;
  let token: string | null = "ann";
  const client = await cluster.connect({ auth: () => token });
  token = null;
  await cluster.advance(12_000);
  assert.equal(await client.get("show", "a").me(), "guest");
});
