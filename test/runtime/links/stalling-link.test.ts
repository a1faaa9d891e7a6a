/** A link that carries probes but no work, and one that carries work slowly. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

/** A stall takes up to seven seconds to show, and the takeover follows. Keep-alive takes 25 s. */
const noticedMs = 10_000;
const hosts = ["a", "b", "c"];
const text = "x".repeat(2_000);

async function formed(seed: number) {
  const cluster = new VirtualCluster(seed);
  await cluster.form(hosts);
  const client = await cluster.client("client", ["a"], { direct: false });
  const keys = hosts.map((host) => cluster.keyLedBy(host));
  const write = (key: string, value = text) =>
    client.get("ledger", key).with({ timeoutMs: 120_000 }).keep(value);
  const warnings = () => cluster.log.filter(({ level }) => level === "warn");
  const end = async () => {
    await cluster.settled(client.close());
    await cluster.end();
  };
  return { cluster, keys, write, warnings, end };
}

const termsOf = (cluster: VirtualCluster) =>
  hosts.map((host) => cluster.node(host).status().primaries);

for (const [direction, isSent, isReceived] of [
  ["sends", true, false],
  ["receives", false, true],
  ["sends or receives", true, true],
] as const) {
  test(`the others take over from a node that loses the large packets it ${direction}`, async () => {
    const { cluster, keys, write, warnings, end } = await formed(1);
    for (const other of ["a", "b"]) {
      if (isSent) cluster.network.dropLargeFrames("c", other);
      if (isReceived) cluster.network.dropLargeFrames(other, "c");
    }
    const began = cluster.time.now;
    await cluster.settled(Promise.all(keys.map((key) => write(key))));
    assert.ok(cluster.time.now - began < noticedMs, `it took ${cluster.time.now - began} ms`);

    const { members } = cluster.node("a").parts.cluster;
    await cluster.until("c counts as dead", () => members.get("c")!.status === "dead");
    for (let second = 0; second < 60; second++) {
      await cluster.sleep(1_000);
      assert.equal(cluster.node("a").parts.links.link("c"), undefined, "the link stays down");
    }
    const said = warnings().map(({ message }) => message);
    assert.ok(said.some((line) => line.includes("answers probes, but its data has stopped")));
    assert.ok(said.some((line) => /small messages reach c.*MTU/.test(line)));

    cluster.network.healAll();
    await cluster.until("c is back", () => cluster.isWhole && cluster.isHome, 120_000);
    await end();
  });
}

test("a link that passes the test of its path and keeps stalling is held down", async () => {
  const { cluster, keys, write, warnings, end } = await formed(5);
  for (const other of ["a", "b"]) cluster.network.dropLargeFrames("c", other, 20_000);
  const began = cluster.time.now;
  await cluster.settled(write(keys[2]!, "x".repeat(30_000)));
  assert.ok(cluster.time.now - began < 2 * noticedMs, `it took ${cluster.time.now - began} ms`);
  assert.ok(warnings().some(({ message }) => message.includes("counts as broken for 30 s")));
  cluster.network.healAll();
  await cluster.until("c is back", () => cluster.isWhole && cluster.isHome, 120_000);
  await end();
});

test("a data connection that has gone silent is replaced, and nothing is taken over", async () => {
  const { cluster, keys, write, end } = await formed(2);
  const terms = termsOf(cluster);
  assert.equal(cluster.network.silence("a", "c", 1), 1);
  const began = cluster.time.now;
  await cluster.settled(write(keys[2]!));
  assert.ok(cluster.time.now - began < noticedMs, `it took ${cluster.time.now - began} ms`);
  assert.ok(cluster.time.now - began > 3_000, "the call met the silent connection");
  assert.deepEqual(termsOf(cluster), terms);
  await end();
});

test("a link that needs a minute for one frame is kept", async () => {
  const { cluster, keys, write, warnings, end } = await formed(3);
  const [terms, warningCount] = [termsOf(cluster), warnings().length];
  const link = cluster.node("c").parts.links.link("a");
  cluster.network.setLink("a", "c", { delayMs: () => 20, bytesPerMs: 8 });
  await cluster.settled(write(keys[0]!, "x".repeat(480_000)));
  await cluster.sleep(150_000);
  assert.ok(cluster.node("c").parts.links.link("a") === link, "it is the same link");
  assert.deepEqual(warnings().slice(warningCount), []);
  assert.deepEqual(termsOf(cluster), terms);
  await end();
});

test("a narrow link is not filled with snapshots of what is already on its way", async () => {
  const { cluster, keys, write, end } = await formed(6);
  const [valueBytes, writeCount] = [20_000, 10];
  cluster.network.setLink("a", "c", { delayMs: () => 5, bytesPerMs: 10 });
  const data = cluster.node("c").parts.links.link("a")!.data!;
  const before = data.receivedBytes!;
  for (let count = 0; count < writeCount; count++) {
    await cluster.settled(write(keys[0]!, String(count).repeat(valueBytes)));
    await cluster.sleep(3_000);
  }
  await cluster.sleep(60_000);
  const copies = (data.receivedBytes! - before) / (valueBytes * writeCount);
  assert.ok(copies >= 1 && copies < 1.2, `each value crossed the link ${copies} times`);
  await end();
});
for (const [direction, outward, inward] of [
  ["both directions", 2, 2],
  ["one direction", 2, 1_000],
] as const) {
  test(`a path that takes five seconds for its test in ${direction} becomes a link`, async () => {
    const { cluster, warnings, end } = await formed(6);
    cluster.network.setLink("a", "c", { delayMs: () => 20, bytesPerMs: outward });
    cluster.network.setLink("c", "a", { delayMs: () => 20, bytesPerMs: inward });
    const linkOf = () => cluster.node("a").parts.links.link("c");
    linkOf()!.terminate();
    await cluster.sleep(30_000);
    assert.notEqual(linkOf(), undefined);
    assert.ok(!warnings().some(({ message }) => message.includes("MTU")));
    await end();
  });
}

test("a node that is frozen is not reported as a stalled link", async () => {
  const { cluster, keys, write, warnings, end } = await formed(4);
  const { platform } = cluster.nodes.get("c")!;
  platform.pause();
  await cluster.settled(write(keys[2]!));
  await cluster.sleep(20_000);
  platform.resume();
  await cluster.until("c is back", () => cluster.isWhole && cluster.isHome, 120_000);
  assert.deepEqual(
    warnings().filter(({ message }) => /answers probes|MTU/.test(message)),
    [],
  );
  await end();
});
