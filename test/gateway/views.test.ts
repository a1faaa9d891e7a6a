/** One node shows the whole cluster, to each as far as the grants go. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { startNode, type Credentials, type Grant } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { Views } from "../../src/views/views.ts";
import { clusterSecret, userGrants } from "../support/user.ts";

const cart = defineFunction({
  watchState: true,
  state: { items: crdt.counter() },
  handlers: { add: (ctx) => ctx.state.items.add(1) },
});
const safe = defineFunction({ state: { sum: crdt.counter() }, handlers: {} });
const grants: Readonly<Record<string, readonly Grant[]>> = {
  ops: [{ may: ["observe", "operate", "list", "watch"] }],
  ann: [{ may: "observe" }, { may: ["list", "watch"], keys: { prefix: "ann" } }],
};
const auth = ({ token = "" }: Credentials) => ({ id: token, grants: grants[token] ?? userGrants });
const options = {
  functions: { cart, safe },
  auth,
  secret: clusterSecret,
  logger: "silent",
  listen: { port: 0 },
} as const;
const a = await startNode({ ...options, nodeId: "a" });
const keys = ["ann", "ann/2 ?", "bob"];
for (const key of keys) await a.get("cart", key).add();
const b = await startNode({ ...options, nodeId: "b", join: [a.address], minNodes: 2 });
after(async () => {
  await b.leave();
  await a.leave();
});
await until(
  "b has its share",
  patienceMs,
  async () => b.status().primaries.length > 0 && (await view("overview")).healthy,
);

function ask(path: string, who = "ops", method = "GET"): Promise<Response> {
  const headers = { authorization: `Bearer ${who}` };
  return fetch(`${a.address.replace("ws:", "http:")}/${path}`, { method, headers });
}

async function view<N extends keyof Views>(name: N, rest = "", who = "ops"): Promise<Views[N]> {
  const answer = await ask(`admin/${name}${rest}`, who);
  assert.equal(answer.status, 200);
  return (await answer.json()) as Views[N];
}

test("keys come page by page", async () => {
  assert.deepEqual(await (await ask("fn/cart?limit=2")).json(), {
    keys: keys.slice(0, 2),
    hasMore: true,
  });
  assert.deepEqual(await (await ask("fn/cart?after=ann&prefix=ann")).json(), {
    keys: [keys[1]],
    hasMore: false,
  });
});

test("busy keys are named only to whoever may list them", async () => {
  const named = async (who: string) =>
    (await view("top", "", who)).flatMap((load) => load.keys.map(({ name }) => name)).sort();
  assert.deepEqual(await named("ops"), keys);
  assert.deepEqual(await named("ann"), keys.slice(0, 2));
  assert.match(await (await ask("admin/stats?keys=9")).text(), /bob/);
  assert.doesNotMatch(await (await ask("admin/stats?keys=9", "ann")).text(), /bob/);
});

test("each address asks for its grants, and refuses what cannot be", async () => {
  const views = ["overview", "nodes", "ring", "timeline", "top", "doctor", "copies/cart/ann"];
  for (const name of views) assert.equal((await ask(`admin/${name}`, "client")).status, 403, name);
  for (const [path, who, status] of [
    ["admin/copies/cart/ann", "ann", 200],
    ["admin/copies/cart/bob", "ann", 403],
    ["admin/copies/safe/bob", "ops", 200],
    ["admin/copies/safe/ann", "ann", 403],
    ["admin/copies/crt/bob", "ops", 404],
    ["admin/copies/cart", "ops", 400],
    ["fn/cart?prefix=ann", "ann", 200],
    ["fn/cart?prefix=ann&prefix=b", "ann", 403],
    ["fn/cart", "client", 403],
    ["fn/cart?limit=x", "ops", 400],
    ["fn/cart?prefx=a", "ops", 400],
  ] as const) {
    assert.equal((await ask(path, who)).status, status, `${who}: ${path}`);
  }
});

test("the ring marks the partition that is called", async () => {
  let busy: number[] = [];
  await until("a partition is busy", patienceMs, async () => {
    await a.get("cart", "bob").add();
    const all = (await view("ring")).arcs.flatMap(({ partitions }) => partitions);
    busy = all.filter(({ callsPerS }) => callsPerS > 0).map(({ partition }) => partition);
    return busy.length > 0;
  });
  const { partition } = (await (await ask("admin/where/cart/bob")).json()) as { partition: number };
  assert.deepEqual(busy, [partition]);
});

test("copies are compared as each node reads its own", async () => {
  const differing = async () =>
    (await view("copies", `/cart/${encodeURIComponent(keys[1]!)}`)).map(({ held }) =>
      held?.differences.map(({ path }) => path),
    );
  assert.deepEqual(await differing(), [[], []]);
  const other = defineFunction({ watchState: true, state: { sum: crdt.counter() }, handlers: {} });
  await b.reload({ cart: other as unknown as typeof cart, safe });
  assert.deepEqual(await differing(), [[], [["items"]]]);
  const { findings } = await view("doctor");
  assert.ok(findings.some(({ what }) => what === "b runs different functions from a"));
});

test("the timeline tells once what happened before anybody looked", async () => {
  const told = (await view("timeline")).map(({ node, type }) => `${node} ${type}`);
  assert.deepEqual(
    told.filter((text) => /started|joined|reloaded/.test(text)),
    ["a node.started", "b node.started", "b member.joined", "b functions.reloaded"],
  );
});

test("a node is drained through another", async () => {
  assert.equal((await ask("admin/drain/b", "ann", "POST")).status, 403);
  assert.equal((await ask("admin/drain/c", "ops", "POST")).status, 404);
  assert.equal((await ask("admin/drain/b", "ops", "POST")).status, 202);
  await b.stopped;
  assert.equal(a.status().leaving, false);
});
