/** Which nodes link at which stage, and what those of the last release are told. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { newestFormat } from "../../../src/model/version.ts";
import { placementVersion } from "../../../src/ring/placement.ts";
import { finishUpgrade } from "../../../src/runtime/cluster/finish-upgrade.ts";
import { commonStages, formatAt, stagesBy } from "../../../src/runtime/cluster/format-stage.ts";
import { formatSteps } from "../../../src/runtime/cluster/format-steps.ts";
import { formatVersion } from "../../../src/storage/format.ts";
import { protocolMax } from "../../../src/wire/agreement.ts";
import { formatStages, type FormatStage, type HelloMessage } from "../../../src/wire/messages.ts";
import { dialRaw, type RawPeer } from "../../node/support/raw-peer.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { releasedStages } from "./released-stages.ts";

const settings = { partitionCount: 64, replicas: 3, placementVersion };
const old = { id: "old", boot: 1, address: "ws://old:7400", zone: "", weight: 1, settings };
let greetingCount = 0;

/** Says hello to `a` as the last release does, and waits for the answer. */
async function greet(cluster: VirtualCluster, changes: Partial<HelloMessage> = {}) {
  const peer = await dialRaw(cluster, `old-${(greetingCount += 1)}`, "a", true);
  peer.channel.send({
    type: "hello",
    protocolMin: 10,
    protocolMax: 11,
    features: ["stage=native", "stage10=native", "stage11=native"],
    channel: "control",
    cluster: "default",
    node: old,
    ...changes,
  });
  await cluster.until("an answer comes", () => peer.received.length > 0);
  return peer;
}

function answerTo({ received: [first] }: RawPeer): string | undefined {
  return first?.type === "refused" ? first.code : first?.type;
}

test("the last step leads to the newest format and log, and to a protocol that is spoken", () => {
  const { format, logVersion } = formatSteps.at(-1)!;
  assert.deepEqual([format, logVersion], [newestFormat, formatVersion]);
  assert.ok(format <= protocolMax);
});

test("two nodes agree on their stage, and only a fresh one ever lowers its format", () => {
  const at = (stage12: FormatStage) =>
    ({ stage: "native", stage10: "native", stage11: "native", stage12 }) as const;
  for (const a of formatStages.map(at)) {
    for (const b of formatStages.map(at)) {
      const common = commonStages(a, b);
      assert.deepEqual(common, commonStages(b, a));
      if (formatAt(common ?? a) < formatAt(a)) assert.equal(a.stage12, "fresh");
      if (formatAt(a) < formatAt(common ?? a)) assert.equal(b.stage12, "finished");
    }
  }
});

for (const [stage, answer, format] of [
  ["fresh", "welcome", 11],
  ["upgrading", "welcome", 11],
  ["promised", "not_ready", 11],
  ["native", "not_ready", 12],
  ["finished", "protocol_mismatch", 12],
] as const) {
  test(`a node that is ${stage} answers the last release with ${answer}`, async () => {
    const cluster = new VirtualCluster();
    const { node } = await cluster.start("a");
    node.parts.format.advance({ stage12: stage });
    assert.equal(answerTo(await greet(cluster)), answer);
    assert.equal(node.status().format, format);
    const isLogged = cluster.lines("warn").some(({ fields }) => fields["peer"] === "old");
    assert.equal(isLogged, answer !== "welcome");
    await cluster.end();
  });
}

test("a node of protocol 8 to 10 is told the way out, and never by a mismatch, which would end it", async () => {
  const cluster = new VirtualCluster();
  const { format } = (await cluster.start("a")).node.parts;
  for (const stage of ["fresh", "finished"] as const) {
    format.advance(stagesBy(() => stage));
    for (const spoken of [8, 9, 10]) {
      const peer = await greet(cluster, { protocolMin: 8, protocolMax: spoken, features: [] });
      assert.equal(answerTo(peer), "not_ready");
      assert.match(JSON.stringify(peer.received), /upgraded to 0\.4\.0 first/);
    }
    assert.equal(format.current, 12);
  }
  await cluster.end();
});

test("a node of the last release is welcome at every stage of its own upgrades", async () => {
  for (const { stages, format } of releasedStages) {
    const cluster = new VirtualCluster();
    const { node } = await cluster.start("a");
    const features = Object.entries(stages).map((entry) => entry.join("="));
    assert.equal(answerTo(await greet(cluster, { features })), "welcome");
    assert.deepEqual(node.parts.format.stages, { ...stages, stage12: "upgrading" });
    assert.equal(node.status().format, format);
    await cluster.end();
  }
});

test("a new cluster that has only used format 11 still lets the last release in", async () => {
  const cluster = new VirtualCluster();
  const { format } = (await cluster.start("a")).node.parts;
  format.require(11, "a unique value");
  assert.equal(answerTo(await greet(cluster)), "welcome");
  assert.deepEqual(format.stages, {
    stage: "native",
    stage10: "native",
    stage11: "native",
    stage12: "upgrading",
  });
  await cluster.end();
});

test("a linked node of the last release holds the upgrade up, and is cut off by a promise", async () => {
  const cluster = new VirtualCluster();
  const { parts } = (await cluster.start("a")).node;
  await greet(cluster);
  const data = await greet(cluster, { channel: "data" });
  await cluster.until("it is a member", () => parts.cluster.members.has("old"));
  await assert.rejects(cluster.settled(finishUpgrade(parts)), /old runs an older version/);
  // As if it had joined just after the members were checked.
  parts.format.advance({ stage12: "promised" });
  await cluster.until("it is cut off", () => data.closed !== undefined);
  assert.ok(data.received.some(({ type }) => type === "functions"));
  await cluster.end();
});

/** `a` and `b` are upgrading; then `c` founds a cluster at an address that they dial now and then. */
async function withFounder(): Promise<VirtualCluster> {
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b", "c"], { buggify: { format: 11 } });
  cluster.crash("c");
  await cluster.sleep(20_000);
  await cluster.start("c", { join: [] });
  assert.equal(cluster.node("c").status().format, 12);
  return cluster;
}

test("an empty founder takes the format of the cluster that finds it, even after a finish", async () => {
  const cluster = await withFounder();
  assert.equal((await cluster.settled(finishUpgrade(cluster.node("c").parts))).changed, false);
  await cluster.until("they have merged", () => cluster.isWhole, 120_000);
  for (const { node } of cluster.nodes.values()) assert.equal(node.status().format, 11);
  await cluster.end();
});

test("a founder that has used the new format does not finish another cluster's upgrade", async () => {
  const cluster = await withFounder();
  cluster.node("c").parts.format.require(12, "a marvel");
  await cluster.sleep(90_000);
  const stages = [...cluster.nodes.values()].map(({ node }) => node.parts.format.stages.stage12);
  assert.deepEqual(stages, ["upgrading", "upgrading", "native"]);
  for (const host of ["a", "c"]) {
    assert.match(JSON.stringify(cluster.lines("warn", host)), /created in format 12 cannot merge/);
  }
  await cluster.end();
});

test("the first use of the new format fixes it on all nodes of a new cluster", async () => {
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b"]);
  cluster.node("b").parts.format.require(12, "a marvel");
  await cluster.sleep(100);
  assert.equal(answerTo(await greet(cluster)), "not_ready");
  assert.equal((await cluster.start("c")).node.parts.format.stages.stage12, "native");
  await cluster.end();
});
