/** Starts Better Auth itself on a simulated cluster. */
import type { TestContext } from "node:test";
import { betterAuth, type BetterAuthOptions } from "better-auth";
import { organization } from "better-auth/plugins";
import { crdt, defineFunction, transaction } from "latticework";
import { authFunctions, authServer, latticeworkAdapter, userOf } from "latticework/better-auth";
import { createTestCluster } from "latticework/testing";
import { userNamed } from "../support/user.ts";

export type Untyped = Record<string, (input: unknown) => Promise<unknown>>;

export const password = "long enough";
export const hourMs = 60 * 60_000;
export const lingerMs = 2_000;
const counter = defineFunction({
  state: { count: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.count.add(1) },
  queries: { count: (ctx) => ctx.state.count.value },
});

const people = defineFunction({
  queries: {
    me: (ctx) => userOf(ctx),
    find: (ctx, { id, email }: { id?: string | null; email?: string | null }) =>
      userOf(ctx, email === undefined ? id : { email }),
  },
});

const visitor = defineFunction({
  whenSplit: "serve",
  state: { name: crdt.register("") },
  handlers: {
    read: (ctx, who: string | { email: string }) => userOf(ctx, who),
    // In a transaction, a sleep releases no lock.
    linger: transaction(async (ctx, who: string | { email: string }): Promise<void> => {
      ctx.state.name.set((await userOf(ctx, who))!.name);
      await ctx.sleep(lingerMs);
    }),
  },
});

const audit = defineFunction({
  autonomous: true,
  state: { name: crdt.register("") },
  handlers: { read: (ctx, id: string) => userOf(ctx, id) },
});

export async function open(t: TestContext, more: BetterAuthOptions = {}) {
  const cluster = await createTestCluster({
    functions: { ...authFunctions, counter, people, visitor, audit },
    // A user's token is a name, and the time until which the nodes trust it.
    auth({ token = "" }) {
      const [id = "", until] = token.split(" ");
      if (id === "") return undefined;
      return id === "server"
        ? authServer
        : { ...userNamed(id), ...(until && { expiresAt: Number(until) }) };
    },
  });
  t.after(() => cluster[Symbol.asyncDispose]());
  const client = await cluster.connect({ auth: "server" });
  /** The names of the calls that the adapter has made, and what happens at the next commit. */
  const door = { calls: [] as string[], onCommit: (): unknown => undefined };
  const get = (name: "authStore", key: string) =>
    new Proxy(client.get(name, key) as unknown as Untyped, {
      get: (handle, operation: string) => (input: unknown) => {
        door.calls.push(operation);
        if (operation === "commit") door.onCommit();
        return handle[operation]!(input);
      },
    });
  const auth = betterAuth({
    database: latticeworkAdapter({ get }),
    baseURL: "http://127.0.0.1",
    secret: "a secret of at least thirty-two characters",
    logger: { disabled: true },
    plugins: [organization()],
    emailAndPassword: {
      enabled: true,
      password: {
        hash: (text) => Promise.resolve(`hashed ${text}`),
        verify: (given) => Promise.resolve(given.hash === `hashed ${given.password}`),
      },
    },
    ...(more as object),
  });
  const { adapter, internalAdapter } = await auth.$context;
  async function signUp(name: string) {
    const body = { name, email: `${name}@example.org`, password };
    const { headers, response } = await auth.api.signUpEmail({ body, returnHeaders: true });
    const cookie = headers.getSetCookie().map((line) => line.split(";")[0]);
    return { ...response, headers: new Headers({ cookie: cookie.join("; ") }) };
  }
  return {
    cluster,
    auth,
    adapter,
    internalAdapter,
    door,
    signUp,
    signIn: (name: string) =>
      auth.api.signInEmail({ body: { email: `${name}@example.org`, password } }),
    counts: (...models: string[]) => Promise.all(models.map((model) => adapter.count({ model }))),
  };
}

type Cluster = Awaited<ReturnType<typeof open>>["cluster"];

export const readCountOf = ({ nodes }: Cluster): number =>
  nodes
    .flatMap((node) => node.stats({ function: "authRow" }).functions)
    .reduce((sum, { calls }) => sum + calls, 0);

/** Stores rows as a web server of 0.6.0 does, which checks no value. */
export function storeUnchecked(
  { client }: Cluster,
  model: string,
  ...rows: Record<string, unknown>[]
) {
  const table = {
    model,
    unique: [],
    guessable: [],
    expiry: model === "session" ? "expiresAt" : null,
  };
  const writes = rows.map((row) => ({
    model,
    ids: [row["id"]],
    where: [],
    change: { type: "create", row },
  }));
  const store = client.get("authStore", "any") as unknown as Untyped;
  return store["commit"]!({ tables: [table], reads: [], parents: [], writes, returns: false });
}
