/** The steps of `docs/upgrade.md`, with processes of the last release and of this version. */
import assert from "node:assert/strict";
import { describe, test, type TestContext } from "node:test";
import type * as http from "latticework/http";
import { storedFormats } from "../../src/model/version.ts";
import { lastFormats } from "../support/last-release.ts";
import { requires } from "../support/requires.ts";
import type { Functions } from "./functions/upgraded-bank.ts";
import { checkEdition, keys, load, partitionCount } from "./upgrade-checks.ts";
import { Site, type SiteOptions } from "./upgrade-site.ts";

const later = /written by a later version/;

/** Opens a cluster of the last release that has deployed code and unfinished work. */
async function openLoaded(t: TestContext, options: SiteOptions, nodes: readonly number[]) {
  const site = await Site.open(t, { hasWallets: true, partitionCount, ...options });
  await site.add("old", ...nodes);
  await site.deploy("old", 0, "first");
  const checkEffects = await (await load(t, site, "old"))();
  const check = () => checkEffects().then(() => checkEdition(site, "first"));
  return { site, check };
}

describe("from the last release", { ...requires("history"), concurrency: 2 }, () => {
  for (const [store, options] of Object.entries({
    "data folders": { hasDisks: true },
    "a bucket": { hasDisks: false, hasBucket: true },
  })) {
    const format = options.hasDisks ? "folder" : "bucket";
    const isRaised = storedFormats[format] > lastFormats[format];
    test(`a cluster with ${store} stops once, and ${isRaised ? "cannot" : "can"} go back`, async (t) => {
      const { site, check } = await openLoaded(t, options, [0, 1, 2]);
      await site.restartAll("new");
      await check();
      if (!isRaised) {
        await site.restartAll("old");
        return checkEdition(site, "first", "old");
      }
      await Promise.all([0, 1, 2].map((at) => site.stop(at)));
      assert.match((await site.launch("old", 0).ended).stderr, later);
    });
  }

  test("a cluster that lives only in memory moves by a backup", async (t) => {
    const { site, check } = await openLoaded(t, { hasDisks: false }, [0, 1]);
    await site.succeed("old", 0, "state", "backup", "../backup");
    await site.restartAll("new");
    await site.succeed("new", 0, "state", "restore", "../backup");
    await site.succeed("new", 0, "resume");
    await check();
  });

  test("a node with --take-over gets the bucket from a running one that it can reach", async (t) => {
    const { site, check } = await openLoaded(t, { hasDisks: false, hasBucket: true }, [0]);
    const handedOver = site.release(0);
    site.start("new", 1, ["--take-over"]);
    await site.whole(1);
    handedOver.signal("SIGTERM");
    await check();
  });

  test("nodes with data folders lose nothing if they are replaced one by one, as by Kubernetes", async (t) => {
    const { site, check } = await openLoaded(t, { hasDisks: true }, [0, 1, 2]);
    const replace = async (at: number): Promise<void> => {
      await site.stop(at);
      site.start("new", at, [...site.joining(0, 1, 2), "--min-nodes", "2"]);
    };
    await replace(2);
    await site.logged(2, /stop all nodes/);
    assert.equal((await fetch(`${site.url(2)}/healthz/ready`)).status, 503);
    const old = await site.connect("old", 0);
    await Promise.all(keys.map((key) => old.get("total", key).add()));
    await replace(1);
    await site.logged(1, /stop all nodes/);
    await replace(0);
    await site.whole(0);
    await check();
    const client = await site.connect("new");
    for (const key of keys) assert.equal(await client.get("total", key).count(), 1);
  });

  for (const [running, other] of [
    ["old", "new"],
    ["new", "old"],
  ] as const) {
    test(`the ${running} cluster turns away ${other} nodes and clients, which say what to do`, async (t) => {
      const site = await Site.open(t, { hasDisks: false, partitionCount });
      await site.add(running, 0);
      const joined = await site.launch(other, 1).ended;
      assert.notEqual(joined.how, 0);
      assert.match(joined.stderr, /stop all nodes, then start them all/);
      const advice = other === "old" ? /install latticework \d/ : /install latticework 0\.9\.0/;
      await assert.rejects(site.connect(other), { code: "incompatible", message: advice });
      if (other === "new")
        assert.match((await site.run("new", 0, "status")).stderr, /use npx latticework@0\.9\.0/);
      else assert.match((await site.run("new", 0, "doctor")).stdout, /another protocol.*: n1 at/);
      const { httpClient } = await site.entry<typeof http>(other, "http");
      const total = httpClient<Functions>({ nodes: [site.url(0)] }).get("total", "kept");
      await total.add();
      assert.equal(await total.count(), 1);
    });
  }
});
