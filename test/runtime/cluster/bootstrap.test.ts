import assert from "node:assert/strict";
import { test } from "node:test";
import { doctorOf } from "../../../src/gateway/views/doctor.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import type { TestFunctions } from "../../node/support/functions.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

function creators(cluster: VirtualCluster): string[] {
  return cluster
    .lines("info")
    .filter(({ message }) => message === "created the cluster")
    .map(({ node }) => node);
}

function waitingOf(cluster: VirtualCluster, host: string): string {
  const lines = cluster.lines("warn", host).map(({ message }) => message);
  return lines.findLast((line) => line.startsWith("waiting for a cluster")) ?? "";
}

void test("a node without join addresses creates the cluster at once", async () => {
  const cluster = new VirtualCluster(1);
  const { node } = await cluster.begin("a");
  assert.equal(node.isReady, true);
  assert.deepEqual(creators(cluster), ["a"]);
  await cluster.end();
});

void test("a node whose only join address is its own creates the cluster at once", async () => {
  const cluster = new VirtualCluster(1);
  const { node } = await cluster.begin("a", { join: [cluster.address("a")] });
  assert.equal(node.isReady, true);
  await cluster.end();
});

void test("a node that meets only itself, under another name, creates the cluster", async () => {
  const cluster = new VirtualCluster(1);
  const join = [cluster.address("a")];
  const { node } = await cluster.begin("a", { join, advertise: "ws://alias:7400" });
  await cluster.until("it serves", () => node.isReady, 200);
  assert.deepEqual(creators(cluster), ["a"]);
  assert.deepEqual(cluster.lines("warn"), []);
  await cluster.end();
});

void test("half of the list creates no cluster, and more than half does", async () => {
  const cluster = new VirtualCluster(1);
  const all = ["a", "b", "c", "d"];
  await beginAll(cluster, ["b", "c"], all);
  await cluster.sleep(60_000);
  assert.deepEqual(creators(cluster), []);
  assert.match(waitingOf(cluster, "b"), /no answer from ws:..a:\d+, ws:..d:\d+\. .*more than half/);
  await beginAll(cluster, ["d"], all);
  await cluster.until("whole", () => cluster.isWhole, 10_000);
  assert.deepEqual(creators(cluster), ["b"]);
  await cluster.end();
});

void test("a node that its list names twice counts once", async () => {
  const cluster = new VirtualCluster(1);
  const join = [cluster.address("a"), "ws://alias:7400", cluster.address("b")];
  await cluster.begin("a", { join, advertise: "ws://alias:7400" });
  await cluster.sleep(60_000);
  assert.deepEqual(creators(cluster), []);
  await cluster.end();
});

void test("a name counts as the nodes that it stands for, which may be none yet", async () => {
  const cluster = new VirtualCluster(1);
  cluster.names = new Map([["ws://all:7400", []]]);
  const begin = (host: string) => cluster.begin(host, { join: ["ws://all:7400"], minNodes: 2 });
  const publish = async (hosts: string[]) => {
    cluster.names!.set(
      "ws://all:7400",
      hosts.map((host) => cluster.address(host)),
    );
    await cluster.sleep(20_000);
    return creators(cluster);
  };
  await begin("a");
  for (const hosts of [[], ["a"], ["a", "b", "c", "d"]]) assert.deepEqual(await publish(hosts), []);
  await begin("b");
  assert.deepEqual(await publish(["a", "b", "c", "d"]), []);
  assert.deepEqual(await publish(["a", "b", "c"]), ["a"]);
  await cluster.end();
});

void test("addresses at which the listed nodes do not listen are no absent nodes", async () => {
  const cluster = new VirtualCluster(1);
  const [a, b] = [cluster.address("a"), cluster.address("b")];
  cluster.names = new Map([
    [a, [a, "ws://10.0.0.1:7400", "ws://10.0.1.1:7400"]],
    ["ws://both:7400", [a, b, "ws://[fd00::1]:7400", "ws://[fd00::2]:7400"]],
  ]);
  for (const host of ["a", "b"]) await cluster.begin(host, { join: [a, "ws://both:7400"] });
  await cluster.until("whole", () => cluster.isWhole, 10_000);
  await cluster.end();
});

void test("a node with minNodes that meets itself under another name goes on waiting", async () => {
  const cluster = new VirtualCluster(1);
  const join = [cluster.address("a")];
  const { node } = await cluster.begin("a", { join, advertise: "ws://alias:7400", minNodes: 2 });
  await cluster.sleep(20_000);
  assert.equal(node.isReady, false);
  await cluster.end();
});

void test("a node that is told to join waits for that node, and says so", async () => {
  const cluster = new VirtualCluster(1);
  const { node } = await cluster.begin("a", { join: [cluster.address("b")] });
  await cluster.sleep(600_000);
  assert.equal(node.isReady, false);
  assert.match(waitingOf(cluster, "a"), /no answer from ws:..b:.*do not include itself/);
  await cluster.begin("b");
  await cluster.until("whole", () => cluster.isWhole, 10_000);
  assert.deepEqual(creators(cluster), ["b"]);
  await cluster.end();
});

void test("nodes that meet each other, but are not listed, create no cluster", async () => {
  const cluster = new VirtualCluster(1);
  await beginAll(cluster, ["a"], ["b"]);
  await beginAll(cluster, ["b"], ["a"]);
  await cluster.sleep(60_000);
  assert.deepEqual(creators(cluster), []);
  await cluster.end();
});

for (const seeds of [[], ["y", "z"]]) {
  void test(`nodes with lower ids leave the creation to one that may create, with ${seeds.length} addresses`, async () => {
    const cluster = new VirtualCluster(1);
    await beginAll(cluster, ["a", "z"], seeds.length > 0 ? seeds : ["y"], { minNodes: 3 });
    await beginAll(cluster, ["y"], seeds, { minNodes: 3 });
    await cluster.until("whole", () => cluster.isWhole, 10_000);
    assert.deepEqual(creators(cluster), ["y"]);
    await cluster.end();
  });
}

void test("a majority that restarts empty waits for the listed node that is slow to answer", async () => {
  const cluster = new VirtualCluster(1);
  await cluster.form(["c"]);
  for (const host of "ab") cluster.network.cut(host, "c");
  await beginAll(cluster, ["a", "b"], ["a", "b", "c"], { minNodes: 2 });
  await cluster.sleep(1_500);
  cluster.network.healAll();
  await cluster.until("whole", () => cluster.isWhole);
  assert.deepEqual(creators(cluster), ["c"]);
  await cluster.end();
});

void test("a founder that is cut off before anybody hears of its cluster answers nothing, and joins theirs", async () => {
  const cluster = new VirtualCluster(1);
  const all = ["a", "b", "c"];
  await beginAll(cluster, all, all);
  await cluster.until("a is about to create", () => cluster.time.now >= 250);
  for (const host of "bc") cluster.network.cutOneWay("a", host);
  await cluster.until("both sides have created", () => creators(cluster).length === 2, 60_000);
  const at = (host: string) => cluster.node(host).get<TestFunctions["ledger"]>("ledger", "k");
  await assert.rejects(cluster.settled(at("a").add(1)));
  await cluster.settled(at("b").add(10));
  cluster.network.healAll();
  await cluster.until("whole", () => cluster.isWhole, 120_000);
  assert.equal(await cluster.settled(at("a").total()), 10);
  await cluster.end();
});

void test("with minNodes nobody creates anything before so many see each other", async () => {
  const cluster = new VirtualCluster(2);
  const join = ["a", "b", "c"].map((host) => cluster.address(host));
  await cluster.begin("c", { join, minNodes: 3 });
  await cluster.begin("b", { join, minNodes: 3 });
  await cluster.sleep(20_000);
  assert.deepEqual(creators(cluster), []);
  assert.ok(waitingOf(cluster, "b").includes("needs 3 nodes"));
  await cluster.begin("a", { join, minNodes: 3 });
  await cluster.until("whole", () => cluster.isWhole, 5_000);
  assert.deepEqual(creators(cluster), ["a"]);
  await cluster.end();
});

void test("a node with minNodes that comes late joins what is there", async () => {
  const cluster = new VirtualCluster(3);
  await cluster.form(["b", "c", "d"]);
  const join = ["b", "c", "d"].map((host) => cluster.address(host));
  await cluster.start("a", { join, minNodes: 3 });
  await cluster.until("whole", () => cluster.isWhole, 20_000);
  assert.deepEqual(creators(cluster), ["b"]);
  await cluster.end();
});

// The table of members was complete before there was anything to share: nothing changed any more
// that made the creator look at it.
void test("a cluster that is born when everybody is already here is shared at once", async () => {
  const cluster = new VirtualCluster(4);
  const join = ["a", "b", "c"].map((host) => cluster.address(host));
  for (const host of ["a", "b", "c"]) await cluster.begin(host, { join, minNodes: 3 });
  const took = await cluster.until("whole", () => cluster.isWhole, 5_000);
  assert.ok(took < 2_000, `took ${took} ms`);
  await cluster.end();
});

async function beginAll(cluster: VirtualCluster, hosts: string[], all: string[], changes = {}) {
  const join = all.map((host) => cluster.address(host));
  const nodes = [];
  for (const host of hosts) nodes.push(await cluster.begin(host, { join, ...changes }));
  return nodes;
}

async function misfitFindings(cluster: VirtualCluster, host: string) {
  const { findings } = await cluster.settled(doctorOf(cluster.node(host), anybody));
  return findings.filter(({ what }) => what.includes("other settings"));
}

for (const [changes, message] of [
  [{ partitionCount: 1 }, /partitions is 1 here and 64 in the cluster/],
  [{ partitionCount: 1, minNodes: 2 }, /partitions is 1 here and 64 in the cluster/],
  [{ replicas: 5 }, /replicas is 5 here and 3 in the cluster/],
] as const) {
  void test(`two nodes with ${JSON.stringify(changes)} become no second cluster, and doctor names them`, async () => {
    const cluster = new VirtualCluster(6);
    await cluster.form(["old"]);
    const added = await beginAll(cluster, ["a", "b"], ["old", "a", "b"], changes);
    await cluster.until("they give up", () => added.every(({ failed }) => failed), 20_000);
    assert.deepEqual(creators(cluster), ["old"]);
    for (const { failed } of added) assert.match(failed!.message, message);
    const [finding] = await misfitFindings(cluster, "old");
    assert.match(finding!.what, /a at ws:\/\/a:.*b at ws:\/\/b:/);
    assert.equal(finding!.isGood, false);
    for (const host of ["a", "b"]) {
      cluster.crash(host);
      await cluster.start(host);
    }
    assert.deepEqual(await misfitFindings(cluster, "old"), []);
    await cluster.end();
  });
}

for (const [fitting, misfits] of [
  ["bc", "a"],
  ["ab", "c"],
  ["cde", "ab"],
]) {
  for (const minNodes of [1, 2]) {
    void test(`at a first start with minNodes ${minNodes}, ${fitting} form their cluster although ${misfits} do not fit`, async () => {
      const cluster = new VirtualCluster(7);
      const all = `${misfits}${fitting}`.split("");
      const wrong = await beginAll(cluster, misfits!.split(""), all, {
        partitionCount: 1,
        minNodes,
      });
      const right = await beginAll(cluster, fitting!.split(""), all, { minNodes });
      await cluster.until("they serve", () => right.every(({ node }) => node.isReady), 20_000);
      assert.deepEqual(creators(cluster), [fitting![0]]);
      for (const { failed, host } of wrong) {
        assert.equal(failed?.code, "incompatible");
        cluster.nodes.delete(host);
      }
      await cluster.end();
    });
  }
}

void test("doctor names a cluster with other settings that was born apart, on both sides", async () => {
  const cluster = new VirtualCluster(8);
  await cluster.form(["a"]);
  await cluster.begin("b", { partitionCount: 1 });
  cluster.node("a").parts.links.dial(cluster.address("b"));
  await cluster.sleep(5_000);
  assert.match((await misfitFindings(cluster, "a"))[0]!.what, /ws:\/\/b:.*partitions is 64/);
  assert.match((await misfitFindings(cluster, "b"))[0]!.what, /a at ws:\/\/a:.*partitions is 64/);
  await cluster.end();
});
