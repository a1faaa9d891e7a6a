/** A watched query that runs again reuses the results of nested queries that have not changed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { limits } from "../../../src/model/limits.ts";
import type { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { slowTest } from "../../support/is-thorough.ts";
import { functions, monitors, pause, service, statusPages } from "./support/status-pages.ts";

const few = monitors(6);

for (const query of ["many", "each"] as const) {
  test(`one change to a page of 100 keys runs one query, also if the key was absent (${query})`, async () => {
    await using stage = await statusPages();
    const keys = monitors(100);
    const screen = await stage.show(stage.client.get("page", "p").watch(query, keys));
    for (const key of ["m7", "m8", "m7"]) assert.deepEqual(await stage.runsOfBeat(key), [key]);
    assert.deepEqual(screen.last(), keys.map(() => 0).toSpliced(7, 2, 2, 1));
  });

  test(`a change further down runs only the queries on its way, on any node (${query})`, async () => {
    await using stage = await statusPages();
    const { client, list, runsOf, runsOfBeat } = stage;
    const keys = ["g0", "g1", "g2", "g3", "g4", "g5"];
    for (const key of keys) await list(key, [`${key}x`, `${key}y`, "shared"]);
    const page = client.get("page", "p");
    const screen = await stage.show(page.watch("groups", { keys, query }));
    for (const key of keys) assert.deepEqual(await runsOfBeat(`${key}x`), [key, `${key}x`]);
    assert.deepEqual(await runsOf(() => list("g1", ["g1y", "new"])), ["g1", "new"]);
    assert.deepEqual(await runsOfBeat("g1x"), []);
    assert.deepEqual(await runsOfBeat("g1y"), ["g1", "g1y"]);
    await runsOfBeat("shared");
    assert.equal(screen.last(), await stage.cluster.settled(page.groups({ keys, query })));
  });
}

test("the page of a search runs the queries of changed and new matches only", async () => {
  await using stage = await statusPages();
  const { cluster, client, runsOf, runsOfBeat } = stage;
  for (const key of few) await stage.beat(key);
  const direct = await stage.show(
    client.find("ledger", { isUp: true }).page({ query: "beats" }).watch(),
  );
  await stage.show(client.get("page", "p").watch("groups", { keys: ["g"], query: "up" }));
  assert.deepEqual(await runsOfBeat("m1"), ["g", "m1", "m1"]);
  assert.deepEqual(new Set(await runsOfBeat("new")), new Set(["g", "new"]));
  const removal = await runsOf(() => cluster.settled(client.get("ledger", "m2").remove()));
  assert.deepEqual(new Set(removal), new Set(["g"]));
  const shown = direct.last()!.items.map(({ key, result }) => `${key}:${result}`);
  assert.deepEqual(shown, ["m0:1", "m1:2", "m3:1", "m4:1", "m5:1", "new:1"]);
});

test("an expiry further down is a change", async () => {
  await using stage = await statusPages();
  const { cluster, client } = stage;
  await stage.list("g", few);
  await stage.beat("m1");
  await cluster.settled(client.get("ledger", "m1").expireIn(3_000));
  const watch = client.get("page", "p").watch("groups", { keys: ["g"], query: "many" });
  const screen = await stage.show(watch);
  assert.deepEqual(new Set(await stage.runsOf(() => cluster.sleep(3_000))), new Set(["g", "m1"]));
  assert.deepEqual(screen.values, ["[0,[0,1,0,0,0,0]]", "[0,[0,0,0,0,0,0]]"]);
});

test("another input runs again, and so does a query that has failed, but not one without a result", async () => {
  await using stage = await statusPages();
  const page = stage.client.get("page", "p");
  await stage.beat("m0");
  const scaled = await stage.show(page.watch("scaled", ["m0", "m1"]));
  assert.deepEqual(await stage.runsOfBeat("tick"), ["m0", "m1", "tick"]);
  assert.deepEqual(scaled.last(), [1, 0]);
  const caught = await stage.show(page.watch("caught", ["x", "y", "z"]));
  assert.deepEqual(await stage.runsOfBeat("x"), ["x", "y", "z"]);
  assert.deepEqual(await stage.runsOfBeat("y"), ["y", "z"]);
  assert.deepEqual(caught.last(), [1, 1, "not_found"]);
  await stage.show(page.watch("nothing", ["v", "w"]));
  assert.deepEqual(await stage.runsOfBeat("v"), ["v"]);
});

test("a query may change the results that it is given", async () => {
  await using stage = await statusPages();
  const screen = await stage.show(stage.client.get("page", "p").watch("changing"));
  for (const tick of [1, 2]) {
    assert.deepEqual(await stage.runsOfBeat("tick"), ["tick"]);
    assert.deepEqual(screen.last(), [tick, 3, 3]);
  }
});

test("nothing is reused for a new watcher or another user, and equal watchers share their runs", async () => {
  await using stage = await statusPages();
  const { client, runsOf } = stage;
  const watchOf = (of: typeof client) => of.get("page", "p").watch("signed", ["m0", "m1"]);
  const [annAgain, ben] = [await stage.connect("ann"), await stage.connect("ben")];
  const anns = await stage.show(watchOf(client));
  assert.deepEqual(await runsOf(() => stage.show(watchOf(annAgain))), ["m0", "m1"]);
  assert.deepEqual(await stage.runsOfBeat("m0"), ["m0"]);
  const bens = await stage.show(watchOf(ben));
  assert.deepEqual(await stage.runsOfBeat("m0"), ["m0", "m0"]);
  assert.deepEqual(anns.last(), ["2 for ann", "0 for ann"]);
  assert.deepEqual(bens.last(), ["2 for ben", "0 for ben"]);
});

test("nothing is reused in a transaction, whether it is watched or nested", async () => {
  await using stage = await statusPages();
  const page = stage.client.get("page", "p");
  await stage.show(page.watch("atOnce", few));
  assert.deepEqual(await stage.runsOfBeat("m0"), few);
  await stage.list("g", ["x", "y"]);
  await stage.show(page.watch("groups", { keys: ["g"], query: "atOnce" }));
  assert.deepEqual(await stage.runsOfBeat("x"), ["x", "y"]);
});

const doubts: Record<string, (cluster: VirtualCluster) => unknown> = {
  "runs other code": (cluster) => cluster.node("b").parts.replaceFunctions({ ...functions }),
  "has lost its link to the host": (cluster) => cluster.network.reset("a", "b"),
  "has crashed": (cluster) => cluster.crash("b"),
};
for (const [name, fault] of Object.entries(doubts)) {
  test(`nothing is reused from a node that ${name}`, async () => {
    await using stage = await statusPages();
    const { cluster, client } = stage;
    const keys = [cluster.keyLedBy("a"), cluster.keyLedBy("b")];
    await stage.show(client.get("page", "p").watch("many", keys));
    assert.ok((await stage.runsOf(() => fault(cluster), 20_000)).includes(keys[1]!));
    assert.deepEqual(await stage.runsOfBeat(keys[0]!), [keys[0]]);
  });
}

for (const query of ["clocks", "clocksAtOnce"] as const) {
  test(`a result that has read the time further down is reused for ten seconds (${query})`, async () => {
    await using stage = await statusPages();
    const { cluster, client } = stage;
    const key = cluster.keyLedBy("b");
    await stage.list("g", [key]);
    await stage.show(client.get("page", "p").watch("groups", { keys: ["g"], query }));
    await cluster.sleep(8_500);
    assert.deepEqual(await stage.runsOfBeat("tick"), ["tick"]);
    assert.ok((await stage.runsOf(() => undefined, 1_000)).includes(key));
  });
}

test("a watch that has reused a result runs afresh when its oldest part is a minute old, and then rests", async () => {
  await using stage = await statusPages();
  const { cluster, client, runsOf } = stage;
  await stage.list("g", ["m0", "m1"]);
  service.value = 0;
  const watch = client.get("page", "p").watch("groups", { keys: ["g"], query: "outside" });
  const screen = await stage.show(watch);
  await cluster.sleep(57_500);
  service.value = 1;
  assert.deepEqual(await stage.runsOfBeat("m0"), ["g", "m0"]);
  assert.deepEqual(await stage.runsOfBeat("tick"), ["tick"]);
  assert.equal(screen.last(), "[1,[1,0]]");
  assert.deepEqual(await runsOf(() => undefined, 2_000), ["g", "m0", "m1", "tick"]);
  assert.equal(screen.last(), "[1,[1,1]]");
  assert.deepEqual(await runsOf(() => undefined, 70_000), []);
});

test("the result of a query that has caught a failure is not reused", async () => {
  await using stage = await statusPages();
  await stage.show(stage.client.get("page", "p").watch("groups", { keys: ["g"], query: "caught" }));
  assert.deepEqual(await stage.runsOfBeat("tick"), ["absent", "g", "tick"]);
});

test("a ban during a run hides a later secret from a query that checks the ban last", async () => {
  await using stage = await statusPages();
  const { cluster, client } = stage;
  const [ban, secret] = [cluster.keyLedBy("b"), cluster.keyLedBy("a")];
  const screen = await stage.show(client.get("page", "p").watch("checkedLast", { ban, secret }));
  let resume = (): void => undefined;
  pause.ended = new Promise((resolve) => (resume = resolve));
  await stage.runsOfBeat("tick");
  stage.intercept("b", "(reads-report)", { areLost: true });
  await stage.beat(ban);
  await stage.beat(secret);
  await stage.runsOf(resume);
  assert.deepEqual(screen.values, [0]);
  assert.equal((screen.error as { code: string }).code, "permission_denied");
});

test("a node asks the host once in a run, however many calls it makes in turn", async () => {
  await using stage = await statusPages();
  const { client } = stage;
  const groups = ["g0", "g1", "g2", "g3", "g4", "g5"];
  for (const key of groups) await stage.list(key, monitors(20));
  await stage.show(client.get("page", "p").watch("groups", { keys: groups, query: "inTurn" }));
  const asked = ["b", "c"].map((host) => stage.intercept(host, "(reads-reuse)"));
  const runs = await stage.runsOfBeat("m19");
  assert.deepEqual(new Set(runs), new Set([...groups, "m19"]));
  const counts = asked.map(({ count }) => count);
  assert.ok(Math.max(...counts) > 0 && Math.max(...counts) <= 2, counts.join());
});

test("a watch whose checks get no answer is updated by runs that reuse nothing", async () => {
  await using stage = await statusPages();
  const screen = await stage.show(stage.client.get("page", "p").watch("many", few));
  stage.intercept("a", "(reads-changed)", { areLost: true });
  assert.deepEqual(await stage.runsOfBeat("m0"), ["m0", ...few]);
  assert.deepEqual(screen.last(), [1, 0, 0, 0, 0, 0]);
});

test("a page whose keys change twenty times a second reuses most results", async () => {
  await using stage = await statusPages();
  const keys = monitors(100);
  const screen = await stage.show(stage.client.get("page", "p").watch("many", keys));
  const runs = await stage.runsOf(async () => {
    for (const key of keys.slice(0, 40)) await stage.beat(key).then(() => stage.cluster.sleep(50));
  });
  assert.ok(runs.length <= 400, `${runs.length} queries`);
  assert.deepEqual(
    screen.last(),
    keys.map((_, at) => Number(at < 40)),
  );
});

test("a report that is late does not let a banned user see a later write", async () => {
  await using stage = await statusPages();
  const { cluster, client } = stage;
  const [ban, secret] = [cluster.keyLedBy("b"), cluster.keyLedBy("a")];
  const screen = await stage.show(client.get("page", "p").watch("guarded", { ban, secret }));
  stage.intercept("b", "(reads-report)", { areLost: true });
  await stage.beat(ban);
  await stage.runsOfBeat(secret);
  assert.deepEqual(screen.values, [0]);
  assert.equal((screen.error as { code: string }).code, "permission_denied");
});

test("a frozen node that was not read delays no update", async () => {
  await using stage = await statusPages();
  const { cluster, client } = stage;
  const keys = [cluster.keyLedBy("a"), cluster.keyLedBy("b")];
  const screen = await stage.show(client.get("page", "p").watch("each", keys));
  cluster.nodes.get("c")!.platform.pause();
  for (const beats of [1, 2]) {
    assert.deepEqual(await stage.runsOf(() => stage.beat(keys[0]!), 100), [keys[0]]);
    assert.deepEqual(screen.last(), [beats, 0]);
    await cluster.sleep(500);
  }
  cluster.nodes.get("c")!.platform.resume();
});

test("a sync includes a change below a reused result, and runs nothing else", async () => {
  await using stage = await statusPages();
  const { cluster, client } = stage;
  await stage.list("g", few);
  const watch = client.get("page", "p").watch("groups", { keys: ["g"], query: "each" });
  const screen = await stage.show(watch);
  await stage.runsOfBeat("tick");
  const write = async () => {
    await stage.beat("m5");
    assert.equal(await cluster.settled(watch.sync()), true);
    assert.equal(screen.last(), "[1,[0,0,0,0,0,1]]");
  };
  assert.deepEqual(await stage.runsOf(write), ["g", "m5"]);
});

test("results beyond a node's bound run again, and all are freed with their watch", async () => {
  await using stage = await statusPages();
  const { cluster, client, featureAt } = stage;
  const heapBytesMax = 2_000_000;
  Object.assign(cluster.node("a").parts.foundation.platform, { heapBytesMax });
  const screen = await stage.show(client.get("page", "p").watch("many", monitors(100)));
  const { kept } = featureAt("a").nested;
  for (const key of ["m0", "m99", "m99"]) {
    const { length } = await stage.runsOfBeat(key);
    assert.ok(length > 30 && length < 60, `${length} queries`);
    assert.ok(kept.bytes <= heapBytesMax / 16);
  }
  assert.deepEqual([screen.last()![0], screen.last()![99]], [1, 2]);
  await cluster.settled(client.close());
  await cluster.until("all is freed", () => kept.bytes === 0);
});

test("results that never fit take no more room than those that do, and old ones make room", async () => {
  await using stage = await statusPages();
  const { cluster, client, featureAt } = stage;
  Object.assign(cluster.node("a").parts.foundation.platform, { heapBytesMax: 2_000_000 });
  const { nested } = featureAt("a");
  const plan = nested.plan.bind(nested);
  const tags = new Set<unknown>();
  nested.plan = async (...call) => {
    const queries = await plan(...call);
    for (const query of queries) if (query.type === "run" && query.keep) tags.add(query.tag);
    return queries;
  };
  await stage.show(client.get("page", "few").watch("padded", monitors(10)));
  await cluster.sleep(60_000);
  await stage.show(client.get("page", "other").watch("padded", ["x", "y"]));
  assert.deepEqual(await stage.runsOfBeat("x"), ["x"]);
  for (const key of ["p", "q", "r"])
    await stage.show(client.get("page", key).watch("padded", monitors(100)));
  assert.ok(tags.size < 60, `${tags.size} tags`);
});

slowTest("a key that many nested queries read counts once toward the limit of reads", async () => {
  await using stage = await statusPages();
  const keys = Array.from({ length: limits.watchedReadsMax + 1 }, () => "m0");
  const screen = await stage.show(stage.client.get("page", "p").watch("each", keys));
  await stage.runsOf(() => stage.beat("m0"), 3_000);
  assert.deepEqual([screen.error, screen.last()], [undefined, keys.map(() => 1)]);
});
