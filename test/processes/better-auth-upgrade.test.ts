/** Web servers, functions and nodes of earlier releases, beside today's. */
import assert from "node:assert/strict";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { betterAuth } from "better-auth";
import { admin } from "better-auth/plugins";
import * as adapter from "latticework/better-auth";
import { httpClient } from "latticework/http";
import { startNode, type Node } from "latticework/node";
import { buildRelease, lastRelease, releases } from "../support/last-release.ts";
import { requires } from "../support/requires.ts";

const password = "long enough";
const today = { ...adapter, startNode };
type Version = typeof today;

async function load(commit: string): Promise<Version> {
  const entries = path.join(await buildRelease(commit), "dist/entry");
  const entry = (name: string): Promise<object> =>
    import(pathToFileURL(`${entries}/${name}.js`).href);
  return { ...(await entry("better-auth")), ...(await entry("node")) } as Version;
}

const siteOf = (version: Version, { address }: { readonly address: string }) =>
  betterAuth({
    baseURL: "http://127.0.0.1",
    secret: "a secret of at least thirty-two characters",
    logger: { disabled: true },
    database: version.latticeworkAdapter(httpClient({ nodes: [address] })),
    advanced: { database: { joins: true } },
    plugins: [admin()],
    emailAndPassword: {
      enabled: true,
      password: {
        hash: (text) => Promise.resolve(text),
        verify: (given) => Promise.resolve(given.hash === given.password),
      },
    },
  });

/** A cluster without nodes so far, and a web server of each version that uses it. */
async function openCluster(t: TestContext) {
  const [oldest, last] = [await load(releases["0.6.0"]), await load(lastRelease)];
  const nodes: Node<adapter.AuthFunctions>[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.leave())));
  async function start(version: Version, functions = version.authFunctions): Promise<void> {
    const join = nodes.map(({ address }) => address);
    const place = { listen: { port: 0 }, join, partitions: 16 };
    nodes.push(await version.startNode({ functions, logger: "silent", ...place }));
  }
  const users: { email: string; headers: Headers }[] = [];
  /** Each web server adds a user through the oldest and the newest node, and must then know all users. */
  async function visit(): Promise<void> {
    for (const site of [oldest, last, today].flatMap((one) =>
      [0, -1].map((at) => siteOf(one, nodes.at(at)!)),
    )) {
      const body = { name: "a", email: `${users.length}@example.org`, password };
      const cookies = (
        await site.api.signUpEmail({ body, returnHeaders: true })
      ).headers.getSetCookie();
      users.push({
        email: body.email,
        headers: new Headers({ cookie: cookies[0]!.split(";")[0]! }),
      });
      for (const { email, headers } of users)
        assert.equal((await site.api.getSession({ headers }))?.user.email, email);
      await site.api.signInEmail({ body: { email: users[0]!.email, password } });
      const { internalAdapter } = await site.$context;
      const where = [{ field: "banned", value: false }];
      assert.equal(await internalAdapter.countTotalUsers(where), users.length);
      const page = await internalAdapter.listUsers(
        2,
        1,
        { field: "createdAt", direction: "desc" },
        where,
      );
      const emailsOf = (all: { email: string }[]) => all.map(({ email }) => email);
      assert.deepEqual(emailsOf(page), emailsOf(users.toReversed().slice(1, 3)));
    }
  }

  return { oldest, last, nodes, start, visit };
}

test(
  "nobody is signed out while nodes and web servers are upgraded",
  requires("history"),
  async (t) => {
    const { last, nodes, start, visit } = await openCluster(t);
    await start(last);
    await start(last);
    await visit();
    for (const _ of [1, 2]) {
      await start(today);
      await visit();
      await nodes.shift()!.leave();
    }
    await visit();
  },
);

test(
  "today's nodes serve all web servers with the functions of 0.6.0",
  requires("history"),
  async (t) => {
    const { oldest, start, visit } = await openCluster(t);
    for (const _ of [1, 2]) await start(today, oldest.authFunctions);
    await visit();
  },
);
