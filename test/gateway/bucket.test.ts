/** An operator reads earlier states, rewinds keys and watches the bucket of a simulated cluster. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction } from "../../src/entry/main.ts";
import { answerAdmin, permissionFor } from "../../src/gateway/admin/admin-route.ts";
import { demand, type AdmittedRequest } from "../../src/gateway/authorization.ts";
import { SimulatedCluster, type StartOptions } from "../../src/testing/simulated-cluster.ts";
import { instantText, type PastView, type Rewound } from "../../src/views/bucket-views.ts";
import { sum } from "../../src/views/sum.ts";
import type { DoctorView, Overview } from "../../src/views/views.ts";

const cart = defineFunction({
  state: { count: crdt.counter(), note: crdt.register("none"), lines: crdt.table<string>() },
  handlers: {
    add({ state }, sku: string) {
      state.count.add(1);
      state.lines.set(sku, sku);
    },
  },
  queries: { count: ({ state }) => state.count.value },
});
const bucket = "s3://simulated/prod";

async function shop(nodes: Readonly<Record<string, Partial<StartOptions>>>) {
  const cluster = await SimulatedCluster.create({ functions: { cart }, seed: 1 });
  const { time } = cluster;
  const start = async (id: string, options: Partial<StartOptions>): Promise<void> => {
    cluster.start(id, { join: [], ...options });
    await time.sleep(5_000);
  };
  for (const [id, options] of Object.entries(nodes))
    await start(id, { join: id === "a" ? [] : ["a"], ...options });
  const node = () => cluster.running().at(-1)!;
  async function answer(line: string, may: readonly string[]): Promise<unknown> {
    const [method, path = "", query = ""] = line.split(/[ ?]/);
    const principal = { id: "ops", grants: [{ may }] };
    const given = { http: { method, headers: {} }, path: path.split("/"), query, principal };
    const request = given as unknown as AdmittedRequest;
    demand(request, permissionFor(request));
    return JSON.parse((await answerAdmin(node(), request)).body as string);
  }
  const handle = (key: string) => node().get<typeof cart>("cart", key);
  return {
    cluster,
    start,
    ask: <T>(line: string, may = ["observe", "operate"]) =>
      time.settled(answer(line, may) as Promise<T>),
    count: (key: string) => time.settled(handle(key).count()),
    /** Adds to the cart `a/b`, and returns a time at which the bucket has that change. */
    add: async (sku: string): Promise<string> => {
      await time.settled(handle("a/b").add(sku));
      await time.sleep(15_000);
      return instantText(node().parts.clusterNow());
    },
  };
}

test("a key is read as it was, forked, rewound, and the rewind undone", async () => {
  const { ask, add, count } = await shop({ a: { bucket }, b: { bucket }, c: { bucket } });
  const then = await add("tea");
  await add("milk");
  const { at, state } = await ask<PastView>(`GET past/cart/a/b?at=${then}`);
  assert.deepEqual(state, { count: 1, note: "none", lines: { size: 1 } });
  assert.deepEqual(await ask(`GET past/cart/nobody?at=${then}`), { at });

  assert.deepEqual(await ask(`POST rewind/cart/a/b?to=${then}&as=cart/c/d`), { at });
  assert.deepEqual([await count("a/b"), await count("c/d")], [2, 1]);
  const { undoAt } = await ask<Rewound>(`POST rewind/cart/a/b?to=${then}`);
  assert.equal(await count("a/b"), 1);
  await ask(`POST rewind/cart/a/b?to=${instantText(undoAt!)}`);
  assert.equal(await count("a/b"), 2);
});

test("missing grants and mistaken requests change nothing", async () => {
  const { ask, add, count } = await shop({ a: { bucket } });
  const then = await add("tea");
  await add("milk");
  const [past, rewind] = [`GET past/cart/a/b?at=${then}`, `POST rewind/cart/a/b?to=${then}`];
  for (const [line, may] of [
    [past, "observe"],
    [past, "operate"],
    ["GET last-change/cart/a/b", "observe"],
    ["GET last-change/cart/a/b", "operate"],
    [rewind, "observe"],
    [`${rewind}&as=cart/mine`, "operate"],
    ["POST resume", "observe"],
  ] as const)
    await assert.rejects(ask(line, [may, "watch", "call"]), { code: "permission_denied" }, line);
  const mistakes = ["&As=cart/copy", "&as=", "&as=cart/", "&as=order/copy"];
  for (const line of [...mistakes.map((more) => rewind + more), rewind.slice(0, -1)])
    await assert.rejects(ask(line), { code: "invalid_argument" }, line);
  assert.equal(await count("a/b"), 2);
  await ask(rewind, ["operate"]);
  assert.equal(await count("a/b"), 1);
});

test("a cluster without a bucket has no past, and nothing to resume", async () => {
  const { ask, add } = await shop({ a: {} });
  await assert.rejects(ask(`GET past/cart/a/b?at=${await add("tea")}`), /has no bucket/);
  assert.deepEqual(await ask("POST resume"), { wasHeld: false });
  assert.equal((await ask<Overview>("GET overview")).bucket, undefined);
});

test("an idle cluster is not behind; a failing bucket and a node without it are problems", async () => {
  const { cluster, ask, add, start } = await shop({ a: { bucket }, b: { bucket }, c: { bucket } });
  await add("tea");
  await cluster.time.sleep(60_000);
  const idle = await ask<Overview>("GET overview");
  assert.deepEqual(idle.troubles, []);
  assert.ok(idle.bucket!.kept!.ageMs >= 60_000 && idle.bucket!.lagMs < 15_000);
  const requests = sum(cluster.running(), (node) => node.status().bucket!.requests);
  assert.equal(idle.bucket!.requests, requests);

  cluster.bucket.isDown = true;
  await add("milk");
  await cluster.time.sleep(30_000);
  const { troubles } = await ask<Overview>("GET overview");
  assert.equal(troubles.length, 1);
  assert.match(troubles[0]!.what, /^nothing has been saved to s3:\S+ since/);

  cluster.bucket.isDown = false;
  await start("d", { join: ["a"] });
  const { findings } = await ask<DoctorView>("GET doctor");
  const lacking = findings.find(({ what }) => what.startsWith("d has no bucket"));
  assert.equal(lacking?.isGood, false);
});

test("a copy counts as unhealthy until it is resumed", async () => {
  const { ask, add, start } = await shop({ a: { bucket } });
  const { at } = await ask<PastView>(`GET past/cart/a/b?at=${await add("tea")}`);
  await start("copy", { bucket: "s3://simulated/trial", from: bucket });
  const { heldAt, healthy } = await ask<Overview>("GET overview");
  assert.deepEqual([heldAt, healthy], [at, false]);
  const { findings } = await ask<DoctorView>("GET doctor");
  assert.ok(findings.some(({ command }) => command?.[0] === "resume"));
  assert.deepEqual(await ask("POST resume", ["operate"]), { wasHeld: true });
  assert.deepEqual(await ask("POST resume", ["operate"]), { wasHeld: false });
  assert.equal((await ask<Overview>("GET overview")).heldAt, undefined);
});
