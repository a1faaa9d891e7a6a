/** What `doctor`, `status`, the log and the metrics say of parts that only half work. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { crdt, defineFunction } from "latticework";
import { MetricsPage } from "../../src/gateway/metrics.ts";
import { doctorOf } from "../../src/gateway/views/doctor.ts";
import { overviewOf } from "../../src/gateway/views/overview.ts";
import type { LatticeNode } from "../../src/node/lattice-node.ts";
import type { Logger } from "../../src/platform/platform.ts";
import { silentLogger } from "../../src/platform/silent-logger.ts";
import type { VirtualTime } from "../../src/platform/virtual/virtual-time.ts";
import { anybody } from "../../src/runtime/clients/access.ts";
import { SimulatedCluster } from "../../src/testing/simulated-cluster.ts";
import { Certificate } from "../../src/transport/node/certificate.ts";
import { VirtualCluster } from "../node/support/virtual-cluster.ts";
import { makeCertificates } from "../support/make-certificate.ts";
import { requires } from "../support/requires.ts";

const dayMs = 86_400_000;

/** The problems and warnings of `doctor`, and whether it and `status` would exit with 0. */
async function ask(time: VirtualTime, node: LatticeNode, principal = anybody) {
  const views = Promise.all([doctorOf(node, principal), overviewOf(node, principal)]);
  const [doctor, status] = await time.settled(views, 60_000);
  const found = doctor.findings.filter(({ isGood, isWarning }) => !isGood || isWarning);
  const shown = [...status.troubles, ...(status.warnings ?? [])];
  return {
    doctor: found.map(({ what }) => what).join("\n"),
    status: shown.map(({ what }) => what).join("\n"),
    healthy: [doctor.healthy, status.healthy],
    isCopying: doctor.isCopying,
  };
}
const allWell = { doctor: "", status: "", healthy: [true, true], isCopying: false };

async function metric(time: VirtualTime, node: LatticeNode, name: string): Promise<number> {
  await import("prom-client");
  const { body } = await time.settled(new MetricsPage().answer(node), 60_000);
  const line = (body as string).split("\n").find((each) => each.startsWith(`latticework_${name} `));
  return Number(line?.split(" ")[1]);
}

const account = defineFunction({
  state: { balance: crdt.counter() },
  handlers: { deposit: (ctx) => ctx.state.balance.add(1) },
});

async function withDisks() {
  const log: string[] = [];
  const cluster = await SimulatedCluster.create({
    functions: { account },
    seed: 1,
    partitionCount: 8,
    hasDisks: true,
    logger: (id) => {
      const write = (message: string): void => void log.push(`${id}: ${message}`);
      const logger: Logger = {
        ...silentLogger,
        level: "info",
        info: write,
        error: write,
        child: () => logger,
      };
      return logger;
    },
  });
  const start = (id: string) => cluster.start(id, { join: ["a", "b", "c"], createWith: 2 });
  for (const id of ["a", "b", "c"]) start(id);
  await cluster.time.sleep(15_000);
  const node = (id: string): LatticeNode => cluster.life(id).node!;
  const deposit = () =>
    cluster.time.settled(node("a").get<typeof account>("account", "k").deposit());
  return { cluster, time: cluster.time, log, start, node, deposit };
}

test("a disk that hangs is reported until it syncs again, unlike a slow, idle or paused one", async () => {
  const { cluster, time, log, node, deposit } = await withDisks();
  const disk = cluster.disks.get("b")!;
  const ofDisk = () => log.filter((line) => line.includes("hangs"));
  await time.sleep(60_000);
  disk.callMsMax = 5_000;
  for (let count = 0; count < 60; count++) {
    await deposit();
    await time.sleep(1_000);
  }
  cluster.pause("b");
  await time.sleep(60_000);
  cluster.resume("b");
  disk.callMsMax = 2;
  await time.sleep(60_000);
  assert.deepEqual(ofDisk(), []);

  disk.hang();
  await deposit();
  await time.sleep(25_000);
  const { doctor, status, healthy } = await ask(time, node("a"));
  for (const said of [doctor, status]) assert.match(said, /^b cannot write .* hangs: .* 2\d s$/m);
  assert.deepEqual(healthy, [false, false]);
  assert.equal(await metric(time, node("b"), "disk_failing"), 1);
  disk.resume();
  await time.sleep(40_000);
  assert.match(ofDisk().join("\n"), /^b: the disk hangs: .*\nb: the disk no longer hangs$/);
  assert.deepEqual((await ask(time, node("a"))).healthy, [true, true]);
});

test("after a restart of all nodes, the one that is missing is named", async () => {
  const { cluster, time, start, node } = await withDisks();
  for (const id of ["a", "b", "c"]) cluster.powerOff(id);
  for (const id of ["a", "b"]) start(id);
  await time.sleep(15_000);
  const { doctor, status } = await ask(time, node("a"));
  for (const said of [doctor, status]) assert.match(said, /^c is missing/m);
  start("c");
  await time.sleep(15_000);
  assert.deepEqual(await ask(time, node("a")), allWell);
});

test(
  "the certificate of a chain that expires first is a warning until it is renewed",
  requires("openssl"),
  async (t) => {
    const certificates = await makeCertificates();
    t.after(() => certificates.remove());
    const files = await certificates.make("node", ["DNS:a"], 90);
    const leaf = readFileSync(files.cert, "utf8");
    writeFileSync(files.cert, leaf + certificates.authority);
    const cluster = new VirtualCluster();
    const { time } = cluster;
    const certificate = new Certificate(files, time.node("files"));
    cluster.featureOptions = () => ({ certificate });
    const { node, platform } = await cluster.start("a");
    const setLeft = async (leftMs: number) => {
      platform.jumpWallClock(
        certificate.expiries[0]!.expiresAt - leftMs - platform.clock.wallNow(),
      );
      await cluster.sleep(5_000);
      return ask(time, node);
    };
    const logged = () => cluster.lines("warn").filter(({ message }) => message.includes("TLS"));

    // The authority's certificate lasts 30 days, and the node's 90.
    assert.doesNotMatch((await setLeft(11 * dayMs)).doctor, /certificate/);
    const soon = await setLeft(9 * dayMs);
    for (const said of [soon.doctor, soon.status])
      assert.match(said, /^on a, the TLS certificate for CN=Test authority expires at 2/m);
    assert.equal(soon.healthy[1], true);
    assert.equal(logged().length, 1);
    assert.match((await setLeft(-dayMs)).doctor, /CN=Test authority expired at/);
    assert.equal(logged().length, 2);
    assert.equal(
      Math.round((await metric(time, node, "certificate_remaining_seconds")) / 3_600),
      -24,
    );

    writeFileSync(files.cert, leaf);
    certificate.look();
    assert.doesNotMatch((await setLeft(15 * dayMs)).doctor, /certificate/);
    assert.match((await setLeft(13 * dayMs)).doctor, /certificate for CN=node expires/);

    const short = await certificates.make("short", ["DNS:a"], 6);
    for (const file of ["key", "cert"] as const)
      writeFileSync(files[file], readFileSync(short[file]));
    certificate.look();
    assert.doesNotMatch((await setLeft(2.1 * dayMs)).doctor, /certificate/);
    assert.equal(await metric(time, node, "certificate_expiring"), 0);
    assert.match((await setLeft(1.9 * dayMs)).doctor, /certificate for .* expires/);
    assert.equal(await metric(time, node, "certificate_expiring"), 1);
    await cluster.end();
  },
);

async function withMonitors() {
  const behavior = { now: "throws" };
  const monitor = defineFunction({
    state: { beats: crdt.counter() },
    handlers: {
      begin: (ctx, every: number) => void ctx.schedule("check", { every, id: "beat" }),
      end: (ctx) => void ctx.cancelTimer("beat"),
      check(ctx): void {
        if (behavior.now === "throws") throw new Error("no such column");
        if (behavior.now === "refuses") ctx.fail("failed_precondition", "nothing to do");
        ctx.state.beats.add(1);
      },
    },
  });
  const cluster = new VirtualCluster();
  await cluster.form(["a", "b", "c"], { functions: { monitor }, partitionCount: 8 });
  const node = cluster.node("a");
  const get = (key: string) => node.get<typeof monitor>("monitor", key);
  const counts = () =>
    [...cluster.nodes.values()].map(({ node: { parts } }) =>
      parts.hooks.reports.failingTimers!().reduce((sum, { count }) => sum + count, 0),
    );
  return { cluster, time: cluster.time, node, get, behavior, counts };
}

test("a repeating timer that keeps failing makes doctor fail until it succeeds, refuses or is cancelled", async () => {
  const { cluster, time, node, get, behavior } = await withMonitors();
  await cluster.settled(get("shop").begin(1_000));
  await cluster.sleep(5_000);
  assert.deepEqual(await ask(time, node), allWell);
  await cluster.sleep(10_000);
  const what =
    "monitor.check keeps failing in 1 repeating timer; for monitor/shop, the last error was handler_error: Error: no such column";
  assert.deepEqual(await ask(time, node), {
    ...allWell,
    healthy: [false, true],
    doctor: what,
    status: what,
  });
  const observer = { id: "o", grants: [{ may: ["observe" as const] }] };
  assert.match((await ask(time, node, observer)).doctor, /for a key of monitor, .* handler_error$/);
  const primary = cluster.node(
    node.parts.routes.primaryOf(node.parts.partitions.partitionOf("monitor/shop")),
  );
  assert.equal(await metric(time, primary, 'timers_failing{function="monitor"}'), 1);

  const endings = [
    () => (behavior.now = "works"),
    () => (behavior.now = "refuses"),
    () => get("shop").end(),
  ];
  for (const ending of endings) {
    behavior.now = "throws";
    await cluster.sleep(15_000);
    assert.equal((await ask(time, node)).doctor, what);
    await cluster.settled(Promise.resolve(ending()));
    await cluster.sleep(2_000);
    assert.deepEqual(await ask(time, node), allWell);
  }
  const lines = cluster.log.filter(({ message }) => message.includes("repeating timer"));
  assert.deepEqual(
    lines.map(({ level }) => level),
    ["warn", "info"],
  );
  assert.equal(lines[0]!.fields["lastError"], "Error: no such column");
  await cluster.end();
});

test("failing timers are counted once when they move, and also if their keys sleep between runs", async () => {
  const { cluster, get, counts } = await withMonitors();
  const keys = Array.from({ length: 30 }, (_, at) => `k${at}`);
  await cluster.settled(Promise.all(keys.map((key) => get(key).begin(300_000))));
  await cluster.sleep(610_000);
  const total = () => counts().reduce((a, b) => a + b);
  assert.equal(total(), 30);
  await cluster.form(["d"], {
    functions: cluster.node("a").parts.settings.functions,
    partitionCount: 8,
  });
  assert.ok(total() < 30, "a node forgets the timers that it has handed over");
  await cluster.sleep(610_000);
  assert.equal(total(), 30);
  await cluster.end();
});

test("only so many failing timers of one handler are remembered", async () => {
  const { cluster, time, node, get, counts } = await withMonitors();
  const keys = Array.from({ length: 1_000 }, (_, at) => `k${at}`);
  await cluster.settled(Promise.all(keys.map((key) => get(key).begin(11_000))));
  await cluster.sleep(25_000);
  assert.equal(Math.max(...counts()), 256);
  assert.match((await ask(time, node)).doctor, /keeps failing in at least \d+ repeating timers/);
  await cluster.end();
});

test("a node that does not answer is the only one that is blamed, and doctor does not wait for copies", async (t) => {
  const { cluster, time, node } = await withMonitors();
  // Its probes pass, so it stays a member. The others lack its copies, and their work piles up.
  t.mock.method(cluster.node("c").parts.requests, "serve", () => ({ cancel: () => undefined }));
  const { partitions, requests } = node.parts;
  for (const [, replica] of partitions.held()) t.mock.method(replica, "isReplicated", () => false);
  const overrun = { functionName: "monitor", key: "k", operation: "check", kind: "timer" };
  const piledUp: Record<string, unknown> = {
    strain: { refusedCount: 5, longQueuedCount: 50, handlers: {} },
    quarantine: { calls: [], overruns: [{ ...overrun, missCount: 3, deadlineMs: 10 }] },
  };
  const real = requests.ask.bind(requests);
  t.mock.method(requests, "ask", (...asked: Parameters<typeof real>) => {
    const report = asked[0] === "a" ? piledUp[(asked[2] as string[])[0]!] : undefined;
    return report === undefined ? real(...asked) : Promise.resolve(JSON.stringify(report));
  });
  const what = "c does not answer";
  const expected = { doctor: what, status: what, healthy: [false, false], isCopying: false };
  assert.deepEqual(await ask(time, node), expected);
});
