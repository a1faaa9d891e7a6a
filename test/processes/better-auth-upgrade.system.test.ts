/** Deployed functions are stored, so today's web servers and nodes must work with those of earlier releases. */
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { betterAuth } from "better-auth";
import { admin } from "better-auth/plugins";
import * as adapter from "latticework/better-auth";
import { httpClient } from "latticework/http";
import { startNode, type Node } from "latticework/node";
import { buildRelease, releases } from "../support/last-release.ts";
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
    user: { additionalFields: { plan: { type: "json", required: false } } },
    emailAndPassword: {
      enabled: true,
      password: {
        hash: (text) => Promise.resolve(text),
        verify: (given) => Promise.resolve(given.hash === given.password),
      },
    },
  });

/** Each node's web server adds a user, and must then know all users. */
async function visit(nodes: readonly Node<adapter.AuthFunctions>[]): Promise<void> {
  const users: { email: string; headers: Headers }[] = [];
  for (const site of [...nodes, ...nodes].map((node) => siteOf(today, node))) {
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

for (const release of ["0.6.0", "0.8.0", "0.9.0"] as const) {
  test(
    `today's nodes and web servers work with the functions of ${release}`,
    requires("history"),
    async (t) => {
      const { authFunctions: functions } = await load(releases[release]);
      const nodes: Node<adapter.AuthFunctions>[] = [];
      t.after(() => Promise.all(nodes.map((node) => node.leave())));
      for (const _ of [1, 2]) {
        const place = {
          listen: { port: 0 },
          join: nodes.map(({ address }) => address),
          partitions: 16,
        };
        nodes.push(await startNode({ functions, logger: "silent", ...place }));
      }
      await visit(nodes);
    },
  );
}
