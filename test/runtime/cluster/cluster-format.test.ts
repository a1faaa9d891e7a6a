/** Which nodes link at which stage, and what those of the last release are told. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { placementVersion } from "../../../src/ring/placement.ts";
import { finishUpgrade } from "../../../src/runtime/cluster/finish-upgrade.ts";
import { commonStage, formatAt } from "../../../src/runtime/cluster/format-stage.ts";
import { formatStages, type HelloMessage } from "../../../src/wire/messages.ts";
import { dialRaw, type RawPeer } from "../../node/support/raw-peer.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

const settings = { partitionCount: 64, replicas: 3, placementVersion };
const old = { id: "old", boot: 1, address: "ws://old:7400", zone: "", weight: 1, settings };
let greetingCount = 0;

/** Says hello to `a` as the last release does, and waits for the answer. */
async function greet(cluster: VirtualCluster, changes: Partial<HelloMessage> = {}) {
  const peer = await dialRaw(cluster, `old-${String((greetingCount += 1))}`, "a", true);
  peer.channel.send({
    ...{ type: "hello", protocolMin: 8, protocolMax: 8, features: [], channel: "control" },
    ...{ cluster: "default", node: old, ...changes },
  });
  await cluster.until("an answer comes", () => peer.received.length > 0);
  return peer;
}

function answerTo({ received: [first] }: RawPeer): string | undefined {
  return first?.type === "refused" ? first.code : first?.type;
}

test("two nodes agree on their stage, and only a fresh one ever lowers its format", () => {
  for (const a of formatStages) {
    for (const b of formatStages) {
      const common = commonStage(a, b);
      assert.equal(common, commonStage(b, a));
      if (a !== "fresh") assert.ok(formatAt(common ?? a) >= formatAt(a), `${a} meets ${b}`);
      if (formatAt(a) < formatAt(common ?? a)) assert.equal(b, "finished");
    }
  }
});

for (const [stage, answer, format] of [
  ["fresh", "welcome", 8],
  ["upgrading", "welcome", 8],
  ["promised", "not_ready", 8],
  ["native", "not_ready", 9],
  ["finished", "protocol_mismatch", 9],
] as const) {
  test(`a node that is ${stage} answers the last release with ${answer}`, async () => {
    const cluster = new VirtualCluster();
    const { node } = await cluster.start("a");
    node.parts.format.advance(stage);
    assert.equal(answerTo(await greet(cluster)), answer);
    assert.equal(node.status().format, format);
    const isLogged = cluster.lines("warn").some(({ fields }) => fields["peer"] === "old");
    assert.equal(isLogged, answer !== "welcome");
    await cluster.end();
  });
}

test("the last release is not told of other settings as a mismatch, which would end it", async () => {
  const cluster = new VirtualCluster();
  await cluster.start("a");
  const node = { ...old, settings: { ...settings, replicas: 2 } };
  for (const changes of [{ cluster: "other" }, { node }]) {
    assert.equal(answerTo(await greet(cluster, changes)), "not_ready");
    assert.match(answerTo(await greet(cluster, { ...changes, protocolMax: 9 }))!, /_mismatch$/);
  }
  assert.equal(cluster.node("a").parts.format.stage, "fresh");
  await cluster.end();
});

test("a linked node of the last release holds the upgrade up, and is sent nothing new", async () => {
  const cluster = new VirtualCluster();
  const { parts } = (await cluster.start("a")).node;
  await greet(cluster);
  const data = await greet(cluster, { channel: "data" });
  await cluster.until("it is a member", () => parts.cluster.members.has("old"));
  await assert.rejects(cluster.settled(finishUpgrade(parts)), /old runs an older version/);
  // As if it had joined just after the members were checked.
  parts.format.advance("promised");
  await cluster.until("it is cut off", () => data.closed !== undefined);
  assert.ok(data.received.some(({ type }) => type === "functions"));
  assert.ok(data.received.every(({ type }) => type !== "format"));
  await cluster.end();
});

/** `a` and `b` are upgrading; then `c` founds a cluster at an address that they dial now and then. */
async function withFounder(): Promise<VirtualCluster> {
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b", "c"], { buggify: { format: 8 } });
  cluster.crash("c");
  await cluster.sleep(20_000);
  await cluster.start("c", { join: [] });
  assert.equal(cluster.node("c").status().format, 9);
  return cluster;
}

test("an empty founder takes the format of the cluster that finds it, even after a finish", async () => {
  const cluster = await withFounder();
  assert.equal((await cluster.settled(finishUpgrade(cluster.node("c").parts))).changed, false);
  await cluster.until("they have merged", () => cluster.isWhole, 120_000);
  for (const { node } of cluster.nodes.values()) assert.equal(node.status().format, 8);
  await cluster.end();
});

test("a founder that has used the new format does not finish another cluster's upgrade", async () => {
  const cluster = await withFounder();
  cluster.node("c").parts.format.require("a marvel");
  await cluster.sleep(90_000);
  const stages = [...cluster.nodes.values()].map(({ node }) => node.parts.format.stage);
  assert.deepEqual(stages, ["upgrading", "upgrading", "native"]);
  for (const host of ["a", "c"]) {
    assert.match(JSON.stringify(cluster.lines("warn", host)), /created in format 9 cannot merge/);
  }
  await cluster.end();
});

test("the first use of the new format fixes it on all nodes of a new cluster", async () => {
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b"]);
  cluster.node("b").parts.format.require("a marvel");
  await cluster.sleep(100);
  assert.equal(answerTo(await greet(cluster)), "not_ready");
  assert.equal((await cluster.start("c")).node.parts.format.stage, "native");
  await cluster.end();
});
