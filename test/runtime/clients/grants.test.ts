/** Exact keys, operators and renewed grants, on each path by which a client reaches a key. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { crdt, defineFunction, event, pipe } from "latticework";
import type { Grant } from "latticework/node";
import { createTestCluster } from "latticework/testing";
import {
  checkPrincipal,
  isGranted,
  isGrantedForPrefix,
  keepsPermission,
} from "../../../src/model/principal.ts";
import { nextOf } from "../../support/next-of.ts";

const userOf = (watchState: boolean) =>
  defineFunction({
    watchState,
    state: { name: crdt.register(""), notes: crdt.table<string, number>(), bio: crdt.text() },
    events: { named: event<string>() },
    documents: { read: true },
    index: { name: (state) => state.name.value },
    handlers: {
      remove: (ctx) => ctx.delete(),
      rename(ctx, name: string) {
        ctx.state.name.set(name);
        ctx.state.notes.set(1, name);
        ctx.emit("named", name);
        return name;
      },
    },
    queries: { shown: (ctx) => ctx.state.name.value },
  });

const denied = { code: "permission_denied" };
const grants = new Map<string, readonly Grant[]>();
const lifeMs = 60_000;
let now = (): number => 0;
const cluster = await createTestCluster({
  functions: { user: userOf(true), hidden: userOf(false) },
  partitions: 8,
  auth: ({ token = "" }) => ({ id: token, grants: grants.get(token)!, expiresAt: now() + lifeMs }),
});
now = () => cluster.time.wallNow;
after(() => cluster.close());
for (const name of ["user", "hidden"] as const)
  for (const key of ["u1", "u17"]) await cluster.client.get(name, key).rename("Ann");

const own: Grant = {
  may: ["call", "query", "watch", "list", "observe"],
  keys: { exact: ["u1", ""] },
};
const u1 = await connectAs("u1", own);

function connectAs(id: string, ...given: Grant[]) {
  grants.set(id, given);
  return cluster.connect({ auth: id, direct: false });
}

function ask(id: string, path: string, body?: unknown): Promise<Response> {
  const headers = { authorization: `Bearer ${id}`, "content-type": "application/json" };
  const post = body !== undefined && { method: "POST", body: JSON.stringify(body) };
  return cluster
    .node("node-2")
    .fetch(new Request(`http://localhost/${path}`, { headers, ...post }));
}

test("an exact key opens that key, and no longer one", async () => {
  const ways: ((key: string) => Promise<unknown>)[] = [
    (key) => u1.get("user", key).rename("Ann"),
    (key) => u1.get("user", key).shown(),
    (key) => pipe(u1.get("user", "u1").rename, u1.get("user", key).rename)("Ann"),
    (key) => u1.queryMany("user", ["u1", key], "shown"),
    (key) => nextOf(u1.get("user", key).watch())(),
    (key) => nextOf(u1.get("user", key).watch("shown"))(),
    (key) => nextOf(u1.get("user", key).events())(),
    async (key) => (await u1.open("user", key)).close(),
  ];
  for (const way of ways) {
    await way("u1");
    await assert.rejects(way("u17"), denied, String(way));
  }
  await assert.rejects(nextOf(u1.get("user", "u17").broadcasts())(), denied);
});

test("an exact key opens only that key over HTTP", async () => {
  const reads = ["", "/shown", "/notes:rows", "/events"].map((end) => `fn/user/KEY${end}`);
  const views = ["copies", "inspect", "tasks", "failed"].map((view) => `admin/${view}/user/KEY`);
  for (const path of [...reads, ...views, 'fn/user:queryMany?query=shown&keys=["KEY"]']) {
    assert.equal((await ask("u1", path.replace("KEY", "u1"))).status, 200, path);
    assert.equal((await ask("u1", path.replace("KEY", "u17"))).status, 403, path);
  }
  assert.equal((await ask("u1", "fn/user/u17/rename", "Eve")).status, 403);
});

test("an exact key is never taken for a prefix", async () => {
  grants.set("jobs", [own, { may: "operate" }]);
  for (const prefix of ["u1", ""]) {
    const found = u1.find("user", {}, { prefix });
    const total = u1.total("user", { prefix });
    const streams = [
      u1.keys("user", { prefix }),
      found,
      found.watch(),
      found.page().watch(),
      total.watch(),
    ];
    for (const stream of streams) await assert.rejects(nextOf<unknown>(stream)(), denied);
    for (const result of [found.page(), total]) await assert.rejects(async () => result, denied);
    await assert.rejects(u1.holderOf("user", "name", "Ann", { prefix }), denied);
    for (const type of ["", ":find", ":page", ":total"])
      assert.equal((await ask("u1", `fn/user${type}?prefix=${prefix}`)).status, 403, type);
    const job = { action: "call", functionName: "user", handler: "rename", prefix };
    assert.match(await (await ask("jobs", "admin/job", job)).text(), /may not call/);
  }
});

test("a plain string is a prefix only if it ends in a separator or closes a tag", async () => {
  const plain = {
    id: "a",
    grants: [{ may: "list", keys: ["", "u1", "a/", "b:", "{c}"] }],
  } as const;
  const keys = ["u1", "u17", "a/1", "b:1", "{c}1", "{c}", "a", "d"];
  assert.deepEqual(
    keys.filter((key) => isGranted(plain, "list", "user", key)),
    ["u1", "a/1", "b:1", "{c}1", "{c}"],
  );
  const prefixes = ["", "u1", "a/", "a/1", "{c}"];
  assert.deepEqual(
    prefixes.filter((prefix) => isGrantedForPrefix(plain, "list", "user", prefix)),
    ["a/", "a/1", "{c}"],
  );
  await using client = await connectAs("plain", { may: "query", keys: "u1" });
  await assert.rejects(client.get("user", "u17").shown(), { message: /write \{ prefix \}/ });
  await assert.rejects(client.get("user", "x").shown(), { message: /no grant for that$/ });
});

test("a live page takes thousands of exact keys to whichever node runs it", async () => {
  const exact = ["u1", ...Array.from({ length: 3_000 }, (_, at) => `another-${at}`)];
  await using many = await connectAs("many", { may: "list" }, { may: "watch", keys: { exact } });
  const first = (limit: number, ne: string) =>
    nextOf(many.find("user", { name: { ne } }, { limit }).page({ query: "shown" }).watch())();
  for (const other of "abcdef") {
    assert.equal((await first(1, other)).items[0]?.key, "u1");
    await assert.rejects(first(2, other), denied);
  }
});

test("malformed keys are refused", () => {
  for (const keys of [
    {},
    { exact: undefined },
    { exact: [1] },
    { prefix: undefined },
    { exact: [], prefix: "a" },
    [{ exact: [] }],
    null,
  ])
    assert.throws(() => checkPrincipal({ id: "a", grants: [{ may: "call", keys }] }), /keys/);
});

test("only those who may export see state and rows despite watchState", async () => {
  await using operator = await connectAs("operator", { may: ["observe", "operate"] });
  grants.set("half", [{ may: ["watch", "operate"] }]);
  assert.equal((await nextOf(operator.get("hidden", "u1").watch())()).name, "Ann");
  await assert.rejects(nextOf(operator.get("hidden", "u1").watch("shown"))(), denied);
  await assert.rejects(nextOf(u1.get("hidden", "u1").watch())(), /watchState/);
  for (const path of ["fn/hidden/u1", "fn/hidden/u1/notes:rows"]) {
    assert.match(await (await ask("operator", path)).text(), /Ann/);
    for (const id of ["u1", "half"]) assert.equal((await ask(id, path)).status, 403);
  }
  const copies = await (await ask("operator", "admin/copies/hidden/u1")).text();
  assert.equal(copies.match(/"held"/g)?.length, 3);
});

test("the copies of a deleted key report no state, by which the console recognizes it", async () => {
  grants.set("inspector", [{ may: ["observe", "operate"] }]);
  const inspect = async () => (await ask("inspector", "admin/copies/hidden/gone")).text();
  await cluster.client.get("hidden", "gone").rename("Bob");
  await cluster.settled();
  assert.doesNotMatch(await inspect(), /"stateBytes":0/);
  await cluster.client.get("hidden", "gone").remove();
  assert.match(await inspect(), /"stateBytes":0/);
});

test("a watch ends when renewed credentials no longer allow it, and the others go on", async () => {
  await using client = await connectAs("moved", { may: "watch", keys: { prefix: "u1" } });
  const kept = nextOf(client.get("user", "u1").watch("shown"));
  const lost = nextOf(client.get("user", "u17").watch("shown"));
  await Promise.all([kept(), lost()]);
  grants.set("moved", [own]);
  await cluster.advance(lifeMs);
  for (const key of ["u1", "u17"]) await cluster.client.get("user", key).rename("Bea");
  await assert.rejects(
    lost((name) => name === "Bea"),
    denied,
  );
  await kept((name) => name === "Bea");
});

test("a permission is kept only by grants that are at least as wide", () => {
  const widening = [
    { functions: "room", keys: { exact: "u1" } },
    { functions: "room", keys: { exact: ["u17", "u1"] } },
    { functions: "room", keys: ["u17", "u1", "u2"] },
    { functions: "room", keys: ["u17", "u1", "u2", "u/"] },
    { functions: "room", keys: { prefix: ["u1", "u2", "u/"] } },
    { functions: "room*", keys: { prefix: ["u1", "u2", "u/"] } },
    { functions: ["r*"], keys: { prefix: "u" } },
    {},
  ].map((limits) => ({ id: "a", grants: [{ may: "watch" as const, ...limits }] }));
  for (const [from, before] of widening.entries())
    for (const [to, next] of widening.entries())
      assert.equal(keepsPermission(before, next, "watch"), to >= from, `${from} to ${to}`);
});
