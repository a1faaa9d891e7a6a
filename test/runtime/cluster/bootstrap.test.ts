import assert from "node:assert/strict";
import { test } from "node:test";
import { doctorOf } from "../../../src/gateway/views/doctor.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

function creators(cluster: VirtualCluster): string[] {
  return cluster
    .lines("info")
    .filter(({ message }) => message === "created the cluster")
    .map(({ node }) => node);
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

void test("a node that meets only itself, under another name, creates the cluster at once", async () => {
  const cluster = new VirtualCluster(1);
  const join = [cluster.address("a")];
  const { node } = await cluster.begin("a", { join, advertise: "ws://alias:7400" });
  await cluster.until("it serves", () => node.isReady, 200);
  assert.deepEqual(creators(cluster), ["a"]);
  assert.deepEqual(cluster.lines("warn"), []);
  await cluster.end();
});

void test("a node that meets itself and a silent address waits for the silent one", async () => {
  const cluster = new VirtualCluster(1);
  const join = [cluster.address("a"), cluster.address("nobody")];
  const { node } = await cluster.begin("a", { join, advertise: "ws://alias:7400" });
  await cluster.sleep(2_900);
  assert.equal(node.isReady, false);
  await cluster.until("it serves", () => node.isReady, 500);
  const warned = cluster.lines("warn").map(({ message }) => message);
  assert.equal(warned.length, 1);
  assert.match(warned[0]!, /^none of ws:\/\/nobody:\d+ answered in 3000 ms/);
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

void test("a node that reaches nobody serves alone after three seconds", async () => {
  const cluster = new VirtualCluster(1);
  const { node } = await cluster.begin("a", { join: [cluster.address("nobody")] });
  await cluster.sleep(2_900);
  assert.equal(node.isReady, false);
  await cluster.sleep(300);
  assert.equal(node.isReady, true);
  await cluster.end();
});

void test("two nodes that only join each other create one cluster", async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const cluster = new VirtualCluster(seed);
    await cluster.begin("a", { join: [cluster.address("b")] });
    await cluster.begin("b", { join: [cluster.address("a")] });
    await cluster.until("whole", () => cluster.isWhole, 10_000);
    assert.deepEqual(creators(cluster), ["a"], `seed ${seed}`);
    await cluster.end();
  }
});

void test("with minNodes nobody creates anything before so many see each other", async () => {
  const cluster = new VirtualCluster(2);
  const join = ["a", "b", "c"].map((host) => cluster.address(host));
  await cluster.begin("c", { join, minNodes: 3 });
  await cluster.begin("b", { join, minNodes: 3 });
  await cluster.sleep(20_000);
  assert.deepEqual(creators(cluster), []);
  assert.ok(cluster.lines("warn").some(({ message }) => message === "waiting for a cluster"));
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

void test("two clusters that were born apart become one, with what both hold", async () => {
  const cluster = new VirtualCluster(5);
  cluster.network.cut("a", "b");
  await cluster.begin("a", { join: [cluster.address("b")] });
  await cluster.sleep(50);
  await cluster.begin("b", { join: [cluster.address("a")] });
  await cluster.sleep(9_000);
  assert.deepEqual(creators(cluster).sort(), ["a", "b"]);
  const first = await cluster.client("client-1", ["a"]);
  const second = await cluster.client("client-2", ["b"]);
  await cluster.settled(first.get("ledger", "k").add(1));
  await cluster.settled(second.get("ledger", "k").add(10));
  cluster.network.healAll();
  await cluster.until("whole", () => cluster.isWhole, 120_000);
  assert.equal(await cluster.settled(first.get("ledger", "k").total()), 11);
  assert.equal(await cluster.settled(second.get("ledger", "k").total()), 11);
  await cluster.end();
});

for (const [older, younger] of ["az", "za"]) {
  void test(`once ${older} has met the younger cluster of ${younger}, all nodes know every primary`, async () => {
    const cluster = new VirtualCluster(5);
    await cluster.form([older!]);
    // Its partitions change hands, so their terms are above those of the older cluster.
    await cluster.begin(younger!);
    await cluster.start("y", { join: [cluster.address(younger!)] });
    await cluster.sleep(20_000);
    await cluster.start("m", { join: [older!, younger!].map((host) => cluster.address(host)) });
    await cluster.until("whole", () => cluster.isWhole && cluster.isHome, 120_000);
    await cluster.sleep(1_000);
    assertPrimariesKnown(cluster);
    const client = await cluster.client("client", ["m"]);
    await cluster.settled(client.get("ledger", "k").add(1));
    const keys = client.keys("ledger")[Symbol.asyncIterator]();
    assert.equal((await cluster.settled(keys.next())).value, "k");
    await cluster.end();
  });
}

for (const fate of ["dies", "restarts empty"]) {
  void test(`if the older cluster ${fate} as the two meet, all nodes know the primaries that remain`, async () => {
    const cluster = new VirtualCluster(5);
    const join = [cluster.address("x")];
    await cluster.form(["a"]);
    await cluster.begin("x");
    for (const host of "yz") await cluster.start(host, { join });
    await cluster.sleep(20_000);
    await cluster.begin("m", { join: [cluster.address("a"), ...join] });
    const routesToA = (host: string): boolean => {
      const { routes } = cluster.node(host).parts;
      return Array.from({ length: routes.partitionCount }).some(
        (_, p) => routes.primaryOf(p) === "a",
      );
    };
    await cluster.until("a has announced itself", () => ["x", "y", "z"].some(routesToA));
    for (const host of "am") cluster.crash(host);
    if (fate !== "dies") await cluster.begin("a", { join });
    await cluster.sleep(20_000);
    assertPrimariesKnown(cluster);
    await cluster.end();
  });
}

function assertPrimariesKnown(cluster: VirtualCluster): void {
  const led = [...cluster.nodes].flatMap(([primary, { node }]) =>
    node.status().primaries.map(({ partition }) => ({ primary, partition })),
  );
  assert.notEqual(led.length, 0);
  for (const host of cluster.nodes.keys())
    for (const { primary, partition } of led)
      assert.equal(cluster.node(host).parts.routes.primaryOf(partition), primary);
}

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
  await cluster.begin("a", { join: [cluster.address("b")] });
  await cluster.sleep(5_000);
  await cluster.begin("b", { partitionCount: 1 });
  await cluster.sleep(5_000);
  assert.match((await misfitFindings(cluster, "a"))[0]!.what, /ws:\/\/b:.*partitions is 64/);
  assert.match((await misfitFindings(cluster, "b"))[0]!.what, /a at ws:\/\/a:.*partitions is 64/);
  await cluster.end();
});
