/** A call runs as the user who made it, or fails, when `auth` begins to yield somebody else. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { ClientEvent, ConnectOptions } from "../../src/entry/client.ts";
import { crdt, defineFunction, event, type LatticeError } from "../../src/entry/main.ts";
import { createTestCluster } from "../../src/entry/testing.ts";
import { scopeOf } from "../../src/stores/scope.ts";
import { nextOf } from "../support/next-of.ts";
import { FakeCluster } from "./fake-node.ts";
import { userGrants, userNamed } from "../support/user.ts";

const show = defineFunction({
  watchState: true,
  state: { buyers: crdt.list<string>(), notes: crdt.text() },
  documents: { read: true, write: true },
  events: { bought: event<string>() },
  handlers: {
    async buy(ctx, delayMs?: number) {
      if (delayMs !== undefined) await ctx.sleep(delayMs);
      ctx.state.buyers.push(ctx.caller.principal!);
      return ctx.caller.principal;
    },
    announce(ctx, text: string) {
      ctx.emit("bought", text);
    },
  },
  queries: {
    buyers: (ctx) => ctx.state.buyers.toArray().join(),
    notes: (ctx) => ctx.state.notes.toString(),
    me: (ctx) => `${ctx.caller.principal} ${ctx.state.buyers.length}`,
  },
});

const nodes = ["node-1", "node-2", "node-3"];
const changed = { code: "unauthenticated", message: /another user/ };
const outcomeOf = (call: Promise<unknown>): Promise<unknown> =>
  call.catch((error: unknown) => {
    const { code, indeterminate } = error as LatticeError;
    return indeterminate ? `${code}?` : code;
  });

/** A token is a user's id and a serial number. The user "guest" has a new id at each connection. */
async function stage(t: TestContext, options: Partial<ConnectOptions> & { lifeMs?: number } = {}) {
  const { lifeMs = Infinity, ...connectOptions } = options;
  const page = { user: "ann", tokenCount: 0, isOnline: true };
  const cluster = await createTestCluster({
    functions: { show },
    partitions: 8,
    auth: ({ token = "" }) => ({
      id: token.startsWith("guest") ? token : token.split(" ")[0]!,
      grants: userGrants,
      expiresAt: wallNow() + lifeMs,
    }),
  });
  const wallNow = (): number => cluster.time.wallNow;
  t.after(() => cluster.close());
  const auth = (): string => {
    if (!page.isOnline) throw new Error("failed to fetch a token");
    return `${page.user} ${++page.tokenCount}`;
  };
  // This client does not advance the time, so its calls can wait.
  const { client } = scopeOf(await cluster.connect({ auth, ...connectOptions }));
  const events: ClientEvent["type"][] = [];
  void (async () => {
    for await (const { type } of client.events()) events.push(type);
  })();
  const keyAt = (node: string): string =>
    Array.from({ length: 30 }, (_, at) => `k${at}`).find(
      (key) => cluster.primaryOf("show", key) === node,
    )!;
  return {
    cluster,
    client,
    page,
    events,
    keyAt,
    run: <T>(work: Promise<T>) => cluster.time.settled(work),
    buyers: (key = "a") => cluster.client.get("show", key).buyers(),
    goOffline(): void {
      page.isOnline = false;
      for (const node of nodes) cluster.network.reset("client-2", node);
    },
    async returnAs(user: string): Promise<void> {
      await cluster.advance(300);
      Object.assign(page, { user, isOnline: true });
      await cluster.advance(10_000);
    },
  };
}

for (const direct of [true, false]) {
  test(`waiting calls fail, and later ones run as the new user (direct: ${direct})`, async (t) => {
    const s = await stage(t, { direct });
    const a = s.client.get("show", "a");
    assert.deepEqual(s.client.status(), { connected: true, principal: "ann" });
    const sent = outcomeOf(a.buy(1_000));
    await s.cluster.advance(100);
    s.goOffline();
    await s.cluster.advance(100);
    const waiting = [a.buy(), a.buy(), a.buy(), a.me()].map(outcomeOf);
    await s.returnAs("bob");
    assert.equal(await sent, "unauthenticated?");
    assert.deepEqual(await Promise.all(waiting), Array(4).fill("unauthenticated"));
    assert.doesNotMatch(await s.buyers(), /bob/);
    assert.deepEqual(s.events.slice(-2), ["user-changed", "connected"]);
    assert.deepEqual(s.client.status(), { connected: true, principal: "bob" });
    assert.equal(await s.run(a.buy()), "bob");
  });
}

test("new tokens of the same user end no call and no watch", async (t) => {
  const s = await stage(t, { lifeMs: 3_000 });
  const next = nextOf(s.client.get("show", "a").watch("me"));
  s.goOffline();
  const bought = s.client.get("show", "a").buy();
  await s.returnAs("ann");
  assert.equal(await bought, "ann");
  await s.run(next((me) => me === "ann 1"));
  assert.ok(!s.events.includes("user-changed"));
});

test("a renewal as another user ends watches, without the values that were not read", async (t) => {
  const s = await stage(t, { lifeMs: 5_000 });
  const next = nextOf(s.client.get("show", "a").watch("me"));
  assert.equal(await s.run(next()), "ann 0");
  await s.run(s.client.get("show", "a").buy());
  const slowReader = nextOf(s.client.events());
  await s.returnAs("bob");
  await assert.rejects(next(), changed);
  assert.equal((await slowReader()).type, "user-changed");
  assert.equal((await slowReader()).type, "connected");
  assert.equal(await s.run(nextOf(s.client.get("show", "a").watch("me"))()), "bob 1");
});

test("one new connection as another user ends those of the former", async (t) => {
  const s = await stage(t);
  const buy = (node: string) => s.run(outcomeOf(s.client.get("show", s.keyAt(node)).buy()));
  for (const node of nodes) assert.equal(await buy(node), "ann");
  s.cluster.network.reset("client-2", "node-2");
  await s.returnAs("bob");
  assert.equal(await buy("node-1"), "ann");
  assert.equal(await buy("node-2"), "unauthenticated");
  assert.deepEqual(s.events, ["user-changed", "connected"]);
  await s.cluster.advance(1_000);
  for (const node of nodes) assert.equal(await buy(node), "bob");
});

test("guests who get a new id for each connection can still reach every node", async (t) => {
  const s = await stage(t);
  s.goOffline();
  await s.returnAs("guest");
  s.events.length = 0;
  for (const node of nodes) {
    const handle = s.client.get("show", s.keyAt(node));
    assert.match((await s.run(handle.buy()))!, /guest/);
    assert.match(await s.run(nextOf(handle.watch("me"))()), /guest \d+ 1/);
  }
  assert.deepEqual(s.events, []);
});

for (const token of [undefined, "guest"]) {
  test(`a guest with a new id for each connection stays one user (token: ${token})`, async (t) => {
    let count = 0;
    const auth = () => userNamed(`guest ${++count}`);
    const cluster = await createTestCluster({ functions: { show }, nodes: 1, partitions: 8, auth });
    t.after(() => cluster.close());
    const guest = await cluster.connect({ auth: () => token ?? null });
    const next = nextOf(guest.get("show", "a").watch("buyers"));
    await next();
    cluster.network.reset("client-2", "node-1");
    await guest.get("show", "a").buy();
    assert.match(await next(), /^guest [2-9]$/);
    assert.equal(guest.status().principal, "guest 1");
  });
}

test("a reader of events does not catch up as the next user", async (t) => {
  const s = await stage(t);
  const long = "x".repeat(60_000);
  for (let count = 0; count < 40; count++) await s.cluster.client.get("show", "a").announce(long);
  const next = nextOf(s.client.get("show", "a").events());
  await s.run(next());
  s.goOffline();
  await s.returnAs("bob");
  let count = 1;
  await assert.rejects(s.run(next(() => ++count < 0)), changed);
  assert.ok(count < 40, "it read them all");
});

test("a document closes, and its unsaved edits are not saved as the next user", async (t) => {
  const s = await stage(t);
  await (await s.cluster.client.open("show", "a")).close();
  const document = await s.run(s.client.open("show", "a"));
  const closed = new Promise<LatticeError | undefined>((end) => document.on("closed", end));
  s.goOffline();
  document.state.notes.insert(0, "by Ann");
  const saved = outcomeOf(document.saved());
  await s.returnAs("bob");
  assert.equal(await s.cluster.client.get("show", "a").notes(), "");
  assert.equal((await closed)?.code, "unauthenticated");
  assert.equal(await saved, "unauthenticated");
});

/** A client with a new JWT for each connection, at a node that names its subject as the user. */
async function stageWithTokens(t: TestContext) {
  const cluster = await FakeCluster.start({ nodes: ["a"] });
  const claims = { sub: "ann", jti: 0, name: "~~~???" };
  cluster.principal = () => claims.sub;
  const auth = () => {
    claims.jti += 1;
    return `e30.${Buffer.from(JSON.stringify(claims)).toString("base64url")}.signature`;
  };
  const client = await cluster.connect({ auth });
  t.after(() => cluster.time.settled(client.close()));
  const reconnectAs = (sub: string): void => {
    claims.sub = sub;
    for (const channel of cluster.node("a").channels) channel.terminate();
  };
  return { cluster, client, reconnectAs };
}

test("a loop over keys does not go on as the next user", async (t) => {
  const { cluster, client, reconnectAs } = await stageWithTokens(t);
  cluster.node("a").answer = () => FakeCluster.value({ items: ["k"], hasMore: true });
  const next = nextOf(client.keys("cart", { limit: 10 }));
  await cluster.time.settled(next());
  await cluster.time.sleep(100);
  reconnectAs("bob");
  await cluster.time.sleep(2_000);
  await assert.rejects(cluster.time.settled(next(() => false)), changed);
  assert.equal(cluster.callLog.length, 2);
});
