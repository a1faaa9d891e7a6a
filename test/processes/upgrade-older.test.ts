/**
 * Processes of this version and of the releases before the last, driven as an operator would. An "old"
 * node runs 0.4.0, the last release in cluster format 11.
 */
import assert from "node:assert/strict";
import { describe, test, type TestContext } from "node:test";
import { newestFormat, version } from "../../src/model/version.ts";
import { nodeFolder } from "../../src/platform/node/node-folder.ts";
import { nodePlatform } from "../../src/platform/node/node-platform.ts";
import { NodeDisk } from "../../src/runtime/disk/node-disk.ts";
import { nextOf } from "../support/next-of.ts";
import { requires } from "../support/requires.ts";
import {
  checkBank,
  checkEdition,
  checkKept,
  keys,
  load,
  partitionCount,
} from "./upgrade-checks.ts";
import { Site } from "./upgrade-site.ts";

const oldVersion = "0.4.0";
const oldFormat = 11;
const wayOut = /must be upgraded to 0\.4\.0 first.*on their data folders/;

describe("with earlier releases", { ...requires("history"), concurrency: 4 }, () => {
  test("a cluster with disks, tables and a bucket goes up, back and up under load, and then shuts old nodes out", async (t) => {
    const site = await Site.open(t, { hasDisks: true, hasBucket: true, partitionCount });
    await site.add("0.4.0", 0, 1, 2);
    await site.deploy("0.4.0", 0, "first");
    const end = await load(t, site, { hasTables: true });

    await site.replace("new", 0);
    await checkEdition(site, "first");
    const { stdout, stderr } = await site.run("new", 0, "status");
    assert.match(stdout, new RegExp(`n0 .* ${version}.*\n {2}n1 .* ${oldVersion}`));
    assert.match(
      stderr,
      /to (keep the new version|unlock \w.*), upgrade n1, n2, then .*upgrade finish/,
    );
    for (const at of [0, 1]) {
      const early = await site.run("new", at, "upgrade", "finish");
      assert.notEqual(early.how, 0);
      assert.match(early.stderr, /n1 runs an older version/);
    }
    for (const [command, at] of [
      ["new", 0],
      ["new", 1],
      ["0.4.0", 0],
    ] as const) {
      await site.deploy(command, at, `${command} through n${at}`);
      await checkEdition(site, `${command} through n${at}`);
    }

    await site.replace("new", 1, 2);
    await site.deploy("new", 2, "before going back");
    await site.replace("0.4.0", 0, 1, 2);
    await checkEdition(site, "before going back");
    await site.replace("new", 0, 1, 2);
    const advice = await site.run("new", 1, "doctor");
    assert.match(advice.stdout, /✔ version \S+ on 3 nodes.*format 11.*\n.*upgrade finish/);

    await finish(site);
    await site.stop(2);
    const opened = await site.launch("0.4.0", 2).ended;
    assert.match(opened.stderr, /written by a later version/);
    await site.add("new", 2);
    await site.succeed("new", 2, "rollback", "1");
    await checkEdition(site, "first");
    const check = await end();
    await check();

    // Both versions have written parts of the bucket, which alone must now give the same totals.
    await site.saved(0);
    await Promise.all([0, 1, 2].map((at) => site.stop(at, "SIGKILL")));
    site.start("new", 3, ["--bucket", `${site.bucket}-copy`, "--from", site.bucket]);
    assert.equal((await site.whole(3)).format, newestFormat);
    await check();
  });

  test("a cluster that lives in its bucket changes version at every start, until the finish", async (t) => {
    const site = await Site.open(t, { hasDisks: false, hasBucket: true, partitionCount });
    await site.add("0.4.0", 0);
    await site.deploy("0.4.0", 0, "first");
    for (const [line, next] of (["new", "0.4.0", "new"] as const).entries()) {
      await site.succeed("new", 0, "call", "journal/kept", "append", `${line}`);
      await site.replace(next, 0);
      assert.equal((await site.whole(0)).format, oldFormat);
    }
    assert.deepEqual(await (await site.connect("0.4.0")).get("journal", "kept").lines(), [0, 1, 2]);
    await site.succeed("0.4.0", 0, "upgrade", "finish");
    await site.stop(0);
    assert.match((await site.launch("0.4.0", 0).ended).stderr, /written by a later version/);
  });

  test("searches and their watches work through every node of a mixed cluster, also in format 10", async (t) => {
    const site = await Site.open(t, { hasDisks: true, partitionCount });
    await site.add("0.3.0", 0);
    await site.replace("0.4.0", 0);
    await site.add("new", 1);
    assert.equal((await site.whole(1)).format, 10);
    await site.deploy("new", 1, "first");
    const client = await site.connect("new");
    const book = (key: string, result: number) =>
      client.get("account", key).book({ result } as never);
    // Each of these clients stays with one node, which then hosts its watch.
    const counts = [0, 1].map(async (at) => {
      const staying = await site.connect("new", at);
      const next = nextOf(staying.total("account", { where: { booked: { gt: 10 } } }).watch());
      assert.equal((await next()).count, 0);
      return next;
    });
    const watches = await Promise.all(counts);
    await Promise.all(keys.map((key, at) => book(key, at + 1)));
    for (const next of watches) while ((await next()).count < 30);
    const where = '{"booked":{"gt":10}}';
    for (const [command, at] of [
      ["new", 0],
      ["0.4.0", 1],
      ["0.3.0", 1],
    ] as const) {
      const found = await site.succeed(command, at, "find", "account", where, "--order", "booked");
      assert.deepEqual(found.match(/{k\d+}/g), keys.slice(10));
    }
    await site.replace("new", 0);
    const page = await client.find("account", { booked: { in: [4, 5] } }).page({ query: "booked" });
    assert.deepEqual(
      page.items.map(({ result }) => result),
      [4, 5],
    );
    assert.equal((await site.whole(1)).format, 10);
  });

  test("a removed function's keys are deleted on old nodes, with or without a new one", async (t) => {
    const site = await Site.open(t, { hasDisks: false, partitionCount });
    for (const [version, at] of [
      ["0.4.0", 0],
      ["new", 1],
    ] as const) {
      await site.add(version, at);
      await site.deploy("0.4.0", 0, version);
      const client = await site.connect("new");
      await Promise.all(keys.map((key) => client.get("account", key).book({ result: 1 } as never)));
      await site.succeed("0.4.0", 0, "deploy", "upgraded.ts");
      const remove = ["state", "delete", "account", "--yes"];
      assert.match(await site.succeed("new", 0, ...remove), /^40 keys of account deleted/);
      assert.deepEqual((await site.whole(0)).undefinedFunctions, []);
    }
  });

  test("an empty new node at a member's address ends no old node, and may be the first to use format 9", async (t) => {
    const site = await Site.open(t, { hasDisks: false, partitionCount });
    await site.add("0.4.0", 0, 1);
    await site.succeed("0.4.0", 0, "call", "total/kept", "add");

    await site.stop(1, "SIGKILL");
    site.start("new", 1, ["--replicas", "2"]);
    await site.logged(0, /replicas is 3 here and 2/);
    await site.stop(1);
    site.start("new", 1, []);
    await site.whole(1);
    await site.deploy("new", 1, "first");
    await checkBank(site);
    await checkKept(site);
    const { format, nodes } = await site.whole(1);
    assert.deepEqual(
      [format, ...nodes.map((node) => node.version)],
      [oldFormat, oldVersion, version],
    );
  });

  test("nodes of protocol 8 are turned away but run on, and one finish takes their data to the newest format", async (t) => {
    const site = await openInFormat8(t);
    const total = (await site.connect("new")).get("total", "kept");
    assert.equal(await nextOf(total.with({ maxUpdatesPerSecond: 5 }).watch("count"))(), 1);
    await assert.rejects(nextOf(total.broadcasts())(), {
      code: "incompatible",
      message: /runs a release without broadcasts; upgrade it/,
    });

    // A new node dials an older one.
    const joined = await site.launch("new", 2).ended;
    assert.notEqual(joined.how, 0);
    assert.match(joined.stderr, wayOut);

    // An older node dials a new one, which has taken the place of a member.
    await site.add("prerelease", 1);
    await site.stop(1, "SIGKILL");
    const replaced = site.launch("new", 1, ["--data-dir", "empty"]);
    await site.logged(0, wayOut);
    assert.equal(await site.succeed("prerelease", 0, "call", "total/kept", "count"), "1\n");
    replaced.signal("SIGKILL");
    await replaced.ended;

    assert.equal((await site.stop(0)).how, 0);
    for (const at of [0, 1]) site.start("new", at);
    await finish(site, 8);
    await site.deploy("new", 0, "first");
    await checkBank(site);
    await checkKept(site);
  });

  test("an old node's finish takes a mixed cluster from format 8 to 11, and no further", async (t) => {
    const site = await openInFormat8(t);
    await site.replace("0.4.0", 0);
    await site.add("new", 1);
    assert.equal((await site.whole(1)).format, 8);
    assert.match(await site.succeed("new", 0, "upgrade", "finish"), /is finished.*format 11/);
    assert.equal((await site.whole(1)).format, oldFormat);
    await site.deploy("new", 1, "first");
    await checkBank(site);
    await site.replace("0.4.0", 1);
    await checkKept(site);
  });

  test("a cluster that is halfway from format 9 to 10 keeps its features, up, back and up", async (t) => {
    const site = await Site.open(t, { hasDisks: true, partitionCount });
    await site.add("0.2.0", 0);
    await site.stop(0);
    await interruptFinish(site.dataDir(0));
    await site.add("0.4.0", 0);
    await site.deploy("0.4.0", 0, "first");
    const end = await load(t, site, { hasTables: false });
    await site.add("new", 1);
    const { upgrade } = await site.whole(1);
    assert.match(JSON.stringify(upgrade), /format 10 was interrupted.*upgrade n0, then run/);
    await site.replace("0.4.0", 1);
    await site.replace("new", 0, 1);
    await finish(site, 9);
    const check = await end();
    await check();
  });

  test("a cluster without disks is upgraded, and then tells nodes of earlier releases what to do", async (t) => {
    const site = await Site.open(t, { hasDisks: false, partitionCount });
    await site.add("0.4.0", 0, 1);
    await site.succeed("0.4.0", 0, "call", "total/kept", "add");
    await site.replace("new", 0, 1);
    await site.logged(1, /"stage11":"fresh","stage12":"upgrading"/);
    await finish(site);
    await site.deploy("new", 0, "first");
    await checkBank(site);
    await checkKept(site);

    const joined = await site.launch("0.4.0", 2).ended;
    assert.match(joined.stderr, /finished its upgrade to format 12.*upgrade this node/);
    site.start("0.3.0", 2);
    await site.logged(2, wayOut);
    await site.logged(2, /serving alone/);
  });

  test("an old backup with deployed code and a waiting task is restored into a new cluster", async (t) => {
    const site = await Site.open(t, { hasDisks: false, partitionCount });
    await site.add("0.4.0", 0);
    await site.deploy("0.4.0", 0, "first");
    await site.succeed("0.4.0", 0, "call", "account/held", "hold");
    await site.succeed("0.4.0", 0, "state", "backup", "../backup");
    await site.stop(0);

    await site.add("new", 1);
    await site.succeed("new", 1, "state", "restore", "../backup");
    const held = (await site.connect("new")).get("account", "held");
    assert.equal(await held.proceed(), true);
    await site.until("the task has ended", async () => (await held.booked()) === 1);
  });

  test("sends and events that old nodes had under way arrive once and in order", async (t) => {
    const expectedTrouble = /missed (its )?deadline/;
    const site = await Site.open(t, { hasDisks: true, partitionCount, expectedTrouble });
    await site.add("0.4.0", 0, 1, 2);
    await site.deploy("0.4.0", 0, "first");
    const client = await site.connect("new");
    const some = ["a", "b", "c", "d", "e", "f"];
    const consumers = some.flatMap((key) => [`${key} sends`, `${key} events`]);
    const make = (count: number) =>
      Promise.all(some.map((key) => client.get("producer", key).make(count)));
    const allow = (count: number) =>
      client.get("producer", "gate").allow({ keys: consumers, count });
    const logOf = (key: string) => client.get("consumer", key).log();
    // A read that misses the short deadline is repeated by the next poll.
    const logs = () => Promise.all(consumers.map((key) => logOf(key).catch((): number[] => [])));
    const steps = [
      () => site.replace("new", 0),
      () => site.stop(1, "SIGKILL").then(() => site.add("new", 1)),
      () => site.stop(0, "SIGKILL").then(() => site.add("0.4.0", 0)),
      () => site.replace("new", 2, 0),
      () => finish(site),
    ];

    // Each step lets 30 through, so the old nodes' backlog outlasts the upgrade.
    await make(200);
    for (const [index, step] of steps.entries()) {
      await allow(30);
      await site.until("calls are flowing", async () =>
        (await logs()).some(({ length }) => length > index * 30),
      );
      await step();
      await make(10);
    }
    await allow(100);
    let final: (readonly number[])[] = [];
    await site.until("the last calls have arrived", async () => {
      final = await logs();
      return final.every((log) => log.includes(249));
    });
    for (const log of final) assert.deepEqual(log, [...Array(250).keys()]);
  });

  test("tasks that old nodes began go on through an upgrade and back, and repeat no step", async (t) => {
    const expectedTrouble = /task.* failed/;
    const site = await Site.open(t, { hasDisks: true, partitionCount, expectedTrouble });
    await site.add("0.4.0", 0, 1, 2);
    await site.deploy("0.4.0", 0, "first");
    const client = await site.connect("new");
    const orders = keys.map((key) => client.get("order", key));
    const allAt = (step: string) =>
      site.until(`all tasks are at "${step}"`, async () => {
        const open = await Promise.all(orders.map((order) => order.openSteps()));
        return open.every((steps) => steps.join() === step);
      });
    // Each change meets a round of parallel steps, calls and waits, and a task that is about to fail.
    const changes = [
      () => site.replace("new", 0, 1),
      () => site.replace("new", 2).then(() => site.replace("0.4.0", 0)),
      () => site.replace("0.4.0", 1),
      // The tasks that wait in the memory of the last new node fall to old ones.
      () => allAt("go 4").then(() => site.stop(2, "SIGKILL").then(() => site.add("0.4.0", 2))),
      () => site.replace("new", 0, 1, 2),
      () => finish(site),
      () => site.replace("new", 0),
    ];

    await Promise.all(orders.map((order) => order.begin()));
    for (const [round, change] of changes.entries()) {
      await Promise.all(orders.map((order) => order.proceed({ round, goesOn: true })));
      await change();
      await allAt(`go ${round + 1}`);
    }
    const roundCount = changes.length;
    await Promise.all(orders.map((order) => order.proceed({ round: roundCount, goesOn: false })));
    await allAt("");

    const outcome = "counted,nested,retried,handler_error,7,not_found,slept,timed out";
    const totals = { calls: roundCount, ends: { [outcome]: 1, declined: roundCount + 1 } };
    for (const order of orders) assert.deepEqual(await order.totals(), totals);
    checkAttempts(site, roundCount);
  });
});

/** Opens a site where `n0` runs the prerelease, and has counted `total/kept` once. */
async function openInFormat8(t: TestContext): Promise<Site> {
  const site = await Site.open(t, { hasDisks: true });
  await site.add("prerelease", 0);
  await site.succeed("prerelease", 0, "call", "total/kept", "add");
  return site;
}

/** Leaves a data folder as version 0.3.0 does if it dies between the two rounds of a finish. */
async function interruptFinish(dataDir: string): Promise<void> {
  const platform = nodePlatform({ logLevel: "silent" });
  const disk = await NodeDisk.open({ folder: nodeFolder(dataDir), platform });
  disk.note({ stage10: "promised" });
  await disk.close();
  platform.close();
}

/** Finishes the upgrade through `n0`, and checks the format of `n1` before and after. */
async function finish(site: Site, formatBefore = oldFormat): Promise<void> {
  assert.equal((await site.whole(1)).format, formatBefore);
  assert.match(await site.succeed("new", 0, "upgrade", "finish"), /is finished.*format 12/);
  const { format, upgrade } = await site.whole(1);
  assert.deepEqual([format, upgrade], [newestFormat, undefined]);
}

/** Checks that only the orders' failed steps were repeated, each with one idempotency key. */
function checkAttempts(site: Site, roundCount: number): void {
  const attempts = site.attempts();
  const steps = new Set(attempts.map(({ step }) => step));
  assert.equal(steps.size, 3 * roundCount * keys.length);
  assert.deepEqual(new Set(attempts.map((each) => each.version)), new Set(["0.4.0", "new"]));
  for (const step of steps) {
    const used = attempts.filter((each) => each.step === step).map((each) => each.idempotencyKey);
    assert.deepEqual(used, Array(step.includes("slow") ? 1 : 2).fill(used[0]), step);
  }
}
