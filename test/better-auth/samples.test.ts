/** Better Auth's rows in the data folders and buckets of earlier versions. `cli/exports` opens their backups and exports. */
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { startNode } from "latticework/node";
import { assertRowsWork, copySample, sampleNames } from "../node/data-folders/better-auth/open.ts";
import { nodeOptions } from "../node/data-folders/better-auth/site.ts";

for (const name of sampleNames) {
  test(`users stay signed in from a data folder of ${name}`, async (t) => {
    const { folder, visit } = await copySample(t, name);
    const dataDir = path.join(folder, "data-folder");
    await using node = await startNode({ ...nodeOptions, dataDir });
    await assertRowsWork(node, visit);
  });

  test(`users stay signed in from a bucket of ${name}`, async (t) => {
    const { folder, visit } = await copySample(t, name);
    const from = pathToFileURL(path.join(folder, "bucket")).href;
    await using node = await startNode({ ...nodeOptions, from });
    await assertRowsWork(node, visit);
  });
}
