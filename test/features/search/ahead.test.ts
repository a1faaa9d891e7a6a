/**
 * Indexes are built before searches need them. Indexing takes time by moving the virtual clock, so a
 * search that waits for a node's share of the keys takes seconds. A bundle is the name of its code.
 */
import assert from "node:assert/strict";
import { mock, test } from "node:test";
import type { Client } from "../../../src/client/client.ts";
import { crdt, defineFunction } from "../../../src/entry/main.ts";
import type { Deployed } from "../../../src/features/deploy/deploys.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { codeWorld } from "../deploy/code-world.ts";

const keyCount = 1_200;
const numbers = Array.from({ length: keyCount }, (_, at) => at);
const groupings: Record<string, (n: number) => number> = {
  own: (n) => n % 4,
  same: (n) => n % 4,
  few: (n) => (n < 20 ? 9 : n % 4),
  many: (n) => n % 5,
  wider: (n) => n % 4,
  migrating: (n) => n % 4,
};

async function started(hosts = ["a", "b", "c"]) {
  const cluster = new VirtualCluster();
  const runs: { host: string; code: string; n: number }[] = [];
  let keyMs = 0;
  let onlySlow: string | undefined;
  const functionsOf = (host: string, code: string) => ({
    order: defineFunction({
      state: { n: crdt.register(0) },
      ...(code === "migrating" && { version: 2, migrate: () => undefined }),
      index: {
        group({ n }) {
          runs.push({ host, code, n: n.value });
          if (keyMs > 0 && code === (onlySlow ?? code)) cluster.time.jump(keyMs);
          return groupings[code]!(n.value);
        },
        ...(code === "wider" && { n: ({ n }: { n: { value: number } }) => n.value }),
      },
      handlers: {
        set: ({ state }, n: number) => state.n.set(n),
        expire: (ctx, inMs: number) => ctx.expireIn(inMs),
      },
    }),
  });
  const start = async (host: string): Promise<void> => {
    const own = functionsOf(host, "own");
    const deploy = codeWorld(own, (source) => functionsOf(host, new TextDecoder().decode(source)));
    cluster.featureOptions = () => ({ deploy });
    await cluster.start(host, { functions: own, partitionCount: 16 });
  };
  for (const host of hosts) await start(host);
  await cluster.until("it is whole", () => cluster.isWhole && cluster.isHome, 60_000);
  const client = (await cluster.client("user", ["a"])) as unknown as Client<
    ReturnType<typeof functionsOf>
  >;
  const values = [...numbers];
  const set = async (key: number, n: number): Promise<void> => {
    await client.get("order", `o${key}`).set(n);
    values[key] = n;
  };
  await cluster.settled(Promise.all(numbers.map((n) => set(n, n))));
  const statuses = () => [...cluster.nodes.values()].map(({ node }) => node.status());
  const built = () =>
    cluster.until("all is built", () => statuses().every((one) => !one.indexBuilds), 120_000);
  let orderCount = 0;
  const order = () => ({ id: `order-${++orderCount}`, by: "" });
  const stage = {
    cluster,
    client,
    runs,
    start,
    set,
    statuses,
    built,
    deploy: (code: string, host = "a", by = order()) =>
      cluster.node(host).deploys!.deploy(by, code, new TextEncoder().encode(code), { trialMs: 0 }),
    rollBack: (to?: number) => cluster.node("a").deploys!.rollBack(order(), to),
    indexBytes: () =>
      [...cluster.nodes.values()].reduce(
        (sum, { node }) => sum + node.stats().functions[0]!.index!.bytes,
        0,
      ),
    /** Lets only the index of one code take time. */
    slowDown: (code: string) => void (onlySlow = code),
    /** Writes the keys in turn at a steady rate until the event has ended. */
    async whileWriting(perSecond: number, event: () => Promise<unknown>): Promise<void> {
      const begunAt = cluster.time.now;
      let [isOver, count] = [false, 0];
      const writer = (async () => {
        const writes = [];
        while (!isOver) {
          while (count < ((cluster.time.now - begunAt) / 1_000) * perSecond)
            writes.push(set((++count * 7) % keyCount, 100 + count));
          await new Promise<void>((resolve) => cluster.time.timers.after(50, resolve));
        }
        await Promise.all(writes);
      })();
      await event();
      isOver = true;
      await cluster.settled(writer);
    },
    /** Returns how long something takes on the virtual clock. */
    async msOf(work: PromiseLike<unknown>): Promise<number> {
      const begunAt = cluster.time.now;
      await cluster.time.settled(Promise.resolve(work), 600_000);
      return cluster.time.now - begunAt;
    },
    setMemory(share: number): void {
      for (const { platform } of cluster.nodes.values()) platform.memory.used = share;
    },
    /** Checks totals, counts and offsets against what a release computes from the keys. */
    async check(code: string): Promise<void> {
      const groups = values.map(groupings[code]!);
      const total = await cluster.settled(Promise.resolve(client.total("order", { by: "group" })));
      assert.deepEqual(
        total.groups.map(({ value, count }) => [value, count]),
        [...new Set(groups)].sort().map((one) => [one, groups.filter((g) => g === one).length]),
      );
      const keys = numbers.filter((key) => groups[key] === 1).map((key) => `o${key}`);
      const search = client.find("order", { group: 1 }, { limit: 5, offset: 7 });
      const page = await cluster.settled(Promise.resolve(search.page({ count: true })));
      const found = page.items.map(({ key }) => key);
      assert.deepEqual([found, page.count], [keys.sort().slice(7, 12), keys.length]);
    },
    /** Searches and writes throughout an event, and returns how much longer a search took than any call. */
    async searchLagMs(event: () => Promise<unknown>): Promise<number> {
      const longest = { call: 0, search: 0 };
      let [isOver, turn] = [false, 0];
      const repeat = async (kind: keyof typeof longest, work: () => Promise<unknown>) => {
        while (!isOver) {
          const begunAt = cluster.time.now;
          await work();
          longest[kind] = Math.max(longest[kind], cluster.time.now - begunAt);
          await new Promise<void>((resolve) => cluster.time.timers.after(25 * keyMs, resolve));
        }
      };
      const write = (): Promise<void> => set((turn += 7) % keyCount, 100 + turn);
      const users = Promise.all([
        repeat("call", () => Promise.all([write(), write(), write(), write()])),
        repeat("search", async () => assert.equal((await client.total("order")).count, keyCount)),
      ]);
      await event();
      await cluster.sleep(1_000);
      isOver = true;
      await cluster.settled(users);
      return longest.search - longest.call;
    },
    async [Symbol.asyncDispose]() {
      await cluster.end();
    },
  };
  return {
    ...stage,
    /** Makes the function one that is searched, and its index slow. */
    async warm(slowMs = 6): Promise<void> {
      await stage.check("own");
      await built();
      await cluster.sleep(1_000);
      runs.length = 0;
      keyMs = slowMs;
    },
  };
}

const assertUnnoticed = (lagMs: number): void => assert.ok(lagMs < 700, `it lagged ${lagMs} ms`);

test("only searched functions get a standby, on one follower, which indexes a change after its primary", async () => {
  await using stage = await started();
  const { cluster, runs } = stage;
  await cluster.sleep(5_000);
  assert.equal(runs.length, keyCount);
  await stage.warm();
  await cluster.settled(stage.set(1, 5_000));
  await cluster.sleep(2_000);
  const { primary, owners } = cluster.node("a").where("order", "o1");
  assert.deepEqual(
    runs.map(({ host }) => host),
    [primary, owners.find((owner) => owner !== primary)],
  );
  const stats = [...cluster.nodes.values()].map(({ node }) => node.stats().functions[0]!.index!);
  assert.equal(
    stats.reduce((sum, { keys }) => sum + keys, 0),
    keyCount,
  );
});

test("a follower does not index a change while its primary is stuck", async () => {
  await using stage = await started();
  const { cluster, runs } = stage;
  await stage.warm();
  const { primary } = cluster.node("a").where("order", "o1");
  await cluster.settled(stage.set(1, 5_000));
  const { platform } = cluster.nodes.get(primary)!;
  platform.pause();
  await cluster.sleep(750);
  assert.deepEqual(
    runs.map(({ host }) => host),
    [primary],
  );
  platform.resume();
  await cluster.sleep(2_000);
  assert.equal(runs.length, 2);
});

const events: Record<string, (stage: Awaited<ReturnType<typeof started>>) => Promise<unknown>> = {
  async "a crash"({ cluster }) {
    cluster.crash("c");
    await cluster.sleep(10_000);
  },
  async "a stop"({ cluster }) {
    await cluster.settled(cluster.node("c").leave());
    cluster.nodes.delete("c");
  },
  async "a new node"({ cluster, start }) {
    await start("d");
    await cluster.until("it leads", () => cluster.isWhole && cluster.isHome, 120_000);
  },
  async "a drain just after a join"({ cluster, start }) {
    await start("d");
    await cluster.settled(cluster.node("c").retire());
    cluster.nodes.delete("c");
  },
  async "a rolling restart that does not wait for the builds"({ cluster, start }) {
    for (const host of ["b", "c"]) {
      await cluster.settled(cluster.node(host).leave());
      cluster.crash(host);
      await start(host);
      await cluster.until("it has its copies", () => cluster.isWhole, 60_000);
    }
  },
};
for (const [what, event] of Object.entries(events)) {
  test(`searches do not notice ${what}`, async () => {
    await using stage = await started();
    await stage.warm();
    assertUnnoticed(await stage.searchLagMs(() => event(stage)));
    await stage.check("own");
  });
}

test("a drain waits for a build beyond the limit of a stop", async () => {
  await using stage = await started();
  const { cluster } = stage;
  stage.setMemory(0.78);
  await cluster.sleep(2_000);
  await stage.warm(60);
  stage.setMemory(0);
  await cluster.sleep(2_000);
  const begunAt = cluster.time.now;
  let tookMs = 0;
  const lagMs = await stage.searchLagMs(async () => {
    await cluster.settled(cluster.node("c").drain());
    tookMs = cluster.time.now - begunAt;
    cluster.crash("c");
  });
  assertUnnoticed(lagMs);
  assert.ok(tookMs > 22_000, `it took ${tookMs} ms`);
});

test("counts, offsets and live pages are right while rows move between the tables", async () => {
  await using stage = await started();
  const { cluster, client } = stage;
  await stage.warm();
  let shown: string[] = [];
  void (async () => {
    for await (const rows of client.find("order", { group: 3 }, { limit: 2 }).watch())
      shown = rows.map(({ key }) => key);
  })();
  cluster.crash("c");
  for (const key of [0, 1, 10, 100]) {
    await cluster.settled(stage.set(key, 3));
    await stage.check("own");
  }
  await cluster.settled(stage.set(1, 0));
  await cluster.sleep(3_000);
  assert.deepEqual(shown, ["o0", "o10"]);
});

for (const code of ["same", "few", "many", "wider"]) {
  test(`searches notice neither a deploy nor its rollback, if the index is "${code}"`, async () => {
    await using stage = await started();
    const { cluster, runs } = stage;
    await stage.warm();
    const bytes = stage.indexBytes();
    let deployed: Deployed | undefined;
    assertUnnoticed(
      await stage.searchLagMs(async () => (deployed = await cluster.settled(stage.deploy(code)))),
    );
    assert.equal(deployed!.unprepared, undefined);
    await stage.check(code);
    if (code === "same") assert.ok(stage.indexBytes() < 1.1 * bytes, "the table is shared");
    runs.length = 0;
    assertUnnoticed(await stage.searchLagMs(() => cluster.settled(stage.rollBack())));
    assert.ok(runs.length < keyCount / 4, `the rollback indexed ${runs.length} keys`);
    await stage.check("own");
    runs.length = 0;
    await cluster.settled(stage.set(1, 1));
    await cluster.sleep(2_000);
    assert.deepEqual([...new Set(runs.map((run) => run.code))], ["own"]);
  });
}

for (const code of ["same", "many", "wider"]) {
  test(`preparing the index "${code}" costs a few runs for each key, however often they are written`, async () => {
    await using stage = await started(["a"]);
    const { cluster, client, runs } = stage;
    await stage.warm();
    stage.slowDown(code);
    let [isDeployed, writeCount, searchMs] = [false, 0, 0];
    const deployed = stage.deploy(code).then(() => (isDeployed = true));
    const isRunning = () => stage.statuses()[0]!.code!.release === 1;
    const runCount = () => runs.filter((run) => run.code === code).length;
    let preparedCount = 0;
    while (!isDeployed) {
      await cluster.settled(
        Promise.all(numbers.slice(0, 300).map((n) => stage.set(n, ++writeCount))),
      );
      await cluster.sleep(400);
      const begunAt = cluster.time.now;
      await cluster.settled(Promise.resolve(client.total("order")));
      if (isRunning()) continue;
      searchMs = Math.max(searchMs, cluster.time.now - begunAt);
      preparedCount = runCount();
    }
    await deployed;
    assert.ok(writeCount > 4 * keyCount, `only ${writeCount} writes`);
    assert.ok(preparedCount < 3 * keyCount, `the new index ran ${preparedCount} times`);
    assertUnnoticed(searchMs);
    await stage.check(code);
  });
}

for (const code of ["same", "many"]) {
  for (const hosts of [["a"], ["a", "b", "c"]]) {
    test(`on ${hosts.join()}, the index "${code}" catches up with steady writes before the switch`, async () => {
      await using stage = await started(hosts);
      const { cluster, client, runs } = stage;
      await stage.warm(20);
      stage.slowDown(code);
      await stage.whileWriting(25 / Math.min(2, hosts.length), async () => {
        await stage.msOf(stage.deploy(code));
        runs.length = 0;
        assertUnnoticed(await stage.msOf(client.total("order")));
      });
      await cluster.sleep(10_000);
      const lateCount = runs.filter((run) => run.code === code).length;
      assert.ok(
        lateCount < 60,
        `primaries and standbys indexed ${lateCount} keys after the switch`,
      );
      await stage.check(code);
    });
  }

  test(`a standby that writes have left behind in the index "${code}" is reported until it has caught up`, async () => {
    await using stage = await started();
    const { cluster, runs } = stage;
    await stage.warm();
    stage.slowDown(code);
    await stage.whileWriting(400, () => stage.msOf(stage.deploy(code)));
    for (const { indexBuilds = [] } of stage.statuses())
      assert.ok(
        indexBuilds.some(({ purpose }) => purpose === "takeover"),
        "it seems ready",
      );
    await stage.built();
    runs.length = 0;
    await cluster.sleep(10_000);
    const lateCount = runs.filter((run) => run.code === code).length;
    assert.ok(lateCount < keyCount / 4, `${lateCount} keys were indexed after it seemed ready`);
    await stage.check(code);
  });

  test(`undoing the deploy of the index "${code}" is immediate after a minute of writes`, async () => {
    await using stage = await started(["a"]);
    const { cluster, client } = stage;
    await stage.warm(20);
    stage.slowDown("own");
    await cluster.settled(stage.deploy(code));
    await stage.whileWriting(20, async () => {
      await cluster.sleep(60_000);
      assertUnnoticed(await stage.msOf(stage.rollBack()));
      assertUnnoticed(await stage.msOf(client.total("order")));
    });
    await stage.check("own");
  });
}

test("a write runs the index of each release once, although they share a table", async () => {
  await using stage = await started(["a"]);
  const { cluster, runs } = stage;
  await stage.warm();
  await cluster.settled(stage.deploy("same"));
  stage.slowDown("same");
  runs.length = 0;
  await cluster.settled(Promise.all(numbers.map((n) => stage.set(n, n + 1))));
  await cluster.sleep(20_000);
  const countOf = (code: string) => runs.filter((run) => run.code === code).length;
  assert.deepEqual([countOf("same"), countOf("own")], [keyCount, keyCount]);
});

test("a previous release that could migrate each write catches up only for a rollback", async () => {
  await using stage = await started(["a"]);
  const { cluster, client, runs } = stage;
  await stage.warm();
  await cluster.settled(stage.deploy("migrating"));
  await cluster.settled(stage.deploy("few"));
  runs.length = 0;
  await stage.whileWriting(50, () => cluster.sleep(10_000));
  assert.deepEqual([...new Set(runs.map(({ code }) => code))], ["few"]);
  await cluster.settled(stage.rollBack());
  assertUnnoticed(await stage.msOf(client.total("order")));
  await stage.check("migrating");
});

test("a crash just after a deploy finds the new index ready", async () => {
  await using stage = await started();
  await stage.warm();
  await stage.cluster.settled(stage.deploy("many"));
  assertUnnoticed(await stage.searchLagMs(() => events["a crash"]!(stage)));
  await stage.check("many");
});

test("after the probation the old code runs no more, and a rollback builds first", async () => {
  await using stage = await started(["a"]);
  const { cluster, runs } = stage;
  await stage.warm();
  await cluster.settled(stage.deploy("many"));
  await cluster.sleep(605_000);
  runs.length = 0;
  await cluster.settled(stage.set(1, 1));
  await cluster.sleep(1_000);
  assert.deepEqual(runs, [{ host: "a", code: "many", n: 1 }]);
  assertUnnoticed(await stage.searchLagMs(() => cluster.settled(stage.rollBack())));
  await stage.check("own");
});

test("a later deploy replaces one that is building, and a repeated request joins it", async () => {
  await using stage = await started();
  const { cluster } = stage;
  await stage.warm();
  const firstOrder = { id: "first", by: "" };
  const first = stage.deploy("many", "a", firstOrder).then(() => "", String);
  await cluster.until(
    "it builds",
    () => (stage.statuses()[1]!.code!.underWay?.[0]?.share ?? 0) > 0,
  );
  assert.ok(
    stage.statuses()[1]!.indexBuilds!.some(({ purpose }) => purpose === "deploy"),
    "the status names the build",
  );
  const order = { id: "second", by: "" };
  const second = [stage.deploy("wider", "b", order), stage.deploy("wider", "b", order)];
  await cluster.until(
    "c knows of it",
    () => stage.statuses()[2]!.code!.underWay?.[0]?.id === "second",
  );
  second.push(stage.deploy("wider", "c", order));
  assert.match(await cluster.settled(first), /nothing was changed: another deploy .* since/);
  await assert.rejects(stage.deploy("many", "a", firstOrder), /takes its place/);
  const releases = (await cluster.settled(Promise.all(second))).map(
    ({ release }) => release.number,
  );
  assert.deepEqual(releases, [1, 1, 1]);
  await stage.check("wider");
});

test("a deploy outlasts the crash of another node", async () => {
  await using stage = await started();
  const { cluster } = stage;
  await stage.warm();
  const deployed = stage.deploy("many");
  await cluster.sleep(3_000);
  cluster.crash("c");
  await cluster.settled(deployed);
  assertUnnoticed(await stage.searchLagMs(() => cluster.sleep(1)));
  await stage.check("many");
});

test("spare rows give way to keys, and come back; a deploy without room says so", async () => {
  await using stage = await started();
  const { cluster } = stage;
  await stage.warm();
  const bytes = stage.indexBytes();
  for (const share of [0.62, 0.57]) {
    stage.setMemory(share);
    await cluster.sleep(3_000);
  }
  assert.ok(stage.indexBytes() < 0.6 * bytes, "the standbys are gone");
  for (const { missingStandbys, indexBuilds } of stage.statuses())
    assert.deepEqual([missingStandbys?.[0]?.function, indexBuilds], ["order", undefined]);
  const { unprepared } = await cluster.settled(stage.deploy("wider"));
  assert.deepEqual(
    unprepared?.map(({ problem }) => problem),
    Array(3).fill("has too little memory for a second index of order"),
  );
  await stage.check("wider");
  stage.setMemory(0.2);
  await cluster.sleep(3_000);
  await stage.built();
  assert.equal(stage.statuses()[0]!.missingStandbys, undefined);
  assertUnnoticed(await stage.searchLagMs(() => events["a crash"]!(stage)));
});

test("a change of the clock rebuilds nothing", async () => {
  await using stage = await started(["a"]);
  await stage.warm();
  stage.cluster.node("a").parts.hooks.tellNode({ type: "clock-set" });
  await stage.check("own");
  assert.deepEqual(stage.runs, []);
});

test("a key that has expired by a wrong clock is found again once the clock is set back", async () => {
  await using stage = await started(["a"]);
  const { cluster, client } = stage;
  const { parts } = cluster.node("a");
  await cluster.settled(client.get("order", "o1").expire(60_000));
  const counts = [];
  for (const aheadMs of [120_000, 0]) {
    const { clusterClock } = parts;
    const read = mock.method(clusterClock, "read", () => cluster.time.wallNow + aheadMs);
    parts.hooks.tellNode({ type: "clock-set" });
    counts.push((await cluster.settled(Promise.resolve(client.total("order")))).count);
    read.mock.restore();
  }
  assert.deepEqual(counts, [keyCount - 1, keyCount]);
});

test("writes that outrun the index count as a build for which searches wait", async () => {
  await using stage = await started(["a"]);
  await stage.warm();
  const purposes = () => stage.statuses()[0]!.indexBuilds?.map(({ purpose }) => purpose);
  // A write of a field would bring its values along.
  const touch = (n: number) => stage.client.get("order", `o${n}`).expire(3_600_000);
  await stage.cluster.settled(Promise.all(numbers.map(touch)));
  await stage.cluster.until("it is reported", () => purposes() !== undefined, 5_000);
  assert.deepEqual(purposes(), ["searches"]);
  await stage.check("own");
  assert.equal(purposes(), undefined);
});

test("a long build is logged", async () => {
  await using stage = await started(["a"]);
  await stage.warm();
  await stage.cluster.settled(stage.deploy("wider"));
  await stage.cluster.sleep(2_000);
  assert.deepEqual(
    stage.cluster
      .lines("info")
      .flatMap(({ message }) => (message.includes("index") ? [message] : [])),
    ["builds", "no longer builds"].map(
      (verb) => `${verb} the index of order for a deploy or rollback`,
    ),
  );
});
