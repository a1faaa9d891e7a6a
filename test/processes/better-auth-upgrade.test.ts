/** Web servers and nodes of the last release, beside today's. */
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { betterAuth } from "better-auth";
import { admin } from "better-auth/plugins";
import * as adapter from "latticework/better-auth";
import { httpClient } from "latticework/http";
import { startNode, type Node } from "latticework/node";
import { buildRelease, lastRelease } from "../support/last-release.ts";
import { requires } from "../support/requires.ts";

const password = "long enough";

test(
  "nobody is signed out while nodes and web servers are upgraded",
  requires("history"),
  async (t) => {
    const entries = path.join(await buildRelease(lastRelease), "dist/entry");
    const load = (name: string): Promise<object> =>
      import(pathToFileURL(`${entries}/${name}.js`).href);
    const today = { ...adapter, startNode };
    const old = { ...(await load("better-auth")), ...(await load("node")) } as typeof today;
    const nodes: Node<adapter.AuthFunctions>[] = [];
    t.after(() => Promise.all(nodes.map((node) => node.leave())));
    async function start(version: typeof today): Promise<void> {
      const place = {
        listen: { port: 0 },
        join: nodes.map(({ address }) => address),
        partitions: 16,
      };
      nodes.push(
        await version.startNode({ functions: version.authFunctions, logger: "silent", ...place }),
      );
    }
    const siteOf = (version: typeof today, { address }: { readonly address: string }) =>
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
    const users: { email: string; headers: Headers }[] = [];
    /** Each web server adds a user through the oldest and the newest node, and must then know all users. */
    async function visit(): Promise<void> {
      for (const site of [old, today].flatMap((one) =>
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
    await start(old);
    await start(old);
    await visit();
    for (const _ of [1, 2]) {
      await start(today);
      await visit();
      await nodes.shift()!.leave();
    }
    await visit();
  },
);
