/** Three nodes that hold the users of Better Auth, which runs in the load generator. */
import assert from "node:assert/strict";
import { betterAuth } from "better-auth";
import { admin, bearer } from "better-auth/plugins";
import { authFunctions, latticeworkAdapter, type AuthHost } from "latticework/better-auth";
import { httpClient } from "latticework/http";
import type { Node } from "latticework/node";
import { until } from "../../scripts/cluster/until.ts";
import { keyOf, type Row, type Table } from "../../src/better-auth/rows.ts";
import { eachIndex } from "../lib/each-index.ts";
import { startNode } from "../lib/start-node.ts";
import type { Caller, Subject } from "../lib/subject.ts";
import { settled } from "./latticework.ts";

const nodeCount = 3;
const password = "the same for everybody";
/** The users of one transaction while a node is filled. */
const batchCount = 50;
/** Only so many users sign up and make calls. The rest are imported, which is much quicker. */
const activeCountMax = 1_000;
const copyTimeoutMs = 600_000;

const adminId = "user0";

const emailOf = (at: number): string => `user${at}@example.org`;
const tokenOf = (at: number): string => `token${at}`;

/** Each user has an account and a session. A call picks an active one at random. */
export const withUsers = (userCount: number): Subject => ({
  async serve(join) {
    const options = { functions: authFunctions, join, listen: { port: 0 } };
    const node = await startNode({ ...options, logger: "error" });
    // A node that is still alone is filled several times as fast.
    if (join.length === 0) {
      await signUp(authOn(node), Math.min(userCount, activeCountMax));
      await importOthers(node, userCount);
    }
    if (join.length === nodeCount - 1) await settled(node, nodeCount, copyTimeoutMs);
    return node.address;
  },
  async connect(nodes) {
    const auth = authOn(httpClient({ nodes }));
    const anybody = (): number => Math.floor(Math.random() * Math.min(userCount, activeCountMax));
    const { internalAdapter } = await auth.$context;
    const calls: Record<string, Caller["call"]> = {
      "signing in": () => auth.api.signInEmail({ body: { email: emailOf(anybody()), password } }),
      async "checking a session"() {
        const headers = new Headers({ authorization: `Bearer ${tokenOf(anybody())}` });
        assert.ok(await auth.api.getSession({ headers }));
      },
      async "the admin's first page"() {
        const headers = new Headers({ authorization: `Bearer ${tokenOf(0)}` });
        const query = { limit: 10, sortBy: "createdAt", sortDirection: "desc" } as const;
        const page = await auth.api.listUsers({ headers, query });
        // Better Auth answers any error with an empty page, so this asks again to show the error.
        if (page.total === 0) await internalAdapter.countTotalUsers();
        assert.deepEqual([page.users.length, page.total], [10, userCount]);
      },
    };
    // The nodes that have joined are still building their indexes. Each try waits for them too.
    const signsIn = () => calls["signing in"]!("").then(Boolean, () => false);
    await until("a user can sign in", 2_000, signsIn);
    const of = (operation: string): Caller => ({ call: calls[operation]! });
    return { ...of("checking a session"), of };
  },
});

function authOn(host: AuthHost) {
  return betterAuth({
    baseURL: "http://127.0.0.1",
    secret: "a secret of at least thirty-two characters",
    database: latticeworkAdapter(host),
    plugins: [bearer(), admin({ adminUserIds: [adminId] })],
    advanced: { database: { joins: true } },
    emailAndPassword: {
      enabled: true,
      // Hashing costs the same among any number of users, and would hide all else.
      password: {
        hash: (text) => Promise.resolve(text),
        verify: (given) => Promise.resolve(given.hash === given.password),
      },
    },
  });
}

/** Writes the rows of a sign-up for each user. */
async function signUp(auth: ReturnType<typeof authOn>, userCount: number): Promise<void> {
  const { adapter } = await auth.$context;
  const expiresAt = new Date(Date.now() + 7 * 24 * 60 * 60_000);
  const addBatch = (batch: number) =>
    adapter.transaction(async ({ create }) => {
      for (let at = batch * batchCount; at < (batch + 1) * batchCount; at++) {
        const userId = `user${at}`;
        const data = { id: userId, name: `User ${at}`, email: emailOf(at) };
        await create({ model: "user", data, forceAllowId: true });
        const account = { userId, accountId: userId, providerId: "credential", password };
        await create({ model: "account", data: account });
        await create({ model: "session", data: { userId, token: tokenOf(at), expiresAt } });
      }
    });
  await eachIndex(0, userCount / batchCount, addBatch, 2);
}

/** Adds the users that are not active, by copying the rows of the first user. */
async function importOthers(node: Node<typeof authFunctions>, userCount: number): Promise<void> {
  const samples: { table: Table; row: Row }[] = [];
  for await (const { state } of node.exportState(["authRow"])) {
    const { table, row } = state as Partial<(typeof samples)[number]>;
    if (table && row && (row["userId"] ?? row["id"]) === adminId) samples.push({ table, row });
  }
  await eachIndex(activeCountMax, userCount, async (at) => {
    const id = `user${at}`;
    const own = { id, userId: id, accountId: id, email: emailOf(at), token: tokenOf(at) };
    const createdAt = new Date(Date.UTC(2020, 0) + at * 60_000).toISOString();
    for (const { table, row: sample } of samples) {
      const changes = Object.entries(own).filter(([field]) => field in sample);
      const state = { table, row: { ...sample, ...Object.fromEntries(changes), createdAt } };
      await node.importState({ function: "authRow", key: keyOf(table.model, id), state });
    }
  });
}
