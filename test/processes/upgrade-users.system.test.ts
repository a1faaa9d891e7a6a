/** A change of user, between today's clients and nodes and those of 0.4.0, which do not name users. */
import assert from "node:assert/strict";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { SignJWT } from "jose";
import type * as Main from "latticework";
import type * as ClientEntry from "latticework/client";
import type * as NodeEntry from "latticework/node";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { buildRelease, releases } from "../support/last-release.ts";
import { requires } from "../support/requires.ts";
import { TcpProxy } from "../support/tcp-proxy.ts";

const key = "0123456789abcdef0123456789abcdef";

async function entryOf<T>(version: "old" | "new", name: string): Promise<T> {
  const folder = version === "old" ? await buildRelease(releases["0.4.0"]) : repositoryRoot;
  return (await import(pathToFileURL(path.join(folder, "dist/entry", `${name}.js`)).href)) as T;
}

/** Ann is connected, and gets a new JWT for each connection. */
async function stage(t: TestContext, versions: Record<"client" | "node", "old" | "new">) {
  const { defineFunction } = await entryOf<typeof Main>(versions.node, "main");
  const { startNode, jwtAuth } = await entryOf<typeof NodeEntry>(versions.node, "node");
  const { connect } = await entryOf<typeof ClientEntry>(versions.client, "client");
  const desk = defineFunction({ state: {}, handlers: { me: (ctx) => ctx.caller.principal } });
  const auth = jwtAuth({ key, audience: "app" });
  const node = await startNode({
    functions: { desk },
    auth,
    listen: { port: 0 },
    logger: "silent",
  });
  const proxy = await TcpProxy.to(node.address);
  const claims = { sub: "ann", aud: "app", count: 0 };
  const sign = () =>
    new SignJWT({ ...claims, count: ++claims.count })
      .setProtectedHeader({ alg: "HS256" })
      .setExpirationTime("1h")
      .sign(new TextEncoder().encode(key));
  const client = await connect<{ desk: typeof desk }>({
    nodes: [proxy.address],
    direct: false,
    auth: sign,
  });
  t.after(async () => {
    await client.close();
    await Promise.all([proxy.close(), node.leave()]);
  });
  const me = () => client.get("desk", "a").me();
  return {
    me,
    reconnectAs(user: string) {
      claims.sub = user;
      proxy.reset();
      return me();
    },
  };
}

test(
  "at an old node, a waiting call does not run as the next user",
  requires("history"),
  async (t) => {
    const s = await stage(t, { client: "new", node: "old" });
    assert.equal(await s.reconnectAs("ann"), "ann");
    await assert.rejects(s.reconnectAs("bob"), { code: "unauthenticated" });
    assert.equal(await s.me(), "bob");
  },
);

test(
  "an old client still signs in, because it is not told who it is",
  requires("history"),
  async (t) => {
    const s = await stage(t, { client: "old", node: "new" });
    assert.equal(await s.me(), "ann");
    assert.equal(await s.reconnectAs("ann"), "ann");
  },
);
