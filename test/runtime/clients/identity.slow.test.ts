/** Who a client is, and what it may do, over the connections of the client library. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, test } from "node:test";
import { WebSocket } from "ws";
import { connect } from "../../../src/entry/client.ts";
import { crdt, defineFunction, pipe } from "../../../src/entry/main.ts";
import { protocol } from "../../../src/model/version.ts";
import { clientFrameLimits } from "../../../src/wire/codecs/client-codecs.ts";
import { LinkEncoder } from "../../../src/wire/codecs/link-codec.ts";
import { startNode, type Credentials, type Node, type Principal } from "../../../src/entry/node.ts";
import { clusterSecret, userGrants, userNamed } from "../../support/user.ts";

const other = defineFunction({
  state: {},
  handlers: {
    whoAmI: (ctx): string => `${ctx.caller.type} ${ctx.caller.principal ?? "nobody"}`,
    remember(ctx) {
      remembered.push(`${ctx.caller.type} ${ctx.caller.principal ?? "nobody"}`);
    },
  },
});

const room = defineFunction({
  watchState: true,
  state: { votes: crdt.counter() },
  handlers: {
    vote(ctx) {
      ctx.state.votes.add(1);
      return ctx.state.votes.value;
    },
    whoAmI: (ctx): string => `${ctx.caller.type} ${ctx.caller.principal ?? "nobody"}`,
    whoAsks: (ctx, key: string) => ctx.get(other, key).whoAmI(),
    leaveWord(ctx) {
      ctx.send(other, ctx.key).remember();
      ctx.schedule("remember", { inMs: 1 });
    },
    remember(ctx) {
      remembered.push(`${ctx.caller.type} ${ctx.caller.principal ?? "nobody"}`);
    },
  },
  queries: { count: (ctx) => ctx.state.votes.value },
});
const functions = { room, other };
const lobby = defineFunction({
  state: {},
  handlers: { whoAmI: (ctx): string => `${ctx.caller.type} ${ctx.caller.principal ?? "nobody"}` },
});

const remembered: string[] = [];

const principals: Record<string, Principal | undefined> = {
  ann: userNamed("ann"),
  ben: userNamed("ben"),
  voter: { id: "voter", grants: [{ may: "call", functions: "ro*", keys: { prefix: ["a", "b"] } }] },
  reader: { id: "reader", grants: [{ may: ["query", "watch"], functions: "room" }] },
};
const seen: Credentials[] = [];
const revoked = new Set<string>();

let nodes: Node<typeof functions>[] = [];

before(async () => {
  const auth = (credentials: Credentials): Principal | undefined => {
    seen.push(credentials);
    const { token = "" } = credentials;
    if (token === "broken") throw new Error("the database is away");
    if (revoked.has(token)) return undefined;
    if (token.startsWith("short"))
      return { id: "short", grants: userGrants, expiresAt: Date.now() + 600 };
    return principals[token];
  };
  const options = {
    functions,
    auth,
    secret: clusterSecret,
    listen: { port: 0 },
    logger: "silent",
  } as const;
  const first = await startNode(options);
  const second = await startNode({ ...options, join: [first.address] });
  nodes = [first, second];
});

after(() => Promise.all(nodes.map((node) => node.leave())));

type Connected = Awaited<ReturnType<typeof connect<typeof functions>>>;

function connectAs(auth?: string | (() => string | Promise<string>)): Promise<Connected> {
  return connect<typeof functions>({
    nodes: nodes.map(({ address }) => address),
    ...(auth === undefined ? {} : { auth }),
  });
}

async function firstOf<T>(values: AsyncIterable<T>): Promise<T | undefined> {
  for await (const value of values) return value;
  return undefined;
}

test("whoever is unknown gets no connection, and learns why", async () => {
  await assert.rejects(connectAs(), { code: "unauthenticated", message: /connect\(\{ auth \}\)/ });
  await assert.rejects(connectAs("eve"), { code: "unauthenticated", message: /unknown/ });
  await assert.rejects(connectAs("broken"), (error: Error) => !error.message.includes("database"));
  assert.match(seen[0]!.remoteAddress, /^127\.0\.0\.1:\d+$/);
  assert.equal(typeof seen[0]!.headers["host"], "string");
});

test("functions see on whose behalf they run, whoever calls them in between", async () => {
  await using client = await connectAs("ann");
  const a = client.get("room", "a");
  assert.equal(await a.whoAmI(), "client ann");
  assert.equal(await a.whoAsks("b"), "function ann");
  assert.equal(await pipe(a.whoAmI, client.get("other", "b").whoAmI)(), "client ann");
  await a.leaveWord();
  while (remembered.length < 2) await new Promise((resolve) => setTimeout(resolve, 5));
  assert.deepEqual(remembered.sort(), ["function ann", "timer ann"]);
  assert.equal(await nodes[0]!.get("room", "a").whoAmI(), "client nobody");
});

test("a client may do what its grants name, and learns what it lacks", async () => {
  await using voter = await connectAs("voter");
  const denied = { code: "permission_denied" };
  assert.equal(await voter.get("room", "b1").vote(), 1);
  await assert.rejects(voter.get("room", "z").vote(), {
    ...denied,
    message: /may not call room\/z/,
  });
  await assert.rejects(voter.get("other", "a").whoAmI(), denied);
  await assert.rejects(voter.get("room", "a").count(), denied);
  await assert.rejects(firstOf(voter.get("room", "a").watch()), denied);
  const a = voter.get("room", "a");
  await assert.rejects(pipe(a.whoAsks, voter.get("room", "z").whoAsks)("b"), denied);
  await using reader = await connectAs("reader");
  assert.equal(await reader.get("room", "b1").count(), 1);
  assert.deepEqual(await firstOf(reader.get("room", "b1").watch()), { votes: 1 });
  assert.equal(await firstOf(reader.get("room", "b1").watch("count")), 1);
  await assert.rejects(reader.get("room", "b1").vote(), denied);
});

test("whole states are kept from clients that somebody has to know, unless a function shows them", async () => {
  await using ann = await connectAs("ann");
  await assert.rejects(firstOf(ann.get("other", "a").watch()), { code: "permission_denied" });
  assert.deepEqual(await firstOf(nodes[0]!.get("other", "a").watch()), {});
});

test("each principal has its own idempotency keys", async () => {
  await using ann = await connectAs("ann");
  await using ben = await connectAs("ben");
  const vote = (client: Connected): Promise<number> =>
    client.get("room", "keys").with({ idempotencyKey: "once" }).vote();
  assert.deepEqual(
    [await vote(ann), await vote(ann), await vote(ben), await vote(ben)],
    [1, 1, 2, 2],
  );
});

test("credentials are asked for anew before they expire, and calls go on meanwhile", async () => {
  let asked = 0;
  await using client = await connectAs(() => {
    asked += 1;
    return Promise.resolve(`short ${asked}`);
  });
  const links = asked;
  while (asked < links + 4) assert.ok((await client.get("room", "long").vote()) > 0);
});

test("whoever shows no new credentials is refused once the old ones have expired", async () => {
  let asked = 0;
  await using client = await connectAs(() => {
    asked += 1;
    return asked > 4 ? "eve" : "short";
  });
  await assert.rejects(
    async () => {
      for (;;) await client.get("room", "long").vote();
    },
    { code: "unauthenticated" },
  );
});

test("a watch ends when the client's only token is refused, instead of dialling for ever", async () => {
  await using client = await connectAs("short-lived");
  await assert.rejects(
    async () => {
      for await (const _ of client.get("room", "revoked").watch()) revoked.add("short-lived");
    },
    { code: "unauthenticated" },
  );
});

test("the watches of a node's own handles need no credentials, wherever the key is led", async () => {
  for (const key of ["w1", "w2", "w3", "w4"]) {
    assert.deepEqual(await firstOf(nodes[0]!.get("room", key).watch()), { votes: 0 });
  }
});

test("credentials are of no use, and no obstacle, where nobody asks for them", async () => {
  const open = await startNode({ functions: { lobby }, listen: { port: 0 }, logger: "silent" });
  await using client = await connect<{ lobby: typeof lobby }>({ nodes: [open.address], auth: "x" });
  assert.equal(await client.get("lobby", "a").whoAmI(), "client nobody");
  assert.deepEqual(await firstOf(open.get("lobby", "a").watch()), {});
  await open.leave();
});

test("a client that is not known yet cannot make the node keep what it sends", async () => {
  let admit = (): void => undefined;
  const asked = new Promise<void>((resolve) => {
    admit = resolve;
  });
  const slow = await startNode({
    functions: { lobby },
    listen: { port: 0 },
    logger: "silent",
    auth: async () => {
      await asked;
      return userNamed("ann");
    },
  });
  const socket = new WebSocket(slow.address);
  await once(socket, "open");
  const encoder = new LinkEncoder(clientFrameLimits);
  encoder.write({
    type: "hello",
    protocol,
    features: [],
    channel: "data",
    cluster: "",
  });
  socket.send(encoder.take()!);
  socket.send(new Uint8Array(1_000_000));
  const [code] = (await once(socket, "close")) as [number];
  assert.ok([1006, 1009].includes(code), String(code));
  admit();
  await slow.leave();
});
