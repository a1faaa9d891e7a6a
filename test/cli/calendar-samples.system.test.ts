/** A calendar timer in each stored form. */
import assert from "node:assert/strict";
import { cp, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { startNode } from "latticework/node";
import { calendar, functions, nodeOptions } from "../node/data-folders/calendars/functions.ts";
import { runCli } from "./cli-process.ts";

const samples = path.join(import.meta.dirname, "../node/data-folders/calendars");
const cases = ["0.8.0", "0.9.0"].flatMap((release) => [
  { release, form: "data-folder" },
  { release, form: "bucket" },
  { release, form: "backup", verb: "restore" },
  { release, form: "exported.ndjson", verb: "import" },
]);

for (const { release, form, verb } of cases) {
  test(`a calendar timer goes on from the ${form} of ${release}`, async (t) => {
    const folder = await mkdtemp(path.join(tmpdir(), "calendars-"));
    t.after(() => rm(folder, { recursive: true }));
    const copy = path.join(folder, form);
    await cp(path.join(samples, release, form), copy, { recursive: true });
    await using node = await startNode({
      ...nodeOptions,
      functions,
      ...(form === "data-folder" && { dataDir: copy }),
      ...(form === "bucket" && { from: pathToFileURL(copy).href }),
    });
    if (verb !== undefined) {
      const { how, stderr } = await runCli(["state", verb, copy, "--node", node.address]);
      assert.equal(how, 0, stderr);
    }
    const [{ at, ...timer } = assert.fail("it is lost")] = await node.get("team", "red").timers();
    assert.deepEqual(timer, { id: "leap", handler: "report", input: "größer", ...calendar });
    assert.match(new Date(at).toISOString(), /-02-29T03:30:00/);
    const { stdout } = await runCli(["inspect", "team/red", "--node", node.address]);
    assert.match(stdout, /0 9 29 2 \* \(Asia\/Kolkata\)/);
  });
}
