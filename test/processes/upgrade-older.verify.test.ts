/** Processes of this version open what the nodes of each earlier release have left. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { requires } from "../support/requires.ts";
import { checkBank, keys, load, partitionCount } from "./upgrade-checks.ts";
import { Site } from "./upgrade-site.ts";

describe("from earlier releases", { ...requires("history"), concurrency: 2 }, () => {
  for (const release of ["prerelease", "0.2.0", "0.3.0"] as const) {
    test(`the data folder of ${release} opens`, async (t) => {
      const options = {
        release,
        hasDisks: true,
        ...(release !== "prerelease" && { partitionCount }),
      };
      const site = await Site.open(t, options);
      await site.add(release, 0);
      await site.succeed(release, 0, "call", "total/kept", "add");
      await site.restartAll("new");
      assert.equal(await site.succeed("new", 0, "call", "total/kept", "count"), "1\n");
      await site.deploy("new", 0, "first");
      await checkBank(site);
    });
  }

  for (const release of ["0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0"] as const) {
    for (const hasDisks of [true, false]) {
      test(`a busy cluster of ${release} goes on from its ${hasDisks ? "data folders" : "bucket"}`, async (t) => {
        const stores = { hasDisks, hasBucket: !hasDisks, hasWallets: release !== "0.4.0" };
        const site = await Site.open(t, { release, partitionCount, ...stores });
        await site.add(release, 0, 1, 2);
        await site.deploy(release, 0, "first");
        const check = await (await load(t, site, release))();
        await site.restartAll("new");
        await check();
        if (release !== "0.8.0") return;
        await Promise.all([0, 1, 2].map((at) => site.stop(at)));
        assert.match((await site.launch(release, 0).ended).stderr, /written by a later version/);
      });
    }
  }

  test("sends and events that 0.4.0 had under way arrive once and in order", async (t) => {
    const expectedTrouble = /missed (its )?deadline/;
    const site = await Site.open(t, {
      release: "0.4.0",
      hasDisks: true,
      partitionCount,
      expectedTrouble,
    });
    await site.add("0.4.0", 0, 1, 2);
    await site.deploy("0.4.0", 0, "first");
    let client = await site.connect("0.4.0");
    const some = ["a", "b", "c", "d", "e", "f"];
    const consumers = some.flatMap((key) => [`${key} sends`, `${key} events`]);
    const make = (count: number) =>
      Promise.all(some.map((key) => client.get("producer", key).make(count)));
    const allow = (count: number) =>
      client.get("producer", "gate").allow({ keys: consumers, count });
    const logOf = (key: string) => client.get("consumer", key).log();
    // A read that misses the short deadline is repeated by the next poll.
    const logs = () => Promise.all(consumers.map((key) => logOf(key).catch((): number[] => [])));

    await make(200);
    await allow(30);
    await site.until("calls are flowing", async () =>
      (await logs()).some(({ length }) => length > 0),
    );
    await site.restartAll("new");
    client = await site.connect("new");
    await make(10);
    await allow(200);
    let final: (readonly number[])[] = [];
    await site.until("the last calls have arrived", async () => {
      final = await logs();
      return final.every((log) => log.includes(209));
    });
    for (const log of final) assert.deepEqual(log, [...Array(210).keys()]);
  });

  test("tasks that 0.4.0 began go on, and repeat no step", async (t) => {
    const expectedTrouble = /task.* failed/;
    const site = await Site.open(t, {
      release: "0.4.0",
      hasDisks: true,
      partitionCount,
      expectedTrouble,
    });
    await site.add("0.4.0", 0, 1, 2);
    await site.deploy("0.4.0", 0, "first");
    let client = await site.connect("0.4.0");
    const orders = () => keys.map((key) => client.get("order", key));
    const proceed = async (round: number, goesOn: boolean): Promise<void> => {
      await Promise.all(orders().map((order) => order.proceed({ round, goesOn })));
      await site.until(`all tasks have passed round ${round}`, async () => {
        const open = await Promise.all(orders().map((order) => order.openSteps()));
        return open.every((steps) => steps.join() === (goesOn ? `go ${round + 1}` : ""));
      });
    };

    await Promise.all(orders().map((order) => order.begin()));
    await proceed(0, true);
    await site.restartAll("new");
    client = await site.connect("new");
    await proceed(1, true);
    await proceed(2, false);

    const outcome = "counted,nested,retried,handler_error,7,not_found,slept,timed out";
    const totals = { calls: 2, ends: { [outcome]: 1, declined: 3 } };
    for (const order of orders()) assert.deepEqual(await order.totals(), totals);
    checkAttempts(site, 2);
  });
});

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
