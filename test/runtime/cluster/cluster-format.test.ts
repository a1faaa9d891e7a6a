/**
 * Which nodes link at which stage, and what older ones are told.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { upgradeFindingOf } from "../../../src/gateway/views/upgrade.ts";
import { newestFormat } from "../../../src/model/version.ts";
import { placementVersion } from "../../../src/ring/placement.ts";
import { finishUpgrade } from "../../../src/runtime/cluster/finish-upgrade.ts";
import {
  commonStages,
  featuresOf,
  formatAt,
  stagesBy,
  stagesIn,
  stagesOf,
} from "../../../src/runtime/cluster/format-stage.ts";
import { newestStep } from "../../../src/runtime/cluster/format-steps.ts";
import { formatVersion } from "../../../src/storage/format.ts";
import { nodeProtocolMin, protocolMax } from "../../../src/wire/agreement.ts";
import { formatStages, type FormatStage, type HelloMessage } from "../../../src/wire/messages.ts";
import { dialRaw, type RawPeer } from "../../node/support/raw-peer.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";
import { releasedStages } from "./released-stages.ts";

const settings = { partitionCount: 64, replicas: 3, placementVersion };
const old = { id: "old", boot: 1, address: "ws://old:7400", zone: "", weight: 1, settings };
let greetingCount = 0;
const finished = stagesOf(stagesBy(() => "finished"));
/** The greeting of a node that does not know the step to 13. */
const unaware = {
  node: old,
  protocol: 14,
  features: ["stage=finished", "stage10=finished", "stage11=finished", "stage12=finished"],
};

/** Says hello to `a` as the last release does, and waits for the answer. */
async function greet(cluster: VirtualCluster, changes: Partial<HelloMessage> = {}) {
  const peer = await dialRaw(cluster, `old-${(greetingCount += 1)}`, "a", true);
  peer.channel.send({
    type: "hello",
    protocolMin: 13,
    protocolMax: 14,
    features: unaware.features,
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
  const { format, logVersion, protocol } = newestStep;
  assert.deepEqual([format, logVersion], [newestFormat, formatVersion]);
  assert.ok(protocol <= protocolMax);
});

test("two nodes agree on their stage, and only a fresh one ever lowers its format", () => {
  const at = (stage13: FormatStage) => ({ ...finished, stage13 });
  for (const a of formatStages.map(at)) {
    for (const b of formatStages.map(at)) {
      const common = commonStages(a, b);
      assert.deepEqual(common, commonStages(b, a));
      if (formatAt(common ?? a) < formatAt(a)) assert.equal(a.stage13, "fresh");
      if (formatAt(a) < formatAt(common ?? a)) assert.equal(b.stage13, "finished");
    }
  }
});

for (const [stage, answer, format] of [
  ["fresh", "welcome", 12],
  ["upgrading", "welcome", 12],
  ["promised", "not_ready", 12],
  ["native", "not_ready", 13],
  ["finished", "protocol_mismatch", 13],
] as const) {
  test(`a node that is ${stage} answers one that does not know the step with ${answer}`, async () => {
    const cluster = new VirtualCluster();
    const { node } = await cluster.start("a");
    node.parts.format.advance({ stage13: stage });
    assert.equal(node.parts.format.admit(unaware)?.code ?? "welcome", answer);
    assert.equal(node.status().format, format);
    const isLogged = cluster.lines("warn").some(({ fields }) => fields["peer"] === "old");
    assert.equal(isLogged, answer !== "welcome");
    await cluster.end();
  });
}

test("a node of protocol 8 to 13 is told the way out, and never by a mismatch, which would end it", async () => {
  const cluster = new VirtualCluster();
  await cluster.start("a");
  for (let spoken = 8; spoken < nodeProtocolMin; spoken++) {
    const peer = await greet(cluster, { protocolMin: 8, protocolMax: spoken, features: [] });
    assert.equal(answerTo(peer), "not_ready");
    assert.match(JSON.stringify(peer.received), /upgraded to 0\.7\.0 first/);
  }
  await cluster.end();
});

test("at whatever stage a node of the last release is, its welcome finishes the upgrade to 12, which is logged once", async () => {
  const reached = { ...finished, stage13: "upgrading" };
  for (const { stages, format } of releasedStages) {
    const cluster = new VirtualCluster();
    const { node } = await cluster.start("a");
    for (const channel of ["control", "data"] as const) {
      const [welcome] = (await greet(cluster, { channel, features: featuresOf(stages) })).received;
      assert.ok(welcome?.type === "welcome");
      assert.deepEqual(commonStages(stages, stagesIn(welcome.features)), reached);
    }
    assert.deepEqual([node.parts.format.stages, node.status().format], [reached, 12]);
    const told = JSON.stringify(cluster.lines("warn")).match(/finished the upgrade[^:]*/g);
    const text = `finished the upgrade to cluster format 12, because the node old had format ${format}`;
    assert.deepEqual(told, format < 12 ? [text] : null);
    await cluster.end();
  }
});

test("a linked node that does not know the step holds the upgrade up, and is cut off by a promise", async () => {
  const cluster = new VirtualCluster();
  const { parts } = (await cluster.start("a")).node;
  await greet(cluster);
  const data = await greet(cluster, { channel: "data" });
  await cluster.until("it is a member", () => parts.cluster.members.has("old"));
  await assert.rejects(cluster.settled(finishUpgrade(parts)), /old runs an older version/);
  // As if it had joined just after the members were checked.
  parts.format.advance({ stage13: "promised" });
  await cluster.until("it is cut off", () => data.closed !== undefined);
  assert.ok(data.received.some(({ type }) => type === "functions"));
  await cluster.end();
});

/** `a` and `b` are upgrading; then `c` founds a cluster at an address that they dial now and then. */
async function withFounder(): Promise<VirtualCluster> {
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b", "c"], { buggify: { format: 12 } });
  cluster.crash("c");
  await cluster.sleep(20_000);
  await cluster.start("c", { join: [] });
  assert.equal(cluster.node("c").status().format, 13);
  return cluster;
}

test("an empty founder takes the format of the cluster that finds it, even after a finish", async () => {
  const cluster = await withFounder();
  assert.equal((await cluster.settled(finishUpgrade(cluster.node("c").parts))).changed, false);
  await cluster.until("they have merged", () => cluster.isWhole, 120_000);
  for (const { node } of cluster.nodes.values()) assert.equal(node.status().format, 12);
  await cluster.end();
});

test("a founder that has used the new format does not finish another cluster's upgrade", async () => {
  const cluster = await withFounder();
  cluster.node("c").parts.format.require(13, "a marvel");
  await cluster.sleep(90_000);
  const stages = [...cluster.nodes.values()].map(({ node }) => node.parts.format.stages.stage13);
  assert.deepEqual(stages, ["upgrading", "upgrading", "native"]);
  for (const host of ["a", "c"]) {
    assert.match(JSON.stringify(cluster.lines("warn", host)), /created in format 13 cannot merge/);
  }
  await cluster.end();
});

test("the first use of the new format fixes it on all nodes of a new cluster", async () => {
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b"]);
  cluster.node("b").parts.format.require(13, "a marvel");
  await cluster.sleep(100);
  assert.equal(cluster.node("a").parts.format.admit(unaware)?.code, "not_ready");
  assert.equal((await cluster.start("c")).node.parts.format.stages.stage13, "native");
  await cluster.end();
});

test("status says how far an upgrade is, and what finishes it", async () => {
  const cluster = new VirtualCluster();
  const { node } = await cluster.start("a");
  const health = new Map([["a", { status: node.status() }]]) as never;
  const findingAt = (stage13: FormatStage) => upgradeFindingOf({ ...finished, stage13 }, health);
  assert.match(findingAt("upgrading").what, /format 12, so you can still go back/);
  assert.match(findingAt("promised").what, /format 13 was interrupted/);
  assert.match(findingAt("upgrading").advice!, /to unlock calendar timers/);
  for (const stage of ["upgrading", "promised", "finished"] as const)
    assert.equal(
      findingAt(stage).command?.join(" "),
      stage === "finished" ? undefined : "upgrade finish",
    );
  await cluster.end();
});
