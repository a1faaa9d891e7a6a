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
/** The commit of 0.7.0, which reads every `Date` in JSON as a text. */
const beforeJsonDates = "a6c5568e";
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
    user: { additionalFields: { plan: { type: "json", required: false } } },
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

test(
  "older web servers read a row with dates in JSON, and leave no stale ones",
  requires("history"),
  async (t) => {
    const older = await load(beforeJsonDates);
    const [at, later] = [new Date(0), new Date(1)];
    for (const functions of [older.authFunctions, today.authFunctions]) {
      const { oldest, nodes, start } = await openCluster(t);
      await start(today, functions);
      const adapterOf = async (version: Version) =>
        (await siteOf(version, nodes[0]!).$context).adapter;
      const [first, second, own] = [
        await adapterOf(oldest),
        await adapterOf(older),
        await adapterOf(today),
      ];
      const ann = { model: "user", where: [{ field: "email", value: "ann@a" }] };
      const read = async (one: typeof own, where = ann.where) =>
        (await one.findOne<{ plan: unknown }>({ ...ann, where }))?.plan;
      const write = (one: typeof own, plan: unknown) => one.update({ ...ann, update: { plan } });
      await own.create({ ...ann, data: { name: "ann", email: "ann@a", plan: { at } } });

      const byPlan = [{ field: "plan", value: JSON.stringify({ at }) }];
      assert.deepEqual(await read(second, byPlan), { at: at.toISOString() });
      assert.deepEqual(await read(first), { at });
      await second.transaction((inner) => inner.update({ ...ann, update: { name: "Ann" } }));
      assert.deepEqual(await read(own), { at });

      const rewrites = [
        [first, later],
        [second, later],
        [own, at],
      ] as [typeof own, Date][];
      // If the functions are older too, writing the very same JSON changes nothing.
      if (functions === today.authFunctions) rewrites.push([first, at], [second, at]);
      for (const [writer, time] of rewrites) {
        await write(own, { at });
        await write(writer, { at: time.toISOString() });
        assert.deepEqual(await read(own), { at: time.toISOString() });
      }
    }
  },
);
