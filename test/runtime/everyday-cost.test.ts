/**
 * What everyday operations cost three nodes with disks, at a rate at which little is batched. The
 * counts repeat exactly, so a limit that fails means that the code does more than it did.
 */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { deferredMsMax } from "../../src/runtime/partitions/receipts.ts";
import { item } from "./everyday-item.ts";
import { openStage } from "./turns/stage.ts";

const count = 40;
const apartMs = 50;

async function open(t: TestContext) {
  const stage = await openStage(t, { item }, { hasDisks: true, partitionCount: 64 });
  const { cluster, time, client } = stage;
  const ids = new Set(cluster.running().map(({ identity }) => identity.id));
  let messages = 0;
  cluster.network.listen((from) => (messages += Number(ids.has(from))));

  /** The positions of all streams, the frames that nodes have sent, and their disk syncs. */
  function totals() {
    const sums = { commits: 0, messages, syncs: 0 };
    for (const { parts } of cluster.running()) {
      sums.syncs += parts.foundation.disk!.figures.groupCount;
      for (const [, replica] of parts.partitions.held())
        if (replica.role === "primary") sums.commits += replica.progress!.position;
    }
    return sums;
  }

  async function costOf(work: () => Promise<unknown>) {
    const before = totals();
    await work();
    const after = totals();
    return {
      commits: after.commits - before.commits,
      messages: after.messages - before.messages,
      syncs: after.syncs - before.syncs,
    };
  }

  async function repeat(call: (at: number) => Promise<unknown>): Promise<void> {
    const calls = [];
    for (let at = 0; at < count; at++) {
      calls.push(call(at));
      await time.sleep(apartMs);
    }
    await time.sleep(2_000);
    await time.settled(Promise.all(calls));
  }

  // By then the partitions have gone to their preferred primaries.
  await time.sleep(35_000);
  return { ...stage, costOf, repeat, handleAt: (at: number) => client.get("item", `a${at}`) };
}

type Handle = ReturnType<Awaited<ReturnType<typeof open>>["handleAt"]>;

function assertAtMost(cost: Record<string, number>, limits: Record<string, number>): void {
  for (const [what, limit] of Object.entries(limits))
    assert.ok(cost[what]! <= limit, `${cost[what]} ${what}, and the limit is ${limit}`);
}

/**
 * The most commits, messages and syncs of each operation. Commits include those of housekeeping, and
 * empty positions, such as the one with which a timer confirms its primary before it fires.
 */
const operations: [
  string,
  (handle: Handle, to: string) => Promise<void>,
  number,
  number,
  number,
][] = [
  ["a write", (handle) => handle.add(), 1, 5.3, 3.1],
  ["a call with one send", (handle, to) => handle.tell(to), 3, 13.6, 6.3],
  ["a timer", (handle) => handle.later(), 3, 12.5, 6.1],
  ["a task with a step and a call", (handle) => handle.begin(), 5, 21.5, 15.1],
  ["a transfer", (handle, to) => handle.pay(to), 4, 18.4, 9.3],
];

for (const [name, call, commits, messages, syncs] of operations) {
  test(`${name} takes at most ${commits} commits, ${messages} messages and ${syncs} syncs`, async (t) => {
    const { costOf, repeat, handleAt } = await open(t);
    const idle = await costOf(() => repeat(() => Promise.resolve()));
    const all = await costOf(() => repeat((at) => call(handleAt(at), `b${at}`)));
    assert.ok(all.commits >= count && all.messages > idle.messages && all.syncs > 0);
    const each = {
      commits: all.commits / count,
      messages: (all.messages - idle.messages) / count,
      syncs: all.syncs / count,
    };
    assertAtMost(each, { commits, messages, syncs });
  });
}

test("in the minute after its last call a cluster syncs rarely, and then not at all", async (t) => {
  const { costOf, repeat, handleAt, time } = await open(t);
  await repeat((at) => handleAt(at).tell(`b${at}`));
  assertAtMost(await costOf(() => time.sleep(60_000)), { messages: 500, syncs: 24 });
  await time.sleep(120_000);
  assertAtMost(await costOf(() => time.sleep(60_000)), { commits: 0, messages: 430, syncs: 0 });
});

test("a read does not wait for the disks of another key's durable write", async (t) => {
  const { cluster, client, time, done, leaderOf } = await open(t);
  const [written, read] = [client.get("item", "{same}written"), client.get("item", "{same}read")];
  await done(read.add());
  await time.sleep(100);
  for (const disk of cluster.disks.values()) disk.callMsMax = 1_000;
  const writing = written.with({ acks: "durable" }).add();
  await time.sleep(3);
  const { partitions } = leaderOf("item/{same}read").parts;
  const { position, committed } = partitions.replica(
    partitions.partitionOf("item/{same}read"),
  )!.progress!;
  assert.equal(committed, position, "the followers have deferred their receipts");
  const askedAt = time.now;
  assert.equal(await done(read.value()), 1);
  assert.ok(time.now - askedAt < deferredMsMax / 4, `${time.now - askedAt} ms`);
  await done(writing);
});
