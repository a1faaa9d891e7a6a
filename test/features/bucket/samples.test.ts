/** Buckets that earlier versions wrote, opened by this one. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { pathToFileURL } from "node:url";
import { startNode } from "latticework/node";
import { patienceMs } from "../../../scripts/cluster/patience.ts";
import { until } from "../../../scripts/cluster/until.ts";
import { filledThing } from "../../node/data-folders/filled-thing.ts";
import * as ledgers from "../../node/data-folders/ledgers/functions.ts";
import { rows } from "../../node/data-folders/tables/functions.ts";
import { collect } from "../../support/collect.ts";
import { functionsThat, secret } from "./samples/functions.ts";

const local = { secret, listen: { port: 0 }, logger: "silent" } as const;

for (const sample of readdirSync(path.join(import.meta.dirname, "samples"))) {
  if (/\.ts$|-intents$/.test(sample)) continue;
  test(`a cluster goes on from a bucket of ${sample}`, async (t) => {
    const functions = functionsThat({ isOpen: true });
    await using node = await startNode({ ...local, functions, bucket: await copyOf(t, sample) });
    const statesOf = async (name: "box" | "thing") =>
      Object.fromEntries(
        (await collect(node.exportState([name]))).map((one) => [one.key, one.state]),
      );
    await until("the letter arrives", patienceMs, async () => "one" in (await statesOf("box")));
    assert.deepEqual(await statesOf("box"), { one: { letters: 1 } });
    const things = await statesOf("thing");
    for (const number of [1, 2, 3]) {
      assert.deepEqual(things[`key-${number}`], filledThing(number));
    }
    assert.equal(node.status().timers, 3);
    assert.deepEqual(await node.get("room", "lobby").read(), ["tea", rows]);
    const job = node.get("job", "waiting");
    assert.equal(await job.notify(), true);
    await until("the task ends", patienceMs, async () => (await job.end()) !== "");
    assert.equal(await job.end(), "größer once 1 go");
  });
}

// These samples' nodes did not stop in order. A copy need not wait until they count as gone.
for (const release of ["0.5.0", "0.6.0", "0.8.0", "0.9.0"]) {
  test(`open transactions are resolved from a bucket of ${release}`, async (t) => {
    const from = await copyOf(t, `${release}-intents`);
    await using node = await startNode({ ...local, functions: ledgers.functionsThat(), from });
    assert.deepEqual(await ledgers.balancesIn((key) => node.get("wallet", key)), [-1, 1, 0, 0]);
  });
}

/** Returns the URL of a copy of a sample. */
async function copyOf(t: TestContext, sample: string): Promise<string> {
  const folder = await mkdtemp(path.join(tmpdir(), "bucket-sample-"));
  t.after(() => rm(folder, { recursive: true }));
  await cp(path.join(import.meta.dirname, "samples", sample), folder, { recursive: true });
  return pathToFileURL(folder).href;
}
