/** What fails outside a call ends where it began, is told, and leaves everything else as it was. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { watchFeature } from "../../../src/features/watch/feature.ts";
import { Defects, type Defect } from "../../../src/runtime/diagnostics/defects.ts";
import type { NodeEvent } from "../../../src/runtime/diagnostics/node-event.ts";
import type { Logger } from "../../../src/platform/platform.ts";
import { silentLogger } from "../../../src/platform/silent-logger.ts";
import { VirtualTime } from "../../../src/platform/virtual/virtual-time.ts";
import { closeCodes } from "../../../src/wire/close-codes.ts";
import { dialClient } from "../../node/support/raw-peer.ts";
import { VirtualCluster } from "../../node/support/virtual-cluster.ts";

function stage() {
  const time = new VirtualTime({ seed: 1 });
  const told: Defect[] = [];
  const lines: unknown[] = [];
  const logger: Logger = { ...silentLogger, error: (_message, fields) => void lines.push(fields) };
  const defects = new Defects(time.clock, logger);
  defects.onTold = (defect) => void told.push(defect);
  return { time, told, lines, defects };
}

test("each place tells of itself once a minute, with how often it has failed", async () => {
  const { time, told, lines, defects } = stage();
  const timers = defects.timers(time.timers);
  const fail = (what: string): never => {
    throw new Error(`${what} at ${time.now}`);
  };
  const often = (): void => {
    timers.after(1_000, often);
    fail("often");
  };
  timers.defer(often);
  timers.afterPoll(() => fail("once"));
  await time.sleep(59_500);
  assert.deepEqual(
    told.map(({ message, count }) => [message.split(" ")[0], count]),
    [
      ["often", 1],
      ["once", 1],
    ],
  );
  await time.sleep(1_000);
  assert.deepEqual([told.length, told[2]?.count], [3, 60]);
  assert.equal(lines.length, 3);
  assert.equal(defects.count, 62);
});

const watch = {
  type: "watch",
  partition: 0,
  functionName: "ledger",
  key: "k",
  field: "",
  query: false,
  input: new Uint8Array(0),
  resume: "",
} as const;

test("what a client asks for may fail: it alone is cut off, and the node serves on", async () => {
  const cluster = new VirtualCluster(1);
  await cluster.form(["a"]);
  const { parts } = cluster.node("a");
  const events = cluster.node("a").events();
  const [first, second] = [
    await dialClient(cluster, "first", "a"),
    await dialClient(cluster, "second", "a"),
  ];
  const watches = parts.feature(watchFeature)!.server;
  const planted = watches.watch.bind(watches);
  watches.watch = () => {
    throw new Error("planted");
  };
  first.channel.send({ ...watch, id: 1 });
  await cluster.until("it is cut off", () => first.closed !== undefined);
  assert.equal(first.closed?.code, closeCodes.malformed);
  watches.watch = planted;
  second.channel.send({ ...watch, id: 1 });
  await cluster.until("the other is served", () =>
    second.received.some(({ type }) => type === "snapshot"),
  );
  const told = await cluster.settled(events.next());
  assert.deepEqual(
    { ...(told.value as NodeEvent), at: 0 },
    { type: "defect", at: 0, message: "planted", count: 1 },
  );
  assert.equal(cluster.takeDefects().length, 1);
  await cluster.end();
});

test("what cannot be shown ends its watches, and no others", async () => {
  const cluster = new VirtualCluster(2);
  await cluster.form(["a"]);
  const { partitions } = cluster.node("a").parts;
  const visible = partitions.visible.bind(partitions);
  partitions.visible = (partition, name) => {
    if (name === "ledger/broken") throw new Error("planted");
    return visible(partition, name);
  };
  const peer = await dialClient(cluster, "client", "a");
  peer.channel.send({ ...watch, id: 1, key: "broken" });
  peer.channel.send({ ...watch, id: 2 });
  const heard = (type: string) => peer.received.filter((message) => message.type === type);
  await cluster.until("both are answered", () => heard("snapshot").length === 1);
  assert.deepEqual(
    heard("watch-end").map((end) => end.type === "watch-end" && [end.id, end.code]),
    [[1, "internal"]],
  );
  assert.equal(cluster.takeDefects().length, 1);
  await cluster.end();
});

test("a partition that fails keeps no other from its turn, and is not asked without end", async () => {
  const cluster = new VirtualCluster(3);
  await cluster.form(["a", "b", "c"]);
  const key = cluster.keyLedBy("b");
  const { parts } = cluster.node("b");
  const broken = parts.partitions.partitionOf(`ledger/${key}`);
  let askedCount = 0;
  const replica = parts.partitions.replica(broken)!;
  replica.tick = () => {
    askedCount += 1;
    throw new Error("planted");
  };
  const client = await cluster.client("client", ["a"]);
  const others = [cluster.keyLedBy("b", [key]), cluster.keyLedBy("a"), cluster.keyLedBy("c")];
  // Its stream asks for ticks.
  void client.get("ledger", key).add(1).catch(String);
  for (let count = 1; count <= 20; count++) {
    for (const other of others) {
      assert.equal(await cluster.settled(client.get("ledger", other).add(1)), count);
    }
    await cluster.sleep(500);
  }
  assert.ok(askedCount < 100, `it was asked ${askedCount} times`);
  assert.equal(cluster.node("b").status().counters.defects, askedCount);
  cluster.takeDefects();
  await cluster.end();
});
