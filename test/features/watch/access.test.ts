/** What principals are shown when they watch. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { connect, type Client } from "../../../src/entry/client.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import { startNode, type Node, type NodeOptions } from "../../../src/entry/node.ts";
import { nextOf } from "../../support/next-of.ts";
import { clusterSecret, userNamed } from "../../support/user.ts";

const runs = { count: 0, mine: 0 };

const names = defineFunction({
  state: {},
  handlers: {},
  queries: { who: (ctx) => ctx.caller.principal ?? "nobody" },
});

const table = defineFunction({
  state: { cards: crdt.map(crdt.set<string>()) },
  handlers: {
    draw(ctx, card: string) {
      ctx.state.cards.at(ctx.caller.principal ?? "").add(card);
    },
  },
  queries: {
    count(ctx) {
      runs.count += 1;
      return ctx.state.cards.size;
    },
    mine(ctx) {
      runs.mine += 1;
      const who = ctx.caller.principal ?? ctx.fail("unauthenticated", "whose?");
      return [...(ctx.state.cards.get(who)?.values() ?? [])];
    },
    asked: (ctx) => ctx.get(names, ctx.key).who(),
  },
});

const open = defineFunction({ watchState: true, state: { n: crdt.counter() }, handlers: {} });
const functions = { table, names, open };
type Functions = typeof functions;

const options: NodeOptions<Functions> = {
  functions,
  auth: ({ token }) => (token === undefined ? undefined : userNamed(token)),
  secret: clusterSecret,
  listen: { port: 0 },
  logger: "silent",
};
let node: Node<Functions>;
let ann: Client<Functions>;
let ben: Client<Functions>;

before(async () => {
  node = await startNode(options);
  [ann, ben] = await Promise.all(
    ["ann", "ben"].map((auth) => connect<Functions>({ nodes: [node.address], auth })) as [
      Promise<Client<Functions>>,
      Promise<Client<Functions>>,
    ],
  );
});

after(async () => {
  await Promise.all([ann.close(), ben.close()]);
  await node.leave();
});

test("a query that looks at who asks shows each principal its own result", async () => {
  const mine = [ann, ann, ben].map((client) => nextOf(client.get("table", "a").watch("mine")));
  assert.deepEqual(await Promise.all(mine.map((next) => next())), [[], [], []]);
  runs.mine = 0;
  await ann.get("table", "a").draw("ace");
  assert.deepEqual(await Promise.all([mine[0]!(), mine[1]!()]), [["ace"], ["ace"]]);
  await ben.get("table", "a").draw("two");
  assert.deepEqual(await mine[2]!(), ["two"]);
  assert.ok(runs.mine <= 4, `${runs.mine} runs for 2 changes and 2 principals`);
  for (const client of [ann, ben]) {
    const asked = nextOf(client.get("table", "a").watch("asked"));
    assert.equal(await asked(), client === ann ? "ann" : "ben", "also in what it asks");
  }
});

test("any other query runs once for all principals", async () => {
  const counts = [ann, ben].map((client) => nextOf(client.get("table", "b").watch("count")));
  assert.deepEqual(await Promise.all(counts.map((next) => next())), [0, 0]);
  runs.count = 0;
  await ann.get("table", "b").draw("ace");
  assert.deepEqual(await Promise.all(counts.map((next) => next())), [1, 1]);
  assert.equal(runs.count, 1);
});

test("whole states are for the nodes, unless the function shows its own", async () => {
  await assert.rejects(nextOf(ann.get("table", "a").watch())(), {
    code: "permission_denied",
    message: /cannot watch the whole state of table: watch a query; it has count, mine, asked$/,
  });
  assert.deepEqual(await nextOf(ann.get("open", "a").watch())(), { n: 0 });
  assert.deepEqual(Object.keys((await nextOf(node.get("table", "a").watch())()).cards), [
    "ann",
    "ben",
  ]);
});

test("whoever follows a query by HTTP is shown his own result too", async () => {
  const url = `${node.address.replace("ws:", "http:")}/fn/table/a/mine`;
  for (const who of ["ann", "ben"]) {
    const headers = { accept: "text/event-stream", authorization: `Bearer ${who}` };
    const answer = await fetch(url, { headers });
    for await (const text of answer.body!.pipeThrough(new TextDecoderStream())) {
      assert.match(text, who === "ann" ? /^data: \["ace"\]$/m : /^data: \["two"\]$/m);
      break;
    }
  }
});

test("a node that forwards a watch says for whom", async () => {
  await using second = await startNode({ ...options, join: [node.address] });
  for (const auth of ["ann", "ben"]) {
    await using client = await connect<Functions>({ nodes: [second.address], auth, direct: false });
    for (let key = 0; ; key += 1) {
      const table = client.get("table", `far-${key}`);
      const { hops } = await table.with({ reply: "full" }).draw(auth);
      if (hops !== 2) continue;
      assert.deepEqual(await nextOf(table.watch("mine"))(), [auth]);
      break;
    }
  }
});

test("nodes watch what they keep from clients on each other, also where everybody may come in", async () => {
  const kept = defineFunction({
    watchState: false,
    state: { n: crdt.counter() },
    handlers: { inc: (ctx) => ctx.state.n.add(1) },
  });
  const open = { functions: { kept }, listen: { port: 0 }, logger: "silent" } as const;
  await using first = await startNode(open);
  await using second = await startNode({ ...open, join: [first.address] });
  await using client = await connect<{ kept: typeof kept }>({ nodes: [second.address] });
  const hops = new Set<number>();
  for (let key = 0; hops.size < 2; key += 1) {
    const watched = first.get("kept", `key-${key}`);
    hops.add((await watched.with({ reply: "full" }).inc()).hops);
    assert.deepEqual(await nextOf(watched.watch())(), { n: 1 });
    await assert.rejects(nextOf(client.get("kept", `key-${key}`).watch()), {
      code: "permission_denied",
    });
  }
});
