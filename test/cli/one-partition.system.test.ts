/** Three nodes with a single partition, of which two lead nothing. */
import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, test, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { crdt, defineFunction, event, internal, on, transaction } from "latticework";
import { connect } from "latticework/client";
import { httpClient } from "latticework/http";
import { startNode, type Node } from "latticework/node";
import { launchInspectable } from "../../scripts/cluster/launch-inspectable.ts";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { LatticeNode } from "../../src/node/lattice-node.ts";
import { runCli } from "./cli-process.ts";

const account = defineFunction({
  deadlineMs: 300_000,
  state: { balance: crdt.counter(), note: crdt.text() },
  documents: { read: true, write: true },
  index: { balance: (state) => state.balance.value },
  events: { rung: event<null>() },
  tasks: { approve: (task) => task.step("check", () => true) },
  handlers: {
    add: (ctx, amount: number) => ctx.state.balance.add(amount),
    addOne: internal((ctx) => ctx.state.balance.add(1)),
    addThreeLater(ctx): void {
      ctx.send(account, ctx.key).add(1);
      ctx.schedule("add", { inMs: 1 }, 1);
      ctx.start("approve", null, { onEnd: "addOne" });
    },
    pay: transaction(async (ctx, to: string): Promise<void> => {
      ctx.state.balance.add(-1);
      await ctx.get(account, to).add(1);
    }),
    take: (ctx, email: string) => ctx.claim("email", email),
    ring: (ctx) => ctx.emit("rung", null),
    expire: (ctx) => ctx.expireIn(1),
  },
  queries: {
    balance: ({ state }) => state.balance.value,
    note: ({ state }) => state.note.toString(),
  },
});
const inbox = defineFunction({
  deadlineMs: 300_000,
  state: { heard: crdt.counter() },
  follows: [on(account.events.rung, "hear")],
  handlers: {
    subscribe: (ctx) => ctx.follow(account, "ann"),
    hear: (ctx) => ctx.state.heard.add(1),
  },
  queries: { heard: ({ state }) => state.heard.value },
});
const desk = defineFunction({
  deadlineMs: 300_000,
  queries: { balanceOf: (ctx, key: string) => ctx.get(account, key).balance() },
});
const functions = { account, inbox, desk };
type BankNode = Node<typeof functions>;

const options = { functions, logger: "silent", listen: { port: 0 } } as const;
const folder = await mkdtemp(path.join(tmpdir(), "one-partition-"));
after(() => rm(folder, { recursive: true }));

async function startThree(t: TestContext): Promise<BankNode[]> {
  const nodes: BankNode[] = [];
  t.after(async () => {
    for (const node of nodes) await node.leave();
  });
  while (nodes.length < 3) {
    const join = nodes.map(({ address }) => address);
    nodes.push(await startNode({ ...options, partitions: 1, join, minNodes: 1 + join.length }));
  }
  await primaryOf(nodes);
  return nodes;
}

/** Waits until the partition has a primary and all its copies. */
async function primaryOf<N extends Pick<BankNode, "status">>(nodes: readonly N[]): Promise<N> {
  let primary: N | undefined;
  await until("the partition has its copies", patienceMs, () => {
    primary = nodes.find((node) => node.status().primaries.length === 1);
    return primary?.status().underReplicated.length === 0;
  });
  return primary!;
}

async function run({ address }: BankNode, command: string): Promise<string> {
  const words = [...command.split(" "), "--node", address];
  const { how, stdout, stderr } = await runCli(words, { cwd: folder });
  assert.equal(how, 0, stdout + stderr);
  return stdout;
}

function reaches(wanted: number, read: () => Promise<number>): Promise<unknown> {
  return until(`it is ${wanted}`, patienceMs, async () => (await read()) === wanted);
}

test("the features work before and after the only primary stops", async (t) => {
  // Unlike those of `startNode`, these nodes can stop without handing over.
  const nodes: LatticeNode[] = [];
  const addresses: string[] = [];
  t.after(() => Promise.all(nodes.map((node) => node.stop())));
  while (nodes.length < 3) {
    const joining = { ...options, join: [...addresses], minNodes: 1 + nodes.length };
    const node = await launchInspectable(joining, { ways: new Map(), partitionCount: 1 });
    nodes.push(node);
    addresses.push(node.identity.address);
  }
  await using client = await connect<typeof functions>({ nodes: addresses });
  const http = httpClient<typeof functions>({
    nodes: addresses.map((address) => address.replace("ws", "http")),
  });
  const [ann, bob] = [client.get("account", "ann"), client.get("account", "bob")];
  await ann.take("a@example.com");
  await client.get("inbox", "a").subscribe();
  const document = await client.open("account", "ann");
  const watches = [bob.watch("balance"), client.get("desk", "any").watch("balanceOf", "bob")].map(
    (watch) => watch[Symbol.asyncIterator](),
  );

  const useAll = async (round: number): Promise<void> => {
    await ann.addThreeLater();
    await http.get("account", "ann").pay("bob");
    await reaches(2 * round, () => ann.balance());
    for (const watch of watches)
      await reaches(round, async () => Number((await watch.next()).value));
    await ann.ring();
    await reaches(round, () => client.get("inbox", "a").heard());
    await assert.rejects(bob.take("a@example.com"), { code: "already_exists" });
    document.state.note.insert(0, "x");
    await document.saved();
    assert.equal(await ann.note(), "x".repeat(round));
    const brief = client.get("account", "brief");
    await brief.add(100);
    await brief.expire();
    await reaches(0, () => brief.balance());
    assert.equal((await client.total("account", { sum: "balance" })).sum, 3 * round);
  };
  await useAll(1);
  await (await primaryOf(nodes)).stop();
  await useAll(2);
});

test("commands work through a node that leads nothing, and drain the one that leads all", async (t) => {
  const nodes = await startThree(t);
  for (const key of ["ann", "bob"]) await nodes[0]!.get("account", key).add(1);
  const primary = await primaryOf(nodes);
  const standby = nodes.find((node) => node !== primary)!;
  assert.ok(nodes.every((node) => node.status().ready));
  assert.doesNotMatch(await run(standby, "ring"), /NaN/);
  assert.match(await run(standby, "each account add 10"), /has run on 2 keys/);
  await run(standby, `drain ${primary.id}`);
  assert.deepEqual(await standby.queryMany("account", ["ann", "bob"], "balance"), [11, 11]);
});

test("a backup of one partition restores into 1,024, and back", async (t) => {
  const first = (await startThree(t))[0]!;
  const keys = ["a", "b", "c", "d", "e"];
  await first.get("account", "ann").take("a@example.com");
  for (const key of keys) {
    await first.get("account", key).add(10);
    await first.get("inbox", key).subscribe();
  }
  const move = async (from: BankNode, to: BankNode, round: number): Promise<void> => {
    await run(from, `state backup backup-${round}`);
    await run(to, `state restore backup-${round}`);
    await run(to, "resume");
    for (const key of keys) await to.get("account", key).pay("ann");
    assert.equal(await to.get("account", "ann").balance(), round * keys.length);
    assert.equal((await to.total("account", { sum: "balance" })).sum, 10 * keys.length);
    assert.equal(await to.holderOf("account", "email", "a@example.com"), "ann");
    // A follower that came to a second relay here would hear each event twice.
    for (const key of keys) await to.get("inbox", key).subscribe();
    await to.get("account", "ann").ring();
    const heard = () => to.queryMany("inbox", keys, "heard");
    await until(
      "all have heard",
      patienceMs,
      async () => (await heard()).every((count) => count >= round) && to.status().outboxDepth === 0,
    );
    assert.deepEqual(new Set(await heard()), new Set([round]));
  };
  await using spread = await startNode({ ...options, partitions: 1_024 });
  await move(first, spread, 1);
  await move(spread, (await startThree(t))[0]!, 2);
});

test("a data folder and a bucket each bring back one partition with its keys", async () => {
  const bucket = pathToFileURL(path.join(folder, "bucket")).href;
  for (const store of [{ dataDir: path.join(folder, "data"), coldKeys: true }, { bucket }]) {
    for (const [count, partitions] of [1, undefined].entries()) {
      await using node = await startNode({ ...options, ...store, partitions });
      await node.get("account", "ann").add(1);
      assert.equal(await node.get("account", "ann").balance(), count + 1);
      assert.equal(node.status().partitionCount, 1);
    }
  }
});
