/** What the other nodes do about a call that has blocked one of them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { quarantineFeature } from "../../../src/features/quarantine/feature.ts";
import { overviewOf } from "../../../src/gateway/views/overview.ts";
import { quarantineOf } from "../../../src/gateway/views/quarantine.ts";
import type { Principal } from "../../../src/model/principal.ts";
import { anybody } from "../../../src/runtime/clients/access.ts";
import { ledgerWith, Stage } from "./stage.ts";

const three = ["a", "b", "c"];
const quarantined = { code: "unavailable", message: /quarantined/ };

/** A timer of the key has blocked `a`, which is gone. */
async function afterLoop(hosts = three): Promise<{ stage: Stage; key: string }> {
  const stage = await Stage.form(hosts);
  return { stage, key: await block(stage, "a", hosts.at(-1)!) };
}

async function block(stage: Stage, host: string, caller: string, but = ""): Promise<string> {
  const { cluster } = stage;
  const key = cluster.keyLedBy(host, [but]);
  stage.killsOnce(host, key);
  await cluster.settled(stage.get(caller, key).plan("run"));
  await cluster.sleep(40_000);
  return key;
}

function release({ cluster }: Stage, host: string, target: string): Promise<number> {
  return cluster.settled(
    cluster.node(host).parts.feature(quarantineFeature)!.quarantine.release(target),
  );
}

test("only that operation of that key is refused, at once, and its timer waits for the release", async () => {
  const { stage, key } = await afterLoop();
  const { cluster } = stage;
  const askedAt = cluster.time.now;
  await assert.rejects(cluster.settled(stage.get("b", key).run()), {
    code: "unavailable",
    indeterminate: false,
    message: new RegExp(`quarantined, because it blocked .* of a; .*release ledger/${key}`),
  });
  assert.ok(cluster.time.now - askedAt < 100);
  assert.equal(await cluster.settled(stage.get("b", "other").run()), 1);
  assert.equal(await cluster.settled(stage.get("b", key).total()), 0);
  await assert.rejects(release(stage, "c", "ledger/other"), { code: "not_found" });
  assert.equal(await release(stage, "c", `ledger/${key}`), 1);
  assert.deepEqual([stage.countOn("b"), stage.countOn("c")], [0, 0]);
  await cluster.sleep(12_000);
  assert.equal(await cluster.settled(stage.get("b", key).total()), 1);
  await cluster.end();
});

test("a second key widens the quarantine to the operation", async () => {
  const { stage, key } = await afterLoop([...three, "d", "e"]);
  const { cluster } = stage;
  await block(stage, "b", "e", key);
  await assert.rejects(
    cluster.settled(stage.get("e", "other").run()),
    /other keys.*release ledger$/,
  );
  await cluster.settled(stage.get("e", "other").add());
  assert.equal(await release(stage, "d", "ledger"), 2);
  assert.equal(await cluster.settled(stage.get("e", "other").run()), 2);
  await cluster.end();
});

test("a node that joins holds the call back, also when all who heard the warning have left", async () => {
  const { stage, key } = await afterLoop();
  const { cluster } = stage;
  for (const [joins, leaves] of [
    ["d", "b"],
    ["e", "c"],
  ] as const) {
    await cluster.form([joins], { functions: { ledger: stage.ledger } });
    await cluster.settled(cluster.node(leaves).leave());
    cluster.crash(leaves);
  }
  await cluster.sleep(40_000);
  assert.equal(await cluster.settled(stage.get("d", key).total()), 0);
  await assert.rejects(cluster.settled(stage.get("d", key).run()), quarantined);
  await cluster.end();
});

test("a node that has missed the release does not bring the quarantine back", async () => {
  const { stage } = await afterLoop();
  const { cluster } = stage;
  await release(stage, "b", "ledger");
  const a = await cluster.begin("a", {
    functions: { ledger: stage.ledger },
    join: [cluster.address("b")],
  });
  assert.equal(stage.countOn("a"), 1);
  await cluster.settled(a.node.whenReady());
  await cluster.sleep(3_000);
  assert.deepEqual(
    three.map((host) => stage.countOn(host)),
    [0, 0, 0],
  );
  await cluster.end();
});

test("new code ends the quarantine node by node, and a reload of the same handlers everywhere", async () => {
  const { stage } = await afterLoop();
  const { cluster } = stage;
  await cluster.settled(cluster.node("b").reload({ ledger: ledgerWith(() => undefined, 2) }));
  await cluster.sleep(100);
  assert.deepEqual([stage.countOn("b"), stage.countOn("c")], [0, 1]);
  await cluster.settled(cluster.node("b").reload({ ledger: ledgerWith(() => undefined) }));
  await cluster.sleep(100);
  assert.deepEqual([stage.countOn("b"), stage.countOn("c")], [0, 0]);
  await cluster.end();
});

test("the caller of a long computation waits while others take over, and gets its result", async () => {
  const stage = await Stage.form(three);
  const { cluster } = stage;
  const key = cluster.keyLedBy("a");
  const { platform } = cluster.nodes.get("a")!;
  stage.onRun = () => {
    stage.onRun = () => undefined;
    stage.stall("a");
    platform.pause();
  };
  const call = stage.get("b", key).with({ timeoutMs: 30_000 }).run();
  await cluster.sleep(6_000);
  assert.deepEqual([stage.countOn("b"), stage.countOn("c")], [1, 1]);
  platform.resume();
  await cluster.sleep(1);
  assert.equal(stage.countOn("a"), 0, "it does not hold back its own call");
  stage.watcherOf("a").resumed();
  assert.equal(await cluster.settled(call), 1);
  await cluster.sleep(3_000);
  assert.deepEqual(
    three.map((host) => stage.countOn(host)),
    [0, 0, 0],
  );
  await cluster.end();
});

test("a computation that keeps losing its node is paused, and does not go round the nodes", async () => {
  const stage = await Stage.form(three);
  const { cluster } = stage;
  const key = cluster.keyLedBy("a");
  const blocked: string[] = [];
  stage.onRun = () => {
    const host = three.find((each) => {
      const { partitions } = cluster.node(each).parts;
      return partitions.isPrimary(partitions.partitionOf(`ledger/${key}`));
    })!;
    blocked.push(host);
    stage.stall(host);
    cluster.nodes.get(host)!.platform.pause();
  };
  for (const run of [0, 1]) {
    stage
      .get("c", key)
      .run()
      .catch(() => undefined);
    await cluster.sleep(6_000);
    const { onRun } = stage;
    stage.onRun = () => undefined;
    cluster.nodes.get(blocked[run]!)!.platform.resume();
    stage.watcherOf(blocked[run]!).resumed();
    await cluster.sleep(20_000);
    if (run === 0) stage.onRun = onRun;
  }
  await assert.rejects(cluster.settled(stage.get("c", key).run()), /for a while.*ctx\.compute/);
  await cluster.settled(stage.get("c", "other").run());
  await cluster.sleep(45_000);
  await cluster.settled(stage.get("c", key).run());
  await cluster.end();
});

test("a run that a power cut ended before its deadline gets one more try when its node is back", async () => {
  const stage = await Stage.form(three);
  const { cluster } = stage;
  const key = cluster.keyLedBy("a");
  for (const heldCount of [0, 1]) {
    stage.killsOnce("a", key, 1_700);
    stage
      .get("b", key)
      .run()
      .catch(() => undefined);
    await cluster.sleep(20_000);
    assert.equal(stage.countOn("b"), 1);
    await cluster.start("a", { functions: { ledger: stage.ledger }, join: [cluster.address("b")] });
    await cluster.sleep(60_000);
    assert.deepEqual([stage.countOn("a"), stage.countOn("b")], [heldCount, heldCount]);
  }
  await cluster.end();
});

test("a warning counts only with a node's token and in the right form", async () => {
  const stage = await Stage.form(three);
  const { cluster } = stage;
  const warning = {
    cluster: "default",
    secrets: [],
    addresses: [cluster.address("b")],
    token: cluster.node("a").access.ownToken,
    news: '{"stalls":[],"ended":["x"]}',
  };
  assert.equal(await cluster.settled(stage.send(warning)), 1);
  assert.equal(await cluster.settled(stage.send({ ...warning, token: "of-a-client" })), 0);
  assert.equal(await cluster.settled(stage.send({ ...warning, news: "[]" })), 0);
  await cluster.end();
});

test("operators see the key only if they may list it, and the stack only if they may operate", async () => {
  const { stage, key } = await afterLoop();
  const { cluster } = stage;
  const seenBy = async (principal: Principal) => {
    const { calls } = await cluster.settled(quarantineOf(cluster.node("b"), principal));
    return calls.map((call) => [call.key, call.stack]);
  };
  assert.deepEqual(await seenBy(anybody), [[key, ["run (functions.js:7:3)"]]]);
  assert.deepEqual(await seenBy({ id: "x", grants: [{ may: ["observe"] }] }), [
    [undefined, undefined],
  ]);
  await cluster.end();
});

test("a timer and a send that keep missing their deadline are shown until they succeed", async () => {
  const stage = await Stage.form(three);
  const { cluster } = stage;
  const troubles = async () =>
    (await cluster.settled(overviewOf(cluster.node("a"), anybody))).troubles.map(
      ({ what }) => what,
    );
  await cluster.settled(stage.get("a", "x").plan("slowly"));
  await cluster.settled(stage.get("a", "sender").tell("y"));
  await cluster.sleep(12_000);
  assert.deepEqual(await troubles(), []);
  await cluster.sleep(60_000);
  const [send, timer, ...others] = (await troubles()).toSorted();
  assert.match(send!, /^the send ledger\/y slowly has missed its deadline of 8000 ms \d+ times/);
  assert.match(send!, /it last missed \d+ s ago/);
  assert.match(timer!, /^the timer ledger\/x slowly has missed/);
  assert.deepEqual(others, []);
  const slow = { timeoutMs: 60_000 };
  for (const key of ["x", "y"]) await cluster.settled(stage.get("a", key).with(slow).add());
  await cluster.sleep(20_000);
  assert.deepEqual(await troubles(), []);
  await cluster.end();
});
