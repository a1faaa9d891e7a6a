/** A node with too much to do. Handlers take time by moving the virtual clock. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crdt, defineFunction, type LatticeError } from "../../../src/entry/main.ts";
import { refuseIfStale } from "../../../src/gateway/stale-request.ts";
import { problemAnswer } from "../../../src/gateway/problem.ts";
import { limits } from "../../../src/model/limits.ts";
import type { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { socketWaitMs } from "../../../src/runtime/clients/socket-wait.ts";
import { SimulatedCluster } from "../../../src/testing/simulated-cluster.ts";
import type { CallMessage } from "../../../src/wire/messages.ts";
import { plainMetadata } from "../../../src/model/call-metadata.ts";
import { memoryShares } from "../../../src/model/memory-shares.ts";
import { slowTest } from "../../support/is-thorough.ts";
import { TurnStage } from "../../support/turn-stage.ts";

let time: VirtualTime;
let workedMs = 0;
function work(ms = 1): number {
  time.jump(ms);
  return (workedMs += ms);
}

const state = { count: crdt.counter() };
const other = defineFunction({
  state,
  handlers: { work: () => work(), touch: (ctx) => ctx.state.count.add(1) },
});
const stateless = defineFunction({ handlers: { work: () => work() } });
const indexed = defineFunction({
  state,
  index: { rank: () => work() },
  handlers: { touch: (ctx) => ctx.state.count.add(1) },
});
const busy = defineFunction({
  state,
  handlers: {
    work: (_ctx, ms: number) => work(ms),
    async afterAwait() {
      await Promise.resolve();
      work();
    },
    async afterSleep(ctx) {
      await ctx.sleep(20);
      work();
    },
    async afterFetch() {
      await new Promise<void>((resolve) => time.timers.after(20, resolve));
      work();
    },
    hold: (ctx, ms: number) => ctx.sleep(ms),
    ask: (ctx) => ctx.get(other, ctx.key).work(),
    rounds(ctx, left: number): void {
      work();
      if (left > 1) ctx.send(busy, ctx.key).rounds(left - 1);
    },
    sendMany(ctx, count: number): void {
      times(count, () => ctx.send(other, "all").work());
    },
    later(ctx): void {
      ctx.schedule("work", { inMs: 50 }, 1);
    },
    startTask(ctx): void {
      ctx.start("steps");
    },
  },
  queries: { read: () => work() },
  tasks: {
    async steps(task) {
      await Promise.all(times(100, (at) => task.step(`step ${at}`, () => work())));
    },
  },
});
const shown = () => defineFunction({ state, handlers: {}, queries: { read: () => work() } });
const pages = { home: shown(), list: shown(), chart: shown(), feed: shown() };
const functions = { busy, other, stateless, indexed, ...pages };

function times<T>(count: number, make: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => make(at));
}

const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => "ok",
    (error: unknown) => (error as LatticeError).code,
  );
const errorOf = (call: Promise<unknown>): Promise<LatticeError> =>
  time.settled(call).then(
    () => assert.fail("it succeeded"),
    (error: unknown) => error as LatticeError,
  );

async function start() {
  const cluster = await SimulatedCluster.create({ functions, seed: 1, partitionCount: 8 });
  time = cluster.time;
  workedMs = 0;
  const life = cluster.start("a", { join: [] });
  await time.sleep(1_000);
  const connect = () => time.settled(cluster.connect<typeof functions>(["a"]));
  const [client, second] = [await connect(), await connect()];
  const node = life.node as unknown as Pick<typeof client, "get">;
  const key = (at: number, timeoutMs = 1_000) => client.get("busy", `k${at}`).with({ timeoutMs });
  return { cluster, node, client, second, key };
}
type Stage = Awaited<ReturnType<typeof start>>;

/** Each makes 300 ms of work. */
const sources: Record<string, (stage: Stage) => Promise<unknown>[]> = {
  "a client's calls": ({ key }) => times(300, (at) => key(at).work(1)),
  queries: ({ key }) => times(300, (at) => key(at).read()),
  "a query on many keys": ({ client }) => [client.queryMany("busy", times(300, String), "read")],
  "stateless calls": ({ client }) => times(300, () => client.get("stateless", "a").work()),
  "handlers that work after an await": ({ key }) => times(300, (at) => key(at).afterAwait()),
  "handlers that work after a sleep": ({ key }) => times(300, (at) => key(at).afterSleep()),
  "handlers that work after a foreign promise": ({ key }) => {
    const calls = (count: number) => Promise.all(times(count, (at) => key(at).afterFetch()));
    return [calls(30).then(() => calls(270))];
  },
  asks: ({ key }) => times(300, (at) => key(at).ask()),
  "the calls queued for a key": ({ key }) => [key(0).hold(9), ...times(300, () => key(0).work(1))],
  "a chain of sends": ({ key }) => [key(0).rounds(300)],
  "a batch of sends": ({ key }) => [key(0).sendMany(300)],
  timers: ({ key }) => times(300, (at) => key(at).later()),
  "steps of tasks": ({ key }) => times(3, (at) => key(at).startTask()),
  indexing: ({ client }) => times(300, (at) => client.get("indexed", `k${at}`).touch()),
  "a loop of the node's own calls": ({ node }) => [
    (async () => {
      for (let at = 0; at < 300; at++) await node.get("busy", "a").work(1);
    })(),
  ],
};
for (const [name, begin] of Object.entries(sources)) {
  test(`a quiet function is answered during ${name}`, async () => {
    const stage = await start();
    let lastAt = time.now;
    const all = Promise.all(begin(stage));
    do {
      await time.sleep(1);
      await time.settled(stage.second.get("other", "quiet").touch());
      assert.ok(time.now - lastAt < 60, `it waited for ${time.now - lastAt} ms`);
      lastAt = time.now;
    } while (workedMs < 300 && time.now < 3_000);
    await time.settled(all);
    assert.equal(workedMs, 300);
  });
}

test("callers of one function take turns, but nobody overtakes on a key", async () => {
  const { key, second } = await start();
  const batch = Promise.all(times(500, (at) => key(at % 100).work(1)));
  await time.sleep(10);
  const place = await time.settled(second.get("busy", "k99").work(1));
  const ofKey = [...(await time.settled(batch)).filter((_, at) => at % 100 === 99), place];
  assert.ok(place < 60, `it ran as call ${place}`);
  assert.deepEqual(
    ofKey,
    ofKey.toSorted((a, b) => a - b),
  );
});

test("functions share the time, not the number of calls", async () => {
  const { key, second } = await start();
  const slow = Promise.all(times(40, (at) => key(at).work(20)));
  const quick = times(100, (at) => second.get("other", `k${at}`).work());
  assert.ok(Math.max(...(await time.settled(Promise.all(quick)))) < 300);
  await time.settled(slow);
});

test("all watched queries together get a quarter of the time of a function", async () => {
  const { client, second } = await start();
  const watches = (["home", "list", "chart", "feed"] as const).flatMap((name) =>
    times(200, (at) => client.get(name, `k${at}`).watch("read")[Symbol.asyncIterator]().next()),
  );
  const calls = times(100, (at) => second.get("other", `k${at}`).work());
  const ends = await time.settled(Promise.all(calls));
  assert.ok(Math.max(...ends) - Math.min(...ends) < 140);
  await time.settled(Promise.all(watches));
  assert.equal(workedMs, 900);
});

test("waiting calls get as much time as the rest of the event loop takes", async () => {
  const { cluster, node } = await start();
  const { timers } = cluster.life("a").node!.parts.foundation.platform;
  let isOver = false;
  const hog = (): void => {
    work(20);
    if (!isOver) timers.afterPoll(hog);
  };
  timers.afterPoll(hog);
  const ends = await time.settled(
    Promise.all(times(200, (at) => node.get("other", `k${at}`).work())),
  );
  isOver = true;
  // The slices need ten rounds to reach their full length.
  assert.ok(Math.max(...ends) < 700, `the last call ended after ${Math.max(...ends)} ms`);
});

test("a burst that needs 85 % of its timeout is served whole, also beside a call that is refused", async () => {
  const { key } = await start();
  const burst = times(2_550, (at) => codeOf(key(at, at === 500 ? 200 : 3_000).work(1)));
  const codes = await time.settled(Promise.all(burst));
  assert.deepEqual(codes.splice(500, 1), ["overloaded"]);
  assert.deepEqual(new Set(codes), new Set(["ok"]));
});

slowTest(
  "a node's own burst is served whole, beyond the limits of calls in flight and of a key's queue",
  async () => {
    const { node } = await start();
    const handle = node.get("busy", "a");
    void handle.work(10);
    await time.settled(Promise.all(times(limits.callsPerNodeMax + 999, () => handle.afterAwait())));
  },
);

const overloads: Record<string, [callMs: number, (stage: Stage, at: number) => Promise<unknown>]> =
  {
    "short calls": [1, ({ key }, at) => key(at % 50).work(1)],
    "calls that ask": [1, ({ key }, at) => key(at % 500).ask()],
    "long calls of one key": [150, ({ key }) => key(0).hold(150)],
  };
for (const [name, [callMs, call]] of Object.entries(overloads)) {
  test(`at five times the capacity for ${name}, that capacity succeeds and the rest is refused`, async () => {
    const stage = await start();
    const begunAt = time.now;
    const calls: Promise<unknown>[] = [];
    const codes: string[] = [];
    const note = (code: string) => time.now > begunAt + 1_500 && codes.push(code);
    while (time.now < begunAt + 3_000) {
      await time.sleep(5);
      while (calls.length < (5 * (time.now - begunAt)) / callMs)
        calls.push(codeOf(call(stage, calls.length)).then(note));
    }
    assert.deepEqual(new Set(codes), new Set(["ok", "overloaded"]));
    assert.ok(codes.filter((code) => code === "ok").length >= (0.9 * 1_500) / callMs);
  });
}

test("once a caller's calls have waited too long, a hopeless one is refused at once and not retried", async () => {
  const { key } = await start();
  void Promise.all(times(900, (at) => codeOf(key(at, at < 200 ? 100 : 5_000).work(1))));
  await time.sleep(150);
  const sentAt = time.now;
  const error = await errorOf(key(0, 500).work(1));
  assert.ok(time.now - sentAt < 30);
  assert.deepEqual([error.code, error.indeterminate], ["overloaded", false]);
  assert.equal(problemAnswer(error).headers["retry-after"], "1");
});

test("one impatient call gets no patient one refused at the pace of slow calls", async () => {
  const { key } = await start();
  void key(0, 30_000).hold(9_000);
  const impatient = codeOf(key(0, 1_000).work(0));
  const slow = times(60, (at) => codeOf(key(1 + at, 10_000).work(50)));
  await time.sleep(2_000);
  const quick = times(500, (at) => codeOf(key(100 + at, 10_000).work(0)));
  assert.equal(await time.settled(impatient), "overloaded");
  assert.deepEqual(new Set(await time.settled(Promise.all([...slow, ...quick]))), new Set(["ok"]));
});

test("what an impatient call needed is not taken from the time of a patient one", async () => {
  const { key } = await start();
  const calls = [
    key(0, 30_000).hold(2_100),
    key(0, 4_000).hold(1_800),
    key(0, 30_000).hold(4_000),
    key(0, 10_000).hold(0),
  ];
  assert.equal((await time.settled(Promise.all(calls.map(codeOf)))).at(-1), "ok");
});

test("a refused repetition of an idempotency key does not deny its first run", async () => {
  const { key } = await start();
  const keyed = (idempotencyKey: string) => key(0).with({ idempotencyKey }).work(1);
  await time.settled(keyed("old"));
  void key(0, 9_000).hold(5_000);
  assert.equal((await errorOf(keyed("old"))).indeterminate, true);
  assert.equal((await errorOf(keyed("new"))).indeterminate, false);
});

test("a call that spent its time in the socket of a paused node never begins, and others do", async () => {
  const { cluster, key } = await start();
  cluster.pause("a");
  const calls = [key(0).work(100), key(0).read(), key(0, 5_000).work(2)].map(codeOf);
  await time.sleep(1_500);
  calls.push(codeOf(key(0).work(4)));
  await time.sleep(500);
  cluster.resume("a");
  const codes = await time.settled(Promise.all(calls));
  assert.deepEqual(codes, ["deadline_exceeded", "deadline_exceeded", "ok", "ok"]);
  assert.equal(workedMs, 6);
});

test("calls in the frame of a long handler do not begin after their deadline", async () => {
  const { key } = await start();
  const calls = [key(0, 5_000).work(2_000), ...times(40, (at) => key(at).work(1))];
  await time.settled(Promise.allSettled(calls));
  await time.sleep(100);
  assert.equal(workedMs, 2_000);
});

test("a wrong clock takes no time from a call", () => {
  const waitOf = (endsAt: number) => {
    const call = { operation: "add", timeoutMs: 1_000, metadata: { ...plainMetadata, endsAt } };
    return socketWaitMs(call as CallMessage, 700, 50_000);
  };
  assert.deepEqual([50_600, 45_000, 59_000, 0].map(waitOf), [400, 0, 0, 0]);
});

test("an HTTP call is refused after a stall only if its own timeout may have passed", () => {
  const clock = { now: () => 0, wallNow: () => 0 };
  const platform = { clock, loopDelay: { takeP99: () => 0, unreadMs: () => 60_000 } };
  const hurried = { timeoutMs: 500 };
  assert.throws(() => refuseIfStale(platform, { ageMsMax: 600 }, hurried), { code: "overloaded" });
  refuseIfStale(platform, { ageMsMax: 2 }, hurried);
  refuseIfStale(platform, {}, hurried);
  refuseIfStale(platform, { ageMsMax: Infinity }, {});
});

test("a full backlog is worked off at once, and refuses calls if that takes long", () => {
  const stage = new TurnStage({ other });
  time = stage.time;
  Object.assign(stage.node, { heapBytesMax: (100 * 1_024) / memoryShares.backlog });
  const calls = times(1_000, () => stage.call("other/a work", undefined, { isRemote: true }));
  assert.ok(stage.turns.backlogCount <= 101);
  assert.deepEqual([calls[200]!.end === "overloaded", calls[999]!.end], [false, "overloaded"]);
});

test("a node that is flooded with queries on many keys finishes those that it begins", async () => {
  const { client } = await start();
  const keys = times(20, String);
  const read = () => client.queryMany("busy", keys, "read", undefined, { timeoutMs: 1_000 });
  const codes = await time.settled(Promise.all(times(200, () => codeOf(read()))));
  const usefulMs = codes.filter((code) => code === "ok").length * keys.length;
  assert.ok(usefulMs >= 800, `${usefulMs} of ${workedMs} ms went into answers`);
});
