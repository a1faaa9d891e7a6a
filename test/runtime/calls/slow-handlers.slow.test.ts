/** Handlers that take seconds: they get their deadline however they are reached, and moves wait for them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, on, pipe } from "latticework";
import { createTestCluster } from "latticework/testing";
import { z } from "zod";

/** How often the body of each job has begun, and has reached its end. */
let begun: string[] = [];
let finished: string[] = [];

const jobs = z.object({ id: z.string(), ms: z.number() });
type Job = z.infer<typeof jobs>;

async function work(ctx: { sleep(ms: number): Promise<void> }, { id, ms }: Job): Promise<void> {
  begun.push(id);
  await ctx.sleep(ms);
  finished.push(id);
}

const stateless = defineFunction({ deadlineMs: 200_000, handlers: { work } });
const worker = defineFunction({
  deadlineMs: 200_000,
  state: { done: crdt.counter() },
  handlers: {
    async work(ctx, job: Job) {
      await work(ctx, job);
      ctx.state.done.add(1);
    },
    later(ctx, job: Job) {
      ctx.schedule("work", { inMs: 10 }, job);
    },
    touch: (ctx) => ctx.state.done.value,
  },
});
const chat = defineFunction({
  state: { asked: crdt.counter() },
  events: { asked: jobs },
  handlers: {
    send(ctx, { to, ...job }: Job & { readonly to: string }) {
      if (to === "") ctx.send(stateless, ctx.key).work(job);
      else ctx.send(worker, to).work(job);
    },
    pass: (_ctx, job: Job) => job,
    emit(ctx, job: Job) {
      ctx.emit("asked", job);
    },
  },
});
const follower = defineFunction({
  deadlineMs: 200_000,
  state: { done: crdt.counter() },
  follows: [on(chat.events.asked, () => "all", "work")],
  handlers: { work },
});
const functions = { stateless, worker, chat, follower };

function start(nodes: number, partitions = 32) {
  [begun, finished] = [[], []];
  return createTestCluster({ functions, nodes, partitions, seed: 1 });
}

function assertEachRanOnce(ids: readonly string[]): void {
  assert.deepEqual(begun.toSorted(), ids.toSorted());
  assert.deepEqual(finished.toSorted(), ids.toSorted());
}

const ids = Array.from({ length: 30 }, (_, n) => `job-${n}`);

test("a handler has all of its deadline when it is sent, follows an event or is a timer", async () => {
  await using cluster = await start(3);
  const { client } = cluster;
  const ms = 190_000;
  await client.get("chat", "a").send({ to: "b", id: "sent", ms });
  await client.get("chat", "b").send({ to: "", id: "stateless", ms });
  await client.get("chat", "c").emit({ id: "event", ms });
  await client.get("worker", "d").later({ id: "timer", ms });
  await cluster.advance(ms + 5_000);
  assertEachRanOnce(["sent", "stateless", "event", "timer"]);
});

test("a later stage of a chain has its own deadline, not that of the first", async () => {
  await using cluster = await start(3);
  for (const [id, caller] of Object.entries({ a: cluster.client, b: cluster.node("node-1") })) {
    const chain = pipe(caller.get("chat", id).pass, caller.get("worker", id).work);
    await chain({ id, ms: 100_000 });
  }
  assertEachRanOnce(["a", "b"]);
});

test("time in a key's queue is not taken from a sent call or a timer", async () => {
  await using cluster = await start(3);
  const ms = 150_000;
  for (const id of ["a", "b", "c"]) await cluster.client.get("chat", id).send({ to: "w", id, ms });
  await Promise.all(["d", "e"].map((id) => cluster.client.get("worker", "v").later({ id, ms })));
  await cluster.advance(3 * ms + 60_000);
  assertEachRanOnce(["a", "b", "c", "d", "e"]);
});

type Cluster = Awaited<ReturnType<typeof start>>;

const moves: Readonly<Record<string, (cluster: Cluster) => Promise<unknown>>> = {
  joins: (cluster) => cluster.add(),
  leaves: (cluster) => cluster.leave("node-2"),
};
const roads: Readonly<Record<string, (cluster: Cluster, job: Job) => Promise<unknown>>> = {
  "called by a client": ({ client }, job) => client.get("worker", job.id).work(job),
  "called by a node": (cluster, job) => cluster.node("node-2").get("worker", job.id).work(job),
  "without state": ({ client }, job) => client.get("stateless", job.id).work(job),
  sent: ({ client }, job) => client.get("chat", job.id).send({ ...job, to: job.id }),
  "sent, without state": ({ client }, job) => client.get("chat", job.id).send({ ...job, to: "" }),
  "of timers": ({ client }, job) => client.get("worker", job.id).later(job),
};

for (const [move, perform] of Object.entries(moves)) {
  for (const [road, call] of Object.entries(roads)) {
    test(`handlers ${road} run once while a node ${move}`, async () => {
      await using cluster = await start(3);
      // Longer than it takes until a node that has joined is given the lead.
      const ms = move === "joins" ? 60_000 : 20_000;
      const calls = Promise.all(ids.map((id) => call(cluster, { id, ms })));
      await cluster.advance(300);
      await Promise.all([calls, perform(cluster)]);
      await cluster.advance(ms);
      assertEachRanOnce(ids);
    });
  }

  test(`a node ${move} although slow handlers never stop overlapping, and quick ones go on`, async () => {
    await using cluster = await start(3, 8);
    const { client, time } = cluster;
    const made: string[] = [];
    const calls: Promise<unknown>[] = [];
    let moved: Promise<unknown> | undefined;
    let slowestMs = 0;
    for (let n = 0; n < 900; n++) {
      const id = `job-${n}`;
      made.push(id);
      calls.push(client.get("worker", id).with({ timeoutMs: 30_000 }).work({ id, ms: 8_000 }));
      if (n === 100) moved = perform(cluster);
      const from = time.now;
      await client.get("worker", `other-${id}`).touch();
      slowestMs = Math.max(slowestMs, time.now - from);
      await cluster.advance(100);
    }
    const running = cluster.nodes.filter(({ isRunning }) => isRunning);
    assert.equal(running.length, move === "joins" ? 4 : 2);
    for (const node of running) assert.notEqual(node.status().primaries.length, 0, node.id);
    await Promise.all([...calls, moved]);
    assertEachRanOnce(made);
    assert.ok(slowestMs < 1_000, `${slowestMs} virtual ms`);
    for (const node of running) {
      assert.equal(node.stats({ function: "worker" }).functions[0]?.failures, 0, node.id);
    }
  });
}

test("a leave waits 30 s for a handler, and the next primary then runs it again", async () => {
  await using cluster = await start(3);
  const call = cluster.client.get("worker", "a").work({ id: "long", ms: 100_000 });
  await cluster.advance(100);
  const from = cluster.time.now;
  await cluster.leave(cluster.primaryOf("worker", "a"));
  assert.ok(cluster.time.now - from <= 31_000);
  await call;
  assert.deepEqual(begun, ["long", "long"]);
  assert.equal(await cluster.client.get("worker", "a").touch(), 1);
});
