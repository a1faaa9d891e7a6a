/** Processes of the last release and of this version together, driven as an operator would. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { newestFormat, version } from "../../src/model/version.ts";
import { requires } from "../support/requires.ts";
import {
  checkBank,
  checkEdition,
  checkKept,
  keys,
  load,
  partitionCount,
} from "./upgrade-checks.ts";
import { searchUnderWrites } from "./upgrade-searches.ts";
import { Site } from "./upgrade-site.ts";

const lastVersion = "0.6.0";

describe("with the last release", { ...requires("history"), concurrency: 2 }, () => {
  test("a cluster with disks and a bucket goes up, back and up under load and searches", async (t) => {
    const options = { hasDisks: true, hasBucket: true, hasWallets: true, partitionCount };
    const site = await Site.open(t, options);
    await site.add("old", 0, 1, 2);
    await site.deploy("old", 0, "first");
    const end = await load(t, site, { hasTables: true });
    const searches = await searchUnderWrites(t, site);
    await searches.check();

    await site.replace("new", 0);
    await searches.check();
    await searches.checkRefusals();
    const { stdout } = await site.run("new", 0, "status");
    assert.match(stdout, new RegExp(`n0 .* ${version}.*\n {2}n1 .* ${lastVersion}`));
    for (const [command, at] of [
      ["new", 1],
      ["old", 0],
    ] as const) {
      await site.deploy(command, at, `${command} through n${at}`);
      await checkEdition(site, `${command} through n${at}`);
    }
    await site.replace("new", 1);
    await searches.check();
    await site.replace("new", 2);
    await searches.check();
    await site.replace("old", 0, 1);
    await searches.check();
    await site.replace("new", 0, 1);
    await searches.check();
    const { format, upgrade } = await site.whole(1);
    assert.deepEqual([format, upgrade], [newestFormat, undefined]);
    await site.succeed("new", 0, "upgrade", "finish");
    await searches.end();
    const check = await end();
    await check();

    // Both versions have written parts of the bucket, which alone must now give the same totals.
    await site.saved(0);
    await Promise.all([0, 1, 2].map((at) => site.stop(at, "SIGKILL")));
    site.start("new", 3, ["--bucket", `${site.bucket}-copy`, "--from", site.bucket]);
    await site.whole(3);
    await check();
  });

  test("a new node finishes the upgrade of a running cluster in format 11, also for a node that returns", async (t) => {
    const site = await Site.open(t, { hasDisks: true, hasWallets: true, partitionCount });
    await site.add("0.4.0", 0);
    await site.succeed("0.4.0", 0, "call", "total/kept", "add");
    await site.replace("old", 0);
    await site.add("old", 1, 2);
    await site.deploy("old", 0, "first");
    assert.equal((await site.whole(2)).format, 11);
    await site.stop(2, "SIGKILL");

    site.start("new", 3, site.joining(0));
    await site.logged(
      3,
      /finished the upgrade to cluster format 12, because the node n. had format 11/,
    );
    for (const at of [0, 1]) await site.logged(at, /the cluster uses format 12/);
    // A transaction between any keys stores what format 11 lacks.
    const payer = (await site.connect("new", 3)).get("wallet", "payer");
    for (const key of keys) await payer.pay(key);

    // The folder of n2 is still in format 11.
    site.start("old", 2, site.joining(3));
    await site.logged(2, /the cluster uses format 12/);
    const reader = await site.connect("old", 2);
    for (const key of keys) assert.equal(await reader.get("wallet", key).balance(), 1);
    assert.match(await site.succeed("new", 0, "upgrade", "finish"), /already uses format 12/);
    await checkBank(site);
    await checkKept(site);
    for (const [client, at] of [
      ["new", 2],
      ["old", 3],
    ] as const) {
      const found = (await site.connect(client, at)).find("account", { booked: 1 });
      const { items } = await found.page({ query: "balance" });
      assert.deepEqual(
        items.map(({ key, result }) => [key, result]),
        keys.toSorted().map((key) => [key, -1]),
      );
    }
    const { stderr, stdout } = await site.stop(3, "SIGKILL");
    assert.equal((stdout + stderr).match(/finished the upgrade/g)?.length, 1);
  });
});
