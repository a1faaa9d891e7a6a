/** Watched queries that follow the keys which they read on other nodes. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { Connection } from "../../../src/client/client.ts";
import { storeControls } from "../../../src/client/store-controls.ts";
import type { Client, ConnectOptions } from "../../../src/entry/client.ts";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { createTestCluster } from "../../../src/entry/testing.ts";
import { watchFeature } from "../../../src/features/watch/feature.ts";
import { runsAtOnce } from "../../../src/features/watch/tracking/run-queue.ts";
import { limits } from "../../../src/model/limits.ts";
import type { NodeSettings } from "../../../src/node/options.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { nextOf } from "../../support/next-of.ts";
import { userNamed } from "../../support/user.ts";

const runs = { count: 0, open: 0, mostOpen: 0 };

const ledgerWith = (suffix: string) =>
  defineFunction({
    whenSplit: "serve",
    state: { text: crdt.register(""), lines: crdt.table<string, string>() },
    handlers: {
      set: (ctx, text: string) => ctx.state.text.set(text),
      append: (ctx, line: string) => ctx.state.lines.set(line, line),
      expireIn: (ctx, ms: number) => ctx.expireIn(ms),
      remove: (ctx) => ctx.delete(),
      claim: (ctx, name: string) => ctx.claim("name", name),
    },
    queries: {
      text: (ctx) => ctx.state.text.value + "|".repeat(ctx.state.lines.size) + suffix,
      counted: () => ++runs.count,
      needed: (ctx) => ctx.state.text.value || ctx.fail("not_found", "it is empty"),
      signed: (ctx) => `${ctx.state.text.value} for ${ctx.caller.principal}`,
    },
  });
const ledger = ledgerWith("");

const pointer = defineFunction({
  state: { to: crdt.register("k") },
  handlers: { point: (ctx, to: string) => ctx.state.to.set(to) },
  queries: {
    text: (ctx) => ctx.get(ledger, ctx.state.to.value).text(),
    signed: (ctx) => ctx.get(ledger, ctx.state.to.value).signed(),
    async guarded(ctx) {
      const text = await ctx.get(ledger, ctx.state.to.value).text();
      return text === "out" ? ctx.fail("permission_denied", "no member", { team: 7 }) : text;
    },
  },
});

const view = defineFunction({
  handlers: {},
  queries: {
    async joined(ctx, keys: string[]) {
      runs.count += 1;
      runs.mostOpen = Math.max(runs.mostOpen, ++runs.open);
      const texts = await Promise.all(keys.map((key) => ctx.get(ledger, key).text()));
      runs.open -= 1;
      return texts.join();
    },
    async admitted(ctx, slowKey: string) {
      const isMember = (await ctx.get(ledger, ctx.key).text()) !== "";
      await ctx.get(ledger, slowKey).text();
      return isMember || ctx.fail("permission_denied", "no member");
    },
    nested(ctx) {
      runs.count += 1;
      return ctx.get(pointer, ctx.key).text();
    },
    lenient: (ctx) =>
      ctx
        .get(ledger, ctx.key)
        .with({ timeoutMs: 100 })
        .needed()
        .catch((error: unknown) => (error as LatticeError).code),
    signed: (ctx) => ctx.get(pointer, ctx.key).signed(),
    holder: (ctx) => ctx.holderOf(ledger, "name", ctx.key),
    async many(ctx, count: number) {
      const keys = Array.from({ length: count }, (_, at) => `k${at}`);
      return (await ctx.queryMany(ledger, keys, "text")).length;
    },
    endless: (ctx): Promise<string> => (ctx.get(itself(), "v") as unknown as Untyped).endless(),
    writing: (ctx) => (ctx.get(ledger, "k") as unknown as Untyped).set("x"),
  },
});
type Untyped = Record<"endless" | "set", (input?: string) => Promise<string>>;
const itself = (): typeof ledger => view as unknown as typeof ledger;
const functions = { ledger, pointer, view };

/** Starts a cluster and a client whose watches of `view` are all hosted by the node `a`. */
async function started(settings: Partial<NodeSettings> = {}, hosts = ["a", "b", "c"]) {
  const cluster = new VirtualCluster();
  cluster.settings = { functions, partitionCount: 16, ...settings };
  await cluster.form(hosts);
  let clientCount = 0;
  const connect = async (options: Partial<ConnectOptions> = {}) => {
    const all = { direct: false, auth: "ann", ...options };
    const made = await cluster.client(`client-${clientCount++}`, ["a"], all);
    return made as unknown as Client<typeof functions>;
  };
  const client = await connect();
  await cluster.sleep(1_000);
  Object.assign(runs, { count: 0, open: 0, mostOpen: 0 });
  const interestsAt = (host: string) => cluster.node(host).parts.feature(watchFeature)!.interests;
  return {
    cluster,
    client,
    connect,
    interestCount: () =>
      [...cluster.nodes.keys()].reduce((sum, host) => sum + interestsAt(host).count, 0),
    set: (key: string, text: string, via = "a") =>
      cluster.settled(cluster.node(via).get<typeof ledger>("ledger", key).set(text)),
    follow: <T>(watch: AsyncIterable<T>) => {
      const values = watch[Symbol.asyncIterator]();
      const next = nextOf({ [Symbol.asyncIterator]: () => values });
      return {
        next: () => cluster.settled(next()),
        shows: (wanted: T) => cluster.settled(next((value) => value === wanted)),
        end: () => values.return?.(),
      };
    },
    [Symbol.asyncDispose]: () => cluster.end(),
  };
}

test("a query follows keys that appear, get rows, expire and are deleted, and otherwise rests", async () => {
  await using stage = await started();
  const { cluster, client, follow, set } = stage;
  const [a, b] = [cluster.keyLedBy("a"), cluster.keyLedBy("b")];
  const joined = follow(client.get("view", "v").watch("joined", [a, b]));
  assert.equal(await joined.next(), ",");
  await set("unread", "x");
  await cluster.sleep(10_000);
  assert.equal(runs.count, 1);
  await set(a, "1");
  assert.equal(await joined.next(), "1,");
  await cluster.settled(client.get("ledger", b).append("row"));
  assert.equal(await joined.next(), "1,|");
  await cluster.settled(client.get("ledger", b).expireIn(2_000));
  assert.equal(await joined.next(), "1,");
  await cluster.settled(client.get("ledger", a).remove());
  assert.equal(await joined.next(), ",");
  const holder = follow(client.get("view", "ann").watch("holder"));
  assert.equal(await holder.next(), undefined);
  await cluster.settled(client.get("ledger", b).claim("ann"));
  assert.equal(await holder.next(), b);
});

test("nested reads are followed, and only those of the last run of a live watch", async () => {
  await using stage = await started();
  const { cluster, client, follow, set, interestCount } = stage;
  const watch = client.get("view", "p").watch("nested");
  const nested = follow(watch);
  await nested.next();
  await set("k", "first");
  assert.equal(await nested.next(), "first");
  await cluster.settled(client.get("pointer", "p").point("other"));
  assert.equal(await nested.next(), "");
  const before = runs.count;
  await set("k", "unread");
  await cluster.sleep(1_000);
  assert.deepEqual([runs.count, interestCount()], [before, 2]);
  await nested.end();
  await cluster.until("all is released", () => interestCount() === 0);
  await set("other", "while nobody watched");
  assert.equal(await follow(watch).next(), "while nobody watched");
  await cluster.sleep(1_000);
  cluster.crash("a");
  await cluster.until("the dead host is forgotten", () => interestCount() === 0);
});

test("a commit between a read and the end of its run is not missed", async () => {
  await using stage = await started();
  const { cluster, client, follow, set } = stage;
  const keys = [cluster.keyLedBy("b"), cluster.keyLedBy("c")];
  const slow = cluster.nodes.get("c")!.platform;
  slow.pause();
  const joined = follow(client.get("view", "v").watch("joined", keys));
  await cluster.sleep(20);
  await set(keys[0]!, "late");
  assert.deepEqual([runs.count, runs.open], [1, 1]);
  slow.resume();
  await joined.shows("late,");
});

test("a watcher does not get the refusal of a run that began before it", async () => {
  await using stage = await started();
  const { cluster, client, follow, set } = stage;
  const key = cluster.keyLedBy("a");
  const watch = client.get("view", key).watch("admitted", cluster.keyLedBy("b"));
  const resume = cluster.node("b").parts.turns.pause();
  const early = follow(watch);
  await cluster.sleep(50);
  await set(key, "member");
  const late = follow(watch);
  await cluster.sleep(50);
  resume();
  await assert.rejects(early.next(), { code: "permission_denied" });
  assert.equal(await late.next(), true);
});

test("reads that failed and were caught are followed, even if no node has served them", async () => {
  await using stage = await started();
  const { cluster, client, follow, set } = stage;
  const key = cluster.keyLedBy("b");
  const resume = cluster.node("b").parts.turns.pause();
  const lenient = follow(client.get("view", key).watch("lenient"));
  assert.match(await lenient.next(), /deadline_exceeded|overloaded/);
  await cluster.sleep(50);
  resume();
  await lenient.shows("not_found");
  await set(key, "there");
  assert.equal(await lenient.next(), "there");
});

const faults: Record<string, (cluster: VirtualCluster) => unknown> = {
  crashes: (cluster) => cluster.crash("b"),
  leaves: (cluster) => cluster.settled(cluster.node("b").leave()),
  "loses its link to the host": (cluster) => cluster.network.reset("a", "b"),
  "can be reached only by a detour": (cluster) => cluster.network.cut("a", "b"),
  "is cut off": ({ network }) => ["a", "c"].map((other) => network.cut(other, "b")),
};
for (const [name, fault] of Object.entries(faults)) {
  test(`no change is lost when a key's primary ${name}`, async () => {
    await using stage = await started();
    const { cluster, client, follow, set } = stage;
    const key = cluster.keyLedBy("b");
    const joined = follow(client.get("view", "v").watch("joined", [key]));
    await joined.next();
    await fault(cluster);
    for (const text of ["at once", "later"]) {
      await set(key, text, "c");
      await joined.shows(text);
      await cluster.sleep(8_000);
    }
  });
}

test("a watch shows degraded writes on its side of a split, and the others after it", async () => {
  await using stage = await started();
  const { cluster, client, follow, set } = stage;
  const joined = follow(client.get("view", "v").watch("joined", ["x", "y"]));
  await joined.next();
  for (const other of ["b", "c"]) cluster.network.cut("a", other);
  await cluster.sleep(20_000);
  await set("x", "here");
  await set("y", "there", "b");
  await joined.shows("here,");
  // Event streams over HTTP show this flag.
  const connection = (client as unknown as { [storeControls]: Connection })[storeControls];
  const { request } = client.get("view", "v").watch("joined", ["x", "y"]);
  const full = connection.watch({ ...request, saysDegraded: true });
  assert.deepEqual(await follow(full).next(), { value: "here,", degraded: true });
  const many = client.get("view", "v").watch("many", 20).request;
  const fullMany = connection.watch({ ...many, saysDegraded: true });
  assert.deepEqual(await follow(fullMany).next(), { value: 20, degraded: true });
  cluster.network.healAll();
  await joined.shows("here,there");
});

test("new code takes effect, on the host and on a node that was only read", async () => {
  await using stage = await started();
  const { cluster, client, follow } = stage;
  const joined = follow(client.get("view", "v").watch("joined", [cluster.keyLedBy("b")]));
  await joined.next();
  cluster.node("b").parts.replaceFunctions({ ...functions, ledger: ledgerWith("!") });
  assert.equal(await joined.next(), "!");
  const renewed = defineFunction({ handlers: {}, queries: { joined: () => "new" } });
  cluster.node("a").parts.replaceFunctions({ ...functions, view: renewed });
  assert.equal(await joined.next(), "new");
});

test("a query that fails ends its watches with its error's data, also through another node", async () => {
  await using stage = await started();
  const { client, follow, set } = stage;
  const watches = ["p", "q", "r", "s"].map((key) =>
    follow(client.get("pointer", key).watch("guarded")),
  );
  for (const { next } of watches) await next();
  await set("k", "out");
  const error = {
    code: "permission_denied",
    message: /^\S+ watch of guarded: no member$/,
    data: { team: 7 },
  };
  for (const { next } of watches) await assert.rejects(next(), error);
});

test("cycles, writes and too many reads are refused", async () => {
  await using stage = await started({ exposeErrors: true }, ["a"]);
  const { client, follow, interestCount, cluster } = stage;
  const handle = client.get("view", "v");
  await assert.rejects(follow(handle.watch("endless")).next(), /16 deep/);
  await assert.rejects(follow(handle.watch("writing")).next(), /only call queries/);
  const many = follow(handle.watch("many", limits.watchedReadsMax + 1));
  await assert.rejects(many.shows(0), { code: "too_large", message: /one page at a time/ });
  await cluster.until("all is released", () => interestCount() === 0);
});

test("a node without memory for more interests has their queries repeated instead", async () => {
  await using stage = await started({}, ["a"]);
  const { cluster, client, follow, set, interestCount } = stage;
  Object.assign(cluster.node("a").parts.foundation.platform, { heapBytesMax: 100_000 });
  const keys = Array.from({ length: 100 }, (_, at) => `k${at}`);
  const joined = follow(client.get("view", "v").watch("joined", keys));
  const before = await joined.next();
  assert.ok(interestCount() < 60);
  await set("k99", "x");
  await joined.shows(`${before}x`);
});

test("a hot key and a crowd of stale queries are paced", async () => {
  await using stage = await started();
  const { cluster, client, follow, set } = stage;
  const key = cluster.keyLedBy("b");
  const watchOf = (at: number) => follow(client.get("view", `v${at}`).watch("joined", [key]));
  const alone = watchOf(-1);
  const beganAt = cluster.time.now;
  for (let count = 0; count <= 100; count++) await set(key, String(count), "b");
  await alone.shows("100");
  assert.ok(runs.count <= 1 + (cluster.time.now - beganAt) / 10, `${runs.count} runs`);
  const crowd = Array.from({ length: 200 }, (_, at) => watchOf(at));
  for (const { next } of crowd) await next();
  await set(key, "last");
  for (const { shows } of crowd) await shows("last");
  assert.equal(runs.mostOpen, runsAtOnce);
});

test("each principal gets its own result, and a client that becomes another ends its watches", async () => {
  let now = (): number => Infinity;
  await using stage = await started({
    auth: ({ token = "" }) => ({
      ...userNamed(token),
      ...(token === "ben" && { expiresAt: now() + 9_000 }),
    }),
  });
  const { cluster, client, connect, follow, set } = stage;
  now = () => cluster.nodes.get("a")!.platform.clock.wallNow();
  let name = "ben";
  const watchesOf = (of: typeof client) => [
    follow(of.get("view", "p").watch("signed")),
    ...["p", "q", "r"].map((key) => follow(of.get("pointer", key).watch("signed"))),
  ];
  const [anns, others] = [watchesOf(client), watchesOf(await connect({ auth: () => name }))];
  for (const text of ["", "news"]) {
    await set("k", text);
    for (const { next } of anns) assert.equal(await next(), `${text} for ann`);
    for (const { next } of others) assert.equal(await next(), `${text} for ben`);
  }
  name = "cleo";
  for (const { next } of others) await assert.rejects(next(), { code: "unauthenticated" });
});

test("a query that has waited in the backlog is still shared between principals", async () => {
  await using stage = await started({ auth: ({ token = "" }) => userNamed(token) }, ["a"]);
  const { cluster, client, connect, follow } = stage;
  const clients = [client, await connect({ auth: "ben" })];
  const resume = cluster.node("a").parts.turns.pause();
  const watches = clients.map((one) => follow(one.get("ledger", "k").watch("counted")));
  await cluster.sleep(50);
  resume();
  // The second watcher came after the first run was submitted, and so causes another.
  for (const { next } of watches) while ((await next()) !== 2);
});

test("watches of one key spread over the nodes, outlive them, and work from nodes and HTTP", async () => {
  await using cluster = await createTestCluster({ functions, nodes: 3, seed: 1 });
  const { client, nodes } = cluster;
  const sources = [nodes[0]!, ...Array.from({ length: 30 }, () => client)];
  const watches = sources.map((source) => nextOf(source.get("view", "p").watch("nested")));
  for (const next of watches) await next();
  assert.ok(nodes.every((node) => node.status().watches > 0));
  const headers = { accept: "text/event-stream" };
  const { body } = await nodes[0]!.fetch(
    new Request("http://localhost/fn/view/p/nested", { headers }),
  );
  cluster.crash(nodes[1]!.id);
  await client.get("ledger", "k").set("news");
  for (const next of watches) assert.equal(await next(), "news");
  await cluster.settled();
  await nextOf(body!.pipeThrough(new TextDecoderStream()))((text) => text.includes('"news"'));
});
