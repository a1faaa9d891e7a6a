/** Processes of the last release and of this version together, driven as an operator would. */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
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
});
