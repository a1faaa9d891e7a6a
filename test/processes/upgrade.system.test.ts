/** Processes of the last release and of this version together, driven as an operator would. */
import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import type { Manifest } from "../../src/cli/state/backup-file.ts";
import { newestFormat, version } from "../../src/model/version.ts";
import { requires } from "../support/requires.ts";
import { checkEdition, load, partitionCount } from "./upgrade-checks.ts";
import { searchUnderWrites } from "./upgrade-searches.ts";
import { Site } from "./upgrade-site.ts";

const lastVersion = "0.7.0";

describe("with the last release", requires("history"), () => {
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
    assert.equal((await site.whole(1)).format, 12);
    assert.match((await site.run("new", 0, "status")).stderr, /to unlock calendar timers/);
    await site.succeed("new", 0, "upgrade", "finish");
    const { format, upgrade } = await site.whole(1);
    assert.deepEqual([format, upgrade], [newestFormat, undefined]);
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

  test("folders, buckets and backups say when it last ran, and it still opens them", async (t) => {
    const site = await Site.open(t, { hasDisks: true, hasBucket: true, partitionCount });
    let backupCount = 0;
    const backUp = async (at: number) => {
      const folder = `${site.dataDir(at)}-backup-${(backupCount += 1)}`;
      await site.succeed("new", at, "state", "backup", folder);
      const text = readFileSync(path.join(folder, "manifest.json"), "utf8");
      return { folder, upgradedAt: (JSON.parse(text) as Manifest).upgradedAt };
    };
    /** Runs `use` on a new cluster of one node, which has a bucket of its own. */
    const apart = async (version: "old" | "new", flags: string[], use: () => Promise<unknown>) => {
      site.start(version, 3, ["--bucket", `${site.bucket}-${(backupCount += 1)}`, ...flags]);
      await site.whole(3);
      await use();
      await site.stop(3, "SIGKILL");
      rmSync(site.dataDir(3), { recursive: true });
    };
    await site.add("new", 0);
    await site.deploy("new", 0, "first");
    assert.equal((await backUp(0)).upgradedAt, 0);

    await site.replace("old", 0);
    const ofOld = await backUp(0);
    assert.equal(ofOld.upgradedAt, undefined);
    await site.replace("new", 0);
    const first = (await backUp(0)).upgradedAt!;
    assert.ok(first > 0);

    await site.add("old", 1);
    assert.equal((await backUp(0)).upgradedAt, undefined);
    await site.replace("new", 1);
    const { folder, upgradedAt } = await backUp(1);
    assert.ok(upgradedAt! > first);
    await site.saved(0);
    await Promise.all([0, 1].map((at) => site.stop(at, "SIGKILL")));

    const restore = (version: "old" | "new", from: string) =>
      site.succeed(version, 3, "state", "restore", from);
    await apart("old", ["--from", site.bucket], () => checkEdition(site, "first"));
    await apart("old", [], () => restore("old", folder));
    await apart("new", [], async () => {
      await restore("new", folder);
      assert.equal((await backUp(3)).upgradedAt, upgradedAt);
    });
    await apart("new", [], async () => {
      await restore("new", ofOld.folder);
      assert.ok((await backUp(3)).upgradedAt! > upgradedAt!);
    });
  });
});
