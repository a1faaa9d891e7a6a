/** Calls are remembered while they may come again, and no longer. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { encodeValue } from "../../../src/codec/value-bytes.ts";
import { crdt } from "../../../src/definition/kinds.ts";
import { defineFunction } from "../../../src/definition/define-function.ts";
import { endInput, endOperation } from "../../../src/runtime/outbox/end-operation.ts";
import { LatticeError } from "../../../src/model/error.ts";
import type { Value } from "../../../src/model/value.ts";
import { SettledSends } from "../../../src/runtime/outbox/settled-sends.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { Scheduler } from "../../../src/runtime/scheduler/scheduler.ts";
import { createTestCluster } from "../../../src/testing/test-cluster.ts";
import { callMessage } from "../../support/call-message.ts";
import { callRaw, dialClient } from "../../node/support/raw-peer.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const minute = 60_000;

/** How many calls each copy of an entity remembers, and estimated bytes for that. */
function remembered(cluster: VirtualCluster, key: string): readonly (readonly number[])[] {
  return [...cluster.nodes.values()].map(({ node: { parts } }) => {
    const partition = parts.partitions.partitionOf(`ledger/${key}`);
    const entity = parts.partitions.replica(partition)?.committedEntity(`ledger/${key}`);
    return [entity?.dedupe.records().length ?? 0, parts.partitions.retryBytes];
  });
}

test("pages that are closed without a word hold nothing", async () => {
  const cluster = new VirtualCluster(1);
  await cluster.form(["a", "b", "c"]);
  const pages = 40;
  for (let n = 0; n < pages; n += 1) {
    const peer = await dialClient(cluster, `page-${n}`, "a");
    const call = { key: "poll", caller: `page-${n}`, number: 1, received: 1, settled: 1 };
    const endsAt = cluster.node("a").parts.caller.endAfter(5_000);
    const answer = await callRaw(cluster, peer, { ...call, endsAt, input: encodeValue(1) });
    assert.equal(answer.type, "reply");
    peer.channel.terminate();
  }
  for (const [count, bytes] of remembered(cluster, "poll")) {
    assert.equal(count, pages);
    assert.ok(bytes! > pages * 100);
  }
  await cluster.until(
    "all are forgotten",
    () => remembered(cluster, "poll").every(([, bytes]) => bytes === 0),
    minute,
  );
  const client = await cluster.client("reader", ["b"]);
  assert.equal(await cluster.settled(client.get("ledger", "poll").total()), pages);
  await cluster.end();
});

for (const [what, pausedMs] of [
  ["while the call may be repeated", 500],
  ["long after its end", 5 * minute],
] as const) {
  test(`an attempt that arrives late does not run again: ${what}`, async () => {
    const cluster = new VirtualCluster(4);
    await cluster.form(["a", "b", "c"]);
    const key = cluster.keyLedBy("c");
    const endsAt = cluster.node("b").parts.caller.endAfter(5_000);
    const name = { caller: "me", number: 1, received: 1, settled: 1, endsAt };
    const call = { key, ...name, timeoutMs: 2 * pausedMs, input: encodeValue(1) };
    const early = await dialClient(cluster, "early", "a");
    const late = await dialClient(cluster, "late", "b");
    cluster.nodes.get("a")!.platform.pause();
    early.channel.send(callMessage({ id: 7, ...call }));
    assert.equal((await callRaw(cluster, late, { ...call, retry: true })).type, "reply");
    // Others make it worth while to forget.
    const next = { ...call, caller: "you", timeoutMs: 5_000 };
    assert.equal((await callRaw(cluster, late, next)).type, "reply");
    late.channel.terminate();
    await cluster.sleep(pausedMs);
    cluster.nodes.get("a")!.platform.resume();
    await cluster.sleep(5_000);
    const client = await cluster.client("reader", ["b"]);
    assert.equal(await cluster.settled(client.get("ledger", key).total()), 2);
    await cluster.end();
  });
}

test("a client whose clock stood still is told the time, and its next call runs", async () => {
  const cluster = new VirtualCluster(5);
  await cluster.form(["a"]);
  const client = await cluster.client("laptop", ["a"]);
  const other = await cluster.client("other", ["a"]);
  const [own, others] = [client, other].map((each) => each.get("ledger", "k"));
  await cluster.settled(own!.add(1));
  await cluster.settled(others!.add(1));
  const laptop = cluster.time.node("laptop");
  laptop.sleep();
  await cluster.sleep(5 * minute);
  laptop.wake();
  assert.equal(await cluster.settled(own!.with({ timeoutMs: 5_000 }).add(1)), 3);
  await cluster.end();
});

test("an end that no call can have is refused, with the time", async () => {
  const cluster = new VirtualCluster(6);
  await cluster.form(["a"]);
  const peer = await dialClient(cluster, "odd", "a");
  const call = { key: "k", caller: "me", number: 1, input: encodeValue(1) };
  const now = cluster.node("a").parts.caller.endAfter(0);
  const answer = await callRaw(cluster, peer, { ...call, endsAt: now + 1_000 * minute });
  assert.ok(answer.type === "failure" && answer.code === "late" && !answer.indeterminate);
  assert.equal((await callRaw(cluster, peer, { ...call, endsAt: now + minute })).type, "reply");
  await cluster.end();
});

const hits = defineFunction({
  state: { count: crdt.counter() },
  handlers: {
    hit(ctx) {
      ctx.state.count.add(1);
    },
  },
  queries: { count: (ctx) => ctx.state.count.value },
});

test("whatever happens to nodes, calls of clients that come and go take effect once", async () => {
  for (const seed of [1, 2]) {
    await using cluster = await createTestCluster({ functions: { hits }, nodes: 5, seed });
    const { random } = cluster.time;
    let doneCount = 0;
    let unknownCount = 0;
    const comeAndGo = async (): Promise<void> => {
      for (let n = 0; n < 12; n += 1) {
        await using client = await cluster.connect({ direct: random() < 0.5 });
        try {
          await client.get("hits", "page").with({ timeoutMs: 3_000 }).hit();
          doneCount += 1;
        } catch (error) {
          assert.ok(error instanceof LatticeError);
          if (error.indeterminate) unknownCount += 1;
        }
      }
    };
    const disturb = async (): Promise<void> => {
      for (let n = 0; n < 3; n += 1) {
        const primary = cluster.primaryOf("hits", "page");
        const others = cluster.nodes.filter(({ id }) => id !== primary);
        const victim = others[Math.floor(random() * others.length)]!.id;
        cluster.pause(primary);
        await cluster.advance(random() * 400);
        cluster.crash(victim);
        await cluster.advance(random() * 400);
        cluster.resume(primary);
        await cluster.restart(victim);
        await cluster.settled();
      }
    };
    await Promise.all([comeAndGo(), comeAndGo(), comeAndGo(), disturb()]);
    await cluster.settled();
    const count = await cluster.client.get("hits", "page").count();
    const what = `seed ${seed}: ${count} of ${doneCount}`;
    assert.ok(count >= doneCount && count <= doneCount + unknownCount, what);
    assert.ok(doneCount > 20, what);
  }
});

test("targets are told of many senders at once, of others after a while, and of each once", async () => {
  const time = new VirtualTime({ seed: 1 });
  const told: [string, Value][] = [];
  const change = (entity: string, operation: string, ended: Value): Promise<void> => {
    assert.equal(operation, endOperation);
    told.push([entity, ended]);
    return told.length % 2 === 0 ? Promise.resolve() : Promise.reject(new Error("not now"));
  };
  const timers = new Scheduler(time.timers, () => time.now);
  const sends = new SettledSends({ calls: { change }, timers, logger: silentLogger, atOnce: 3 });
  const ended = (caller: string, below: number) => ({ caller, below, until: 9 });
  sends.note("shop/a", ended("@1:cart/a", 2));
  sends.note("shop/a", ended("@1:cart/a", 3));
  sends.note("shop/a", ended("@1:cart/b", 2));
  sends.note("shop/b", ended("@1:cart/a", 2));
  assert.deepEqual([told.length, sends.waitingCount], [0, 3]);
  sends.note("shop/a", ended("@1:cart/c", 2));
  const crowd = [ended("@1:cart/a", 3), ended("@1:cart/b", 2), ended("@1:cart/c", 2)];
  assert.deepEqual(told, [["shop/a", endInput(crowd)]]);
  await time.run();
  assert.deepEqual(told.slice(1), [["shop/b", endInput([ended("@1:cart/a", 2)])]]);
  for (let n = 0; n < 100; n += 1) sends.note(`shop/${n}`, ended("@1:cart/a", 2));
  await time.run();
  assert.deepEqual([told.length, sends.waitingCount], [102, 0]);
  sends.note("shop/a", ended("@1:cart/a", 4));
  timers.close();
  await time.run();
  assert.equal(told.length, 102);
});

test("a thousand busy senders cost their target one notice each, in calls of bounded size", async () => {
  const time = new VirtualTime({ seed: 1 });
  const told: Value[][] = [];
  const change = (_entity: string, _operation: string, ended: Value): Promise<number> =>
    Promise.resolve(told.push(ended as Value[]));
  const timers = new Scheduler(time.timers, () => time.now);
  const sends = new SettledSends({ calls: { change }, timers, logger: silentLogger });
  const round = (below: number) =>
    Array.from({ length: 1_000 }, (_, at) => ({ caller: `@1:cart/${at}`, below, until: 9 }));
  for (const ended of [1, 2, 3].flatMap(round)) sends.note("shop/a", ended);
  await time.run();
  assert.deepEqual(told.flat(), endInput(round(3)));
  assert.deepEqual(
    told.map(({ length }) => length),
    [256, 256, 256, 232],
  );
});

test("a target hears of a sender only once it has stopped sending, whatever the others do", async () => {
  const time = new VirtualTime({ seed: 1 });
  const told: Value[] = [];
  const change = (_entity: string, _operation: string, ended: Value): Promise<number> =>
    Promise.resolve(told.push(ended));
  const timers = new Scheduler(time.timers, () => time.now);
  const sends = new SettledSends({ calls: { change }, timers, logger: silentLogger });
  const brief = { caller: "@1:cart/a", below: 1, until: 9 };
  const busy = (below: number) => ({ caller: "@1:cart/b", below, until: below });
  sends.note("shop/a", brief);
  for (let below = 1; below <= 20; below++) {
    sends.note("shop/a", busy(below));
    await time.sleep(7_000);
  }
  assert.deepEqual(told, [endInput([brief])]);
  await time.run();
  assert.deepEqual([told.slice(1), sends.waitingCount], [[endInput([busy(20)])], 0]);
});
