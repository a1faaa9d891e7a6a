/** Processes of this version meet the nodes and the data of the releases before the last. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { oldestFormat } from "../../src/model/version.ts";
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

const wayOut = /must be upgraded to 0\.7\.0 first.*on their data folders/;
const finishing = /finished the upgrade to cluster format 12/;

describe("with earlier releases", { ...requires("history"), concurrency: 4 }, () => {
  test("a loaded cluster with tables and a bucket comes from 0.4.0, and can go back to the last release", async (t) => {
    const site = await Site.open(t, { hasDisks: true, hasBucket: true, partitionCount });
    await site.add("0.4.0", 0, 1, 2);
    await site.deploy("0.4.0", 0, "first");
    const end = await load(t, site, { hasTables: true });
    await site.replace("0.6.0", 0, 1, 2);
    await site.replace("old", 0, 1, 2);

    await site.replace("new", 0);
    await site.deploy("new", 0, "second");
    await site.replace("new", 1);
    await site.replace("old", 0, 1);
    await checkEdition(site, "second");
    await site.replace("new", 0, 1, 2);
    await site.succeed("new", 2, "rollback", "1");
    await checkEdition(site, "first");
    const check = await end();
    await check();

    // All four versions have written parts of the bucket, which alone must now give the same totals.
    await site.saved(0);
    await Promise.all([0, 1, 2].map((at) => site.stop(at, "SIGKILL")));
    site.start("new", 3, ["--bucket", `${site.bucket}-copy`, "--from", site.bucket]);
    assert.equal((await site.whole(3)).format, oldestFormat);
    await check();
  });

  for (const [release, store, format] of [
    ["prerelease", "data folder", 8],
    ["0.2.0", "data folder", 9],
    ["0.3.0", "data folder", 10],
    ["0.4.0", "data folder", 11],
    ["0.3.0", "bucket", 10],
    ["0.4.0", "bucket", 11],
  ] as const) {
    test(`a ${store} of ${release} is finished, and the releases since 0.5.0 open it afterwards, also after a crash`, async (t) => {
      const site = await Site.open(t, {
        hasDisks: store === "data folder",
        hasBucket: store === "bucket",
        ...(release !== "prerelease" && { partitionCount }),
      });
      await site.add(release, 0);
      await site.succeed(release, 0, "call", "total/kept", "add");
      await site.stop(0);

      // The line comes before the node has stored the new format.
      site.start("new", 0);
      await site.logged(0, new RegExp(`${finishing.source}, because .* had format ${format}`));
      await site.stop(0, "SIGKILL");
      await site.add("old", 0);
      await checkKept(site);

      await site.replace("new", 0);
      await site.deploy("new", 0, "first");
      await checkBank(site);
      for (const back of ["old", "new", "0.6.0", "0.5.0"] as const) {
        await site.replace(back, 0);
        assert.equal((await site.whole(0)).format, 12);
        assert.equal(await site.succeed(back, 0, "call", "total/kept", "count"), "1\n");
        assert.equal(await (await site.connect("new")).get("account", keys[0]!).booked(), 1);
      }
      await site.stop(0);
      assert.match((await site.launch("0.4.0", 0).ended).stderr, /written by a later version/);
    });
  }

  test("a member of 0.6.0 that was overlooked is named, and loses only what it has answered as degraded", async (t) => {
    const site = await Site.open(t, { hasDisks: true, partitionCount });
    await site.add("0.6.0", 0);
    await site.add("old", 1);
    /** Counts once on some keys through a node, and returns the keys whose answers were not degraded. */
    const add = async (at: number, prefix: string) => {
      await using client = await site.connect("new", at);
      const named = keys.map((key) => prefix + key);
      const replies = await Promise.all(
        named.map((key) => client.get("total", key).with({ reply: "full" }).add()),
      );
      return named.filter((_, index) => !replies[index]!.degraded);
    };
    const kept = await add(0, "before");
    assert.equal(kept.length, keys.length);

    // A node that is sent to the old member alone gives up, and changes nothing.
    const joined = await site.launch("new", 3, site.joining(0)).ended;
    assert.notEqual(joined.how, 0);
    assert.match(joined.stderr, wayOut);
    await site.whole(1);

    site.start("new", 2, site.joining(1));
    await site.logged(2, wayOut);
    await site.logged(0, wayOut);
    await site.until("status names the old member", async () => {
      const { how, stdout, stderr } = await site.run("new", 2, "status");
      return how !== 0 && (stdout + stderr).includes("● n0 ");
    });
    kept.push(...(await add(0, "cut off")));
    // The others keep running, so even their degraded calls are merged.
    await add(1, "others");
    kept.push(...keys.map((key) => `others${key}`));

    await site.stop(0);
    await site.add("new", 0);
    const client = await site.connect("new");
    await site.until("all writes are there", async () => {
      const counts = await Promise.all(kept.map((key) => client.get("total", key).count()));
      return counts.every((count) => count === 1);
    });
  });

  test("nodes of protocol 8 are turned away but run on, and their data folders open", async (t) => {
    const site = await Site.open(t, { hasDisks: true });
    await site.add("prerelease", 0);
    await site.succeed("prerelease", 0, "call", "total/kept", "add");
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
    assert.equal((await site.whole(1)).format, oldestFormat);
    await site.deploy("new", 0, "first");
    await checkBank(site);
    await checkKept(site);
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
      () => site.replace("0.6.0", 0, 1, 2),
      () => site.replace("old", 0, 1, 2),
      () => site.replace("new", 0),
      () => site.stop(1, "SIGKILL").then(() => site.add("new", 1)),
      () => site.stop(0, "SIGKILL").then(() => site.add("old", 0)),
      () => site.replace("new", 2, 0),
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
      return final.every((log) => log.includes(259));
    });
    for (const log of final) assert.deepEqual(log, [...Array(260).keys()]);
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
      () => site.replace("0.6.0", 0, 1, 2),
      () => site.replace("old", 0, 1, 2),
      () => site.replace("new", 0, 1),
      () => site.replace("new", 2).then(() => site.replace("old", 0)),
      () => site.replace("old", 1),
      // The tasks that wait in the memory of the last new node fall to old ones.
      () => allAt("go 6").then(() => site.stop(2, "SIGKILL").then(() => site.add("old", 2))),
      () => site.replace("new", 0, 1, 2),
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

/** Checks that only the orders' failed steps were repeated, each with one idempotency key. */
function checkAttempts(site: Site, roundCount: number): void {
  const attempts = site.attempts();
  const steps = new Set(attempts.map(({ step }) => step));
  assert.equal(steps.size, 3 * roundCount * keys.length);
  assert.deepEqual(
    new Set(attempts.map((each) => each.version)),
    new Set(["0.4.0", "0.6.0", "old", "new"]),
  );
  for (const step of steps) {
    const used = attempts.filter((each) => each.step === step).map((each) => each.idempotencyKey);
    assert.deepEqual(used, Array(step.includes("slow") ? 1 : 2).fill(used[0]), step);
  }
}
