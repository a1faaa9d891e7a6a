/** A login without `expiresAt` is checked again every minute, on each kind of connection. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { crdt, defineFunction, event, LatticeError } from "latticework";
import type { Authenticate, Principal } from "latticework/node";
import { createTestCluster } from "latticework/testing";
import { YjsRoute } from "../../../src/gateway/yjs/yjs-route.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import { closeCodes } from "../../../src/wire/close-codes.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { nextOf } from "../../support/next-of.ts";
import { userGrants, userNamed } from "../../support/user.ts";

const mailbox = defineFunction({
  state: { newest: crdt.register("") },
  events: { put: event() },
  watchState: true,
  handlers: { put: (ctx, text: string) => ctx.state.newest.set(text) },
  queries: { newest: (ctx) => ctx.state.newest.value, caller: (ctx) => ctx.caller.principal },
});
/** Long enough for one more check and its consequences. */
const minuteMs = 65_000;

async function stage(t: TestContext, auth: Authenticate, token?: string | (() => string)) {
  const cluster = await createTestCluster({
    functions: { mailbox },
    nodes: 1,
    partitions: 1,
    auth,
  });
  t.after(() => cluster.close());
  const client = await cluster.connect(token === undefined ? {} : { auth: token });
  const put = (text: string) => cluster.client.get("mailbox", "ann").put(text);
  return { cluster, client, put, tab: client.get("mailbox", "ann") };
}

test("a revoked session loses its connection and its watches", async (t) => {
  const sessions = new Map([["cookie", userNamed("ann")]]);
  const { cluster, tab, put } = await stage(t, ({ token = "" }) => sessions.get(token), "cookie");
  const next = nextOf(tab.watch("newest"));
  await next();
  await cluster.advance(3 * minuteMs);
  assert.equal(await tab.caller(), "ann");
  sessions.clear();
  await cluster.advance(minuteMs);
  await put("secret");
  await assert.rejects(tab.newest(), { code: "unauthenticated" });
  await assert.rejects(next(), { code: "unauthenticated" });
});

test("so does one without a token, such as that of a cookie", async (t) => {
  let user: Principal | undefined = userNamed("ann");
  const { cluster, tab } = await stage(t, () => user);
  user = undefined;
  await cluster.advance(minuteMs);
  await assert.rejects(tab.newest(), { code: "unauthenticated" });
  user = userNamed("ann");
  await cluster.advance(minuteMs);
  assert.equal(await tab.caller(), "ann");
});

test("after a deploy, few logins are checked at a time, and a failing check ever more rarely", async (t) => {
  const cluster = new VirtualCluster();
  t.after(() => cluster.end());
  const lasting = (): Principal => ({ ...userNamed("ann"), expiresAt: Number.MAX_SAFE_INTEGER });
  cluster.settings = { functions: { mailbox }, partitionCount: 1, auth: lasting };
  await cluster.form(["a"]);
  for (let at = 0; at < 40; at++) await cluster.client(`client-${at}`, ["a"], { auth: "ann" });
  let askedCount = 0;
  cluster.node("a").access.use(async () => {
    askedCount += 1;
    await cluster.sleep(100);
    throw new LatticeError("unavailable", "the database is away");
  });
  await cluster.sleep(50);
  assert.equal(askedCount, 16);
  await cluster.sleep(minuteMs - 5_000);
  assert.equal(askedCount, 6 * 40);
});

test("a temporary failure keeps the connection, and the checks go on", async (t) => {
  let answer = (): Principal | undefined => userNamed("ann");
  const { cluster, tab } = await stage(t, () => answer(), "cookie");
  answer = () => {
    throw new LatticeError("unavailable", "the database is away");
  };
  await cluster.advance(5 * minuteMs);
  assert.equal(await tab.caller(), "ann");
  answer = () => undefined;
  await cluster.advance(minuteMs);
  await assert.rejects(tab.caller(), { code: "unauthenticated" });
});

test("after a refusal, the client presents a new ticket on the same connection", async (t) => {
  const tickets = new Set<string>();
  let issuedCount = 0;
  const issue = (): string => (tickets.add(`t${++issuedCount}`), `t${issuedCount}`);
  const addresses = new Set<string>();
  const auth: Authenticate = ({ token = "", remoteAddress }) => {
    addresses.add(remoteAddress);
    return tickets.delete(token) ? userNamed("ann") : undefined;
  };
  const { cluster, client, tab } = await stage(t, auth, issue);
  const events: string[] = [];
  void (async () => {
    for await (const { type } of client.events()) events.push(type);
  })();
  await cluster.advance(3 * minuteMs);
  assert.deepEqual([await tab.caller(), issuedCount, addresses.size, events], ["ann", 4, 1, []]);
});

test("a login with an expiry is not checked before that", async (t) => {
  let askedCount = 0;
  const expiresAt = Number.MAX_SAFE_INTEGER;
  const { cluster } = await stage(t, () => (askedCount++, { ...userNamed("ann"), expiresAt }), "t");
  await cluster.advance(3 * minuteMs);
  assert.equal(askedCount, 1);
});

test("a guest keeps its first id, and the grants that name it", async (t) => {
  for (const token of [undefined, "guest"]) {
    let count = 0;
    const auth = (): Principal => {
      const id = `guest-${++count}`;
      return { id, grants: [{ may: "query", keys: id }] };
    };
    const { cluster, client } = await stage(t, auth, token);
    await cluster.advance(12 * minuteMs);
    assert.equal(await client.get("mailbox", "guest-1").caller(), "guest-1");
  }
});

test("a user whom auth takes for a guest after a sign-out does not keep her id", async (t) => {
  const sessions = new Map([["cookie", "ann"]]);
  let count = 0;
  const auth: Authenticate = ({ token = "" }) =>
    userNamed(sessions.get(token) ?? `guest-${++count}`);
  const { cluster, tab } = await stage(t, auth, "cookie");
  sessions.clear();
  await cluster.advance(minuteMs);
  assert.match((await tab.caller())!, /^guest/);
});

test("changed grants take effect, also if auth has changed its object in place", async (t) => {
  const user: { id: string; grants: Principal["grants"] } = {
    id: "ann",
    grants: [{ may: "watch" }],
  };
  const { cluster, tab, put } = await stage(t, () => user, "cookie");
  const next = nextOf(tab.watch("newest"));
  await next();
  user.grants = [{ may: "query" }];
  await cluster.advance(minuteMs);
  await put("new");
  await assert.rejects(next(), { code: "permission_denied" });
  assert.equal(await tab.newest(), "new");
});

test("grants that have grown take effect too", async (t) => {
  let grants: Principal["grants"] = [];
  const { cluster, tab } = await stage(t, () => ({ id: "ann", grants }), "cookie");
  grants = userGrants;
  await cluster.advance(minuteMs);
  assert.equal(await tab.caller(), "ann");
});

test("streams of state and events end when their session is revoked", async (t) => {
  let user: Principal | undefined = userNamed("ann");
  const { cluster } = await stage(t, () => user);
  const texts = new Map<string, string>();
  for (const path of ["", "/newest", "/events"]) {
    const headers = { accept: "text/event-stream" };
    const request = new Request(`http://localhost/fn/mailbox/ann${path}`, { headers });
    const response = await cluster.nodes[0]!.fetch(request);
    void response.text().then((text) => texts.set(path, text));
  }
  await cluster.advance(2 * minuteMs);
  assert.equal(texts.size, 0);
  user = undefined;
  await cluster.advance(minuteMs);
  assert.equal(texts.size, 3);
  for (const text of texts.values()) assert.match(text, /event: problem\n.*unauthenticated/);
});

test("so does the stream of a node's events", async (t) => {
  let user: Principal | undefined = { id: "ops", grants: [{ may: "observe" }] };
  const { cluster } = await stage(t, () => user);
  const response = await cluster.nodes[0]!.fetch(new Request("http://localhost/admin/events"));
  let isOver = false;
  void response.text().then(() => (isOver = true));
  await cluster.advance(2 * minuteMs);
  assert.equal(isOver, false);
  user = undefined;
  await cluster.advance(minuteMs);
  assert.equal(isOver, true);
});

test("so does the socket of a y-websocket editor", async () => {
  let user: Principal | undefined = userNamed("ann");
  const note = defineFunction({ state: { body: crdt.text() }, documents: { read: true } });
  const options = { functions: { note }, seed: 1, partitionCount: 1, auth: () => user };
  const cluster = await SimulatedCluster.create(options);
  cluster.start("a", { join: [] });
  await cluster.time.sleep(20_000);
  const node = cluster.running()[0]!;
  const route = new YjsRoute(node.parts.foundation.platform);
  route.open(node);
  const taker = await route.onSocket({ target: "/yjs/note/a", headers: {}, remoteAddress: "" });
  const codes: number[] = [];
  const socket = { bufferedBytes: 0, send: () => true, close: (code: number) => codes.push(code) };
  const emptyStateVector = Uint8Array.of(0, 0, 1, 0);
  taker!.accept(socket as never).frame(emptyStateVector);
  await cluster.time.sleep(2 * minuteMs);
  assert.deepEqual(codes, []);
  user = undefined;
  await cluster.time.sleep(minuteMs);
  assert.deepEqual(codes, [closeCodes.tryLater]);
});

test("an error of an unknown kind ends a connection only when the next check meets one too", async (t) => {
  let isDown = false;
  const auth = () => (isDown ? assert.fail("too many clients") : userNamed("ann"));
  const { cluster, tab } = await stage(t, auth, "cookie");
  isDown = true;
  await cluster.advance(minuteMs);
  assert.equal(await tab.caller(), "ann");
  await cluster.advance(minuteMs);
  await assert.rejects(tab.caller(), { code: "unauthenticated" });
});

test("a guest with keys of its own keeps its id, even if the second call of auth fails at first", async (t) => {
  let count = 0;
  const { cluster, client } = await stage(t, () => {
    if (++count === 2) throw new LatticeError("unavailable", "the database is away");
    return { id: `guest:${count}`, grants: [{ may: "query", keys: `${count}/` }] };
  });
  await cluster.advance(3 * minuteMs);
  assert.equal(await client.get("mailbox", "1/cart").caller(), "guest:1");
});
