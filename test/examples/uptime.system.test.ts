import assert from "node:assert/strict";
import { readFileSync, symlinkSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { repositoryRoot } from "../../scripts/checks/source-files.ts";
import { Project } from "../processes/project.ts";
import { runExample } from "./run-example.ts";

const read = (file: string) =>
  readFileSync(path.join(repositoryRoot, "examples/uptime", file), "utf8");

test("the uptime monitor's second version is deployed over the rows of the first", async (t) => {
  const project = new Project(t, {
    "functions.mjs": 'export * from "./version-1.ts";',
    "version-1.ts": read("version-1.ts"),
    "version-2.ts": read("functions.ts"),
    "no-default.ts": read("functions.ts").replace(".default(null)", ""),
  });
  symlinkSync(path.join(repositoryRoot, "node_modules/zod"), project.at("node_modules/zod"));
  const { address } = await project.start("--accept-deploys");
  const run = async (words: string, exitCode = 0): Promise<string> => {
    const { how, stdout, stderr } = await project.run([...words.split(" "), "--node", address]);
    assert.equal(how, exitCode, stdout + stderr);
    return stdout;
  };
  const shop = (await project.connect([{ address }]))("monitor", "shop");
  const record = (date: string, pingMs: number | null) => shop["record"]!({ date, pingMs });
  await record("2027-01-04", null);
  await record("2027-01-05", 70);

  assert.match(
    await run("deploy no-default.ts --check --trial 0s", 1),
    /monitor\/shop: days\["2027-01-04"\]\.fastestMs/,
  );
  await run("deploy version-2.ts --check --trial 0s");
  await run("deploy version-2.ts --trial 0s");
  await record("2027-01-05", 42);
  assert.deepEqual(await shop["lastWeek"]!(), [
    ["2027-01-05", { up: 2, down: 0, fastestMs: 42 }],
    ["2027-01-04", { up: 0, down: 1, fastestMs: null }],
  ]);
  const stored = await run("state rows monitor/shop days");
  assert.deepEqual(stored.match(/"fastestMs":\w+/g), ['"fastestMs":42']);

  await run("rollback");
  await record("2027-01-05", 10);
  assert.deepEqual(await shop["lastWeek"]!(), [
    ["2027-01-05", { up: 3, down: 0 }],
    ["2027-01-04", { up: 0, down: 1 }],
  ]);
  assert.match(await run("state rows monitor/shop days"), /"fastestMs":42/);
});

test("the program of the uptime monitor prints what its README shows", async () => {
  const [, shown] = /^```\n(version 1:.*?)^```/ms.exec(read("README.md"))!;
  assert.equal(await runExample("uptime"), shown);
});
