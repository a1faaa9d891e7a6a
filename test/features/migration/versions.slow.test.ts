/** Nodes of two versions of a function in one cluster, as during a deploy and on the way back. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, internal, type Functions } from "latticework";
import { createTestCluster, type TestCluster } from "latticework/testing";
import { randomBelow } from "../../../src/model/random.ts";
import { isThorough } from "../../support/is-thorough.ts";
import { callRaw, dialClient } from "../../node/support/raw-peer.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const note = defineFunction({
  state: { lines: crdt.set<string>() },
  handlers: {
    write(ctx, line: string) {
      ctx.state.lines.add(line);
    },
  },
  queries: { lines: (ctx) => [...ctx.state.lines.values()] },
});

const first = {
  note,
  account: defineFunction({
    whenSplit: "serve",
    state: { cents: crdt.counter() },
    handlers: {
      pay(ctx, cents: number) {
        ctx.state.cents.add(cents);
      },
    },
    queries: { cents: (ctx) => ctx.state.cents.value },
  }),
};

/** Longer than it takes to change all nodes. */
const reminderMs = 200_000;

/** Counts the payments by year besides, and can do more. */
const account = defineFunction({
  whenSplit: "serve",
  version: 2,
  state: { cents: crdt.counter(), sum: crdt.counter(), seen: crdt.flag() },
  migrate({ cents, sum }) {
    sum.add(cents.value - sum.value);
  },
  handlers: {
    pay(ctx, cents: number) {
      ctx.state.cents.add(cents);
      ctx.state.sum.add(cents);
      ctx.state.seen.enable();
    },
    refund(ctx, cents: number) {
      ctx.state.cents.add(-cents);
      ctx.state.sum.add(-cents);
    },
    remind(ctx, to: string) {
      ctx.send(audit, to).note(ctx.key);
      ctx.schedule("refund", { inMs: reminderMs }, 1);
    },
    hidden: internal(() => 1),
  },
  queries: {
    cents: (ctx) => ctx.state.cents.value,
    read: ({ state }) => [state.cents.value, state.sum.value, state.seen.value],
  },
});
const audit = defineFunction({
  state: { keys: crdt.map(crdt.counter()) },
  handlers: {
    note(ctx, key: string) {
      ctx.state.keys.at(key).add(1);
    },
  },
  queries: { keys: (ctx) => Object.fromEntries(ctx.state.keys.entries()) },
});
const second = { note, account, audit };

const keys = Array.from({ length: 12 }, (_, n) => `key-${n}`);

function start(functions: Functions, nodes = 3, seed = 1): Promise<TestCluster<typeof second>> {
  return createTestCluster({ functions: functions as typeof second, nodes, seed });
}

async function deploy(
  cluster: TestCluster<typeof second>,
  node: string,
  functions: Functions,
): Promise<void> {
  await cluster.leave(node);
  await cluster.restart(node, { functions });
  await cluster.settled();
}

/** The same without waiting until nothing is under way: some calls wait for the last node. */
async function replace(
  cluster: TestCluster<typeof second>,
  node: string,
  functions: Functions,
): Promise<void> {
  await cluster.leave(node);
  await cluster.restart(node, { functions });
  await cluster.advance(30_000);
}

/** Pays for every key again and again until it is told to stop; then says how much. */
function paying(cluster: TestCluster<typeof second>): () => Promise<number> {
  const load = { isOver: false };
  const ended = (async () => {
    let rounds = 0;
    for (; !load.isOver; rounds += 1) {
      await Promise.all(keys.map((key) => cluster.client.get("account", key).pay(1)));
      await cluster.advance(100);
    }
    return rounds;
  })();
  return () => {
    load.isOver = true;
    return ended;
  };
}

test("all calls go on while the nodes change to version 2 and back, and nothing is lost", async () => {
  await using cluster = await start(first);
  const { client } = cluster;
  let paid = 0;
  for (const functions of [second, first, second]) {
    const stop = paying(cluster);
    for (const { id } of cluster.nodes) await deploy(cluster, id, functions);
    paid += await stop();
  }
  for (const key of keys)
    assert.deepEqual(await client.get("account", key).read(), [paid, paid, true], key);
});

test("a node that dies during the deploy takes nothing with it", async () => {
  await using cluster = await start(first, 4);
  const { client } = cluster;
  const stop = paying(cluster);
  await deploy(cluster, "node-1", second);
  cluster.crash("node-1");
  await cluster.restart("node-1", { functions: second });
  await deploy(cluster, "node-2", second);
  cluster.crash("node-3");
  await cluster.restart("node-3", { functions: second });
  await cluster.settled();
  await deploy(cluster, "node-4", second);
  const paid = await stop();
  for (const key of keys) {
    const [cents, sum] = (await client.get("account", key).read()) as [number, number];
    assert.deepEqual([cents, sum], [paid, paid], key);
  }
});

test("what both versions write on their sides of a split is joined, and brought up once more", async () => {
  for (const newer of [["node-1"], ["node-1", "node-2"]]) {
    await using cluster = await start(first);
    const { client } = cluster;
    for (const key of keys) await client.get("account", key).pay(100);
    for (const id of newer) await deploy(cluster, id, second);
    const older = cluster.nodes.map(({ id }) => id).filter((id) => !newer.includes(id));
    cluster.split(newer, older);
    // Until the side without a majority serves, too.
    await cluster.advance(5_000);
    for (const key of keys) {
      for (const [id = ""] of [newer, older]) await cluster.node(id).get("account", key).pay(1);
    }
    cluster.heal();
    await cluster.settled();
    for (const id of older) await deploy(cluster, id, second);
    for (const key of keys)
      assert.deepEqual((await client.get("account", key).read()).slice(0, 2), [102, 102], key);
  }
});

const seedCount = isThorough ? 8 : 2;
for (let seed = 1; seed <= seedCount; seed += 1) {
  test(`whatever happens to the nodes, version 2 finds what version 1 wrote: seed ${seed}`, async () => {
    await using cluster = await start(first, 4, seed);
    const { random } = cluster.time;
    const ids = cluster.nodes.map(({ id }) => id);
    const stop = paying(cluster);
    for (let step = 0; step < 8; step += 1) {
      const id = ids[randomBelow(random, ids.length)]!;
      const functions = randomBelow(random, 2) === 0 ? first : second;
      const what = randomBelow(random, 3);
      if (what === 0) await cluster.leave(id);
      else if (what === 1) cluster.crash(id);
      else
        cluster.split(
          [id],
          [...ids].filter((other) => other !== id),
        );
      if (what < 2) await cluster.restart(id, { functions });
      else await cluster.advance(randomBelow(random, 8_000));
      cluster.heal();
      await cluster.settled();
    }
    const paid = await stop();
    for (const id of ids) await deploy(cluster, id, second);
    for (const key of keys) {
      const [cents = 0, sum] = (await cluster.client.get("account", key).read()) as number[];
      assert.equal(sum, cents, key);
      // Calls that were served on both sides of a split may count on both.
      assert.ok(cents >= paid, `${key}: ${cents} of ${paid}`);
    }
  });
}

test("a handler that only newer nodes have is unavailable elsewhere, and a wrong name not found", async () => {
  await using cluster = await start(first);
  await assert.rejects(cluster.client.get("account", "a").refund(1), { code: "not_found" });
  await deploy(cluster, "node-3", second);
  await using client = await cluster.connect();
  const impatient = (key: string) => client.get("account", key).with({ timeoutMs: 500 });
  const led = (id: string): string =>
    keys.find((key) => cluster.primaryOf("account", key) === id) ?? assert.fail(id);
  await impatient(led("node-3")).refund(1);
  await assert.rejects(impatient(led("node-1")).refund(1), {
    code: "unavailable",
    retryable: true,
    message: /'refund' is not in the functions of this node, but in those of node-3; nothing took/,
  });
  await assert.rejects(client.get("audit", "a").with({ timeoutMs: 500 }).note("x"), {
    code: "unavailable",
  });
  const wrong = client.get("account", "a") as unknown as Record<string, () => Promise<unknown>>;
  for (const name of ["refunds", "hidden"])
    await assert.rejects(wrong[name]!(), { code: "not_found" });
  for (const { id } of cluster.nodes.slice(0, 2)) await deploy(cluster, id, second);
  await impatient(led("node-1")).refund(1);
});

test("a node passes a client's call on to newer ones, but none that these keep from clients", async () => {
  const cluster = new VirtualCluster();
  await cluster.start("a", { functions: first });
  await cluster.start("b", { functions: second });
  await cluster.until("each leads its share", () => cluster.isWhole && cluster.isHome, 60_000);
  const { partitions } = cluster.node("b").parts;
  const key = keys.find((one) => partitions.isPrimary(partitions.partitionOf(`account/${one}`)));
  const peer = await dialClient(cluster, "client", "a");
  const answerTo = async (operation: string): Promise<string> => {
    const call = { functionName: "account", key: key ?? "", operation };
    const answer = await callRaw(cluster, peer, call);
    return answer.type === "failure" ? answer.code : answer.node;
  };
  assert.equal(await answerTo("refund"), "b");
  assert.equal(await answerTo("hidden"), "not_found");
  assert.equal(await answerTo("refunds"), "not_found");
});

test("watchers go on through a deploy, and see the state brought up before anybody writes it", async () => {
  await using cluster = await start(first);
  await cluster.client.get("account", "a").pay(5);
  const states = cluster.client.get("account", "a").watch()[Symbol.asyncIterator]();
  const next = async (): Promise<unknown> => (await states.next()).value as unknown;
  assert.deepEqual(await next(), { cents: 5 });
  for (const { id } of cluster.nodes) await deploy(cluster, id, second);
  assert.deepEqual(await next(), { cents: 5, sum: 5, seen: false });
  await cluster.client.get("account", "a").pay(1);
  assert.deepEqual(await next(), { cents: 6, sum: 6, seen: true });
});

test("calls that are sent to newer nodes wait for them, also when their sender's node dies", async () => {
  await using cluster = await start(first);
  await deploy(cluster, "node-1", second);
  const [key = ""] = keys.filter((one) => cluster.primaryOf("account", one) === "node-1");
  const targets = ["a", "b", "c", "d", "e", "f"];
  for (const to of targets) await cluster.client.get("account", key).remind(to);
  cluster.crash("node-1");
  await cluster.advance(30_000);
  await cluster.restart("node-1", { functions: second });
  for (const id of ["node-2", "node-3"]) await replace(cluster, id, second);
  await cluster.advance(reminderMs);
  await using client = await cluster.connect();
  for (const to of targets) assert.deepEqual(await client.get("audit", to).keys(), { [key]: 1 });
  assert.equal(await client.get("account", key).cents(), -targets.length, "and so do timers");
  for (const node of cluster.nodes) assert.deepEqual(node.failedSends(), []);
});

test("a timer waits for its handler while all nodes are back at the older version", async () => {
  await using cluster = await start(second);
  const account = cluster.client.get("account", "a");
  await account.remind("a");
  for (const { id } of cluster.nodes) await replace(cluster, id, first);
  await cluster.advance(2 * reminderMs);
  assert.equal(await account.cents(), 0);
  for (const { id } of cluster.nodes) await replace(cluster, id, second);
  assert.equal(await account.cents(), -1);
});

test("an editor opens the migrated document", async () => {
  const pageOf = (version: number) =>
    defineFunction({
      version,
      state: { old: crdt.register(""), body: crdt.text() },
      documents: { read: true, write: true },
      migrate:
        version === 1 ? undefined : ({ old, body }) => body.insert(0, old.value.slice(body.length)),
      handlers: { put: (ctx, text: string) => ctx.state.old.set(text) },
    });
  await using cluster = await createTestCluster({ functions: { page: pageOf(1) }, partitions: 4 });
  await cluster.client.get("page", "a").put("essay");
  for (const node of ["node-1", "node-2", "node-3"]) {
    await cluster.leave(node);
    await cluster.restart(node, { functions: { page: pageOf(2) } });
    await cluster.settled();
  }
  const { state } = await cluster.client.open("page", "a");
  assert.equal(state.body.toJSON(), "essay");
});
