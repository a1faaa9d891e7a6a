/** Code that earlier releases have stored still loads, even if it names options that no longer exist. */
import assert from "node:assert/strict";
import { cpSync } from "node:fs";
import path from "node:path";
import { describe, test } from "node:test";
import { pathToFileURL } from "node:url";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import {
  authAdmitting,
  flags,
  secret,
  sourceOf,
  startFile,
} from "../node/data-folders/deployed/source.ts";
import { Project } from "./project.ts";

const samples = path.join(import.meta.dirname, "../node/data-folders/deployed");
const cases = ["0.8.0", "0.9.0", "0.9.0-auth"].flatMap((sample) =>
  ["killed", "stopped", "bucket", "backup"].map((form) => ({ sample, form })),
);

describe("deployed code", { concurrency: 2 }, () => {
  for (const { sample, form } of cases) {
    test(`runs on its keys, and can be rolled back, from the sample ${sample}/${form}`, async (t) => {
      // The stored auth admits only the token "other".
      const auth = sample.endsWith("-auth") ? authAdmitting("first") : "";
      const project = new Project(t, { "functions.mjs": startFile + auth });
      project.env = { LATTICEWORK_SECRET: secret };
      cpSync(path.join(samples, sample, form), project.at(form), { recursive: true });
      const { href } = pathToFileURL(project.at(form));
      // The cluster of the sample had data folders, so a node would wait for them without `--from`.
      const bucket = ["--bucket", href, "--from", href];
      const storage = { bucket, backup: [] }[form] ?? ["--data-dir", form];
      const node = await project.start(...flags, ...storage);
      const run = async (words: string[], token = "other") => {
        const { how, stderr } = await project.run([...words, "--node", node.address], token);
        assert.equal(how, 0, stderr);
      };
      if (form === "backup") {
        await run(["state", "restore", form], "first");
        await run(["resume"]);
      }

      if (auth !== "")
        await assert.rejects(project.connect([node], "first"), { code: "unauthenticated" });
      const get = await project.connect([node], "other");
      const call = (name: string, input?: string) => get("cart", "ann")[name]!(input);
      assert.equal(await call("word"), "two");
      assert.deepEqual(await call("timers"), ["late"]);
      assert.equal(await get("stock", "tea")["taken"]!(), 2);
      assert.equal(await call("enter", "visa"), true);
      await until("the task has paid", patienceMs, async () =>
        ((await call("read")) as unknown[]).includes("visa"),
      );

      await run(["rollback"]);
      assert.equal(await call("word"), "one");
      assert.deepEqual(await call("read"), [{ tea: 2 }, "visa"]);
    });
  }
});

test("a new deploy of the same code is refused, and told which option to remove", async (t) => {
  const project = new Project(t, { "functions.mjs": startFile, "old.ts": sourceOf("three") });
  project.env = { LATTICEWORK_SECRET: secret };
  const node = await project.start(...flags);
  const { how, stderr } = await project.run(["deploy", "old.ts", "--node", node.address]);
  assert.notEqual(how, 0);
  assert.match(stderr, /strict cannot be turned off/);
});

test("a table without a real schema is not deployed, and doctor names a schema that has failed in use", async (t) => {
  const withTable = (schema: string) => `import { crdt, defineFunction } from "latticework";
    class Row {}
    const rows = { "~standard": { version: 1, vendor: "own", validate: () => ({ value: new Row() }) } };
    export const shop = defineFunction({
      state: { rows: crdt.table(${schema}) },
      handlers: { put: (ctx) => ctx.state.rows.set(1, {}) },
    });`;
  const project = new Project(t, { "functions.mjs": withTable("rows"), "new.ts": withTable("{}") });
  const node = await project.start("--accept-deploys", "--partitions", "4");
  const run = (...words: string[]) => project.run([...words, "--node", node.address]);
  assert.match((await run("deploy", "new.ts")).stderr, /must be a Standard Schema/);
  assert.match((await run("call", "shop/a", "put")).stderr, /output that cannot be stored/);
  const { how, stdout } = await run("doctor");
  assert.match(`${how} ${stdout}`, /^5 .*shop\.state\.rows: the schema has an output/s);
});
