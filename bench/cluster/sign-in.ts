/** Three nodes that hold the users of Better Auth, which runs in the load generator. */
import assert from "node:assert/strict";
import { betterAuth } from "better-auth";
import { bearer } from "better-auth/plugins";
import { authFunctions, latticeworkAdapter } from "latticework/better-auth";
import { httpClient } from "latticework/http";
import { eachIndex } from "../lib/each-index.ts";
import { startNode } from "../lib/start-node.ts";
import type { Caller, Subject } from "../lib/subject.ts";
import { settled } from "./latticework.ts";

const nodeCount = 3;
const password = "the same for everybody";
/** The users of one transaction while the nodes are filled. */
const batchCount = 50;

const emailOf = (at: number): string => `user${at}@example.org`;
const tokenOf = (at: number): string => `token${at}`;

/** Each user has an account and a session. A call picks one of them at random. */
export const withUsers = (userCount: number): Subject => ({
  async serve(join) {
    const options = { functions: authFunctions, join, listen: { port: 0 } };
    const node = await startNode({ ...options, logger: "error" });
    if (join.length === nodeCount - 1) await settled(node, nodeCount);
    return node.address;
  },
  async connect(nodes) {
    const auth = authOn(nodes);
    await fill(auth, userCount);
    const anybody = (): number => Math.floor(Math.random() * userCount);
    const calls: Record<string, Caller["call"]> = {
      "signing in": () => auth.api.signInEmail({ body: { email: emailOf(anybody()), password } }),
      async "checking a session"() {
        const headers = new Headers({ authorization: `Bearer ${tokenOf(anybody())}` });
        assert.ok(await auth.api.getSession({ headers }));
      },
    };
    const of = (operation: string): Caller => ({ call: calls[operation]! });
    return { ...of("checking a session"), of };
  },
});

function authOn(nodes: readonly string[]) {
  return betterAuth({
    baseURL: "http://127.0.0.1",
    secret: "a secret of at least thirty-two characters",
    database: latticeworkAdapter(httpClient({ nodes })),
    plugins: [bearer()],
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

/** Writes the rows of a sign-up, for many users at a time. */
async function fill(auth: ReturnType<typeof authOn>, userCount: number): Promise<void> {
  const { adapter } = await auth.$context;
  const expiresAt = new Date(Date.now() + 7 * 24 * 60 * 60_000);
  const addBatch = (batch: number) =>
    adapter.transaction(async ({ create }) => {
      for (let at = batch * batchCount; at < (batch + 1) * batchCount; at++) {
        const user = { name: `User ${at}`, email: emailOf(at) };
        const { id: userId } = await create<typeof user, { id: string }>({
          model: "user",
          data: user,
        });
        const account = { userId, accountId: userId, providerId: "credential", password };
        await create({ model: "account", data: account });
        await create({ model: "session", data: { userId, token: tokenOf(at), expiresAt } });
      }
    });
  await eachIndex(0, userCount / batchCount, addBatch, 4);
}
