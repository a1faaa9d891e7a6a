/**
 * Writes deployed code and its keys as a backup, an export, a bucket, and data folders after a kill and
 * after a stop: `node --import tsx test/node/data-folders/deployed/write.ts 0.10.0`. With `0.10.0-auth`, the code exports `auth`.
 */
import assert from "node:assert/strict";
import { cpSync, existsSync, mkdirSync, rmSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { until } from "../../../../scripts/cluster/until.ts";
import { Project } from "../../../processes/project.ts";
import { pickPorts } from "../../../support/pick-ports.ts";
import { authAdmitting, currentSourceOf, flags, secret, startFile } from "./source.ts";

const folder = path.join(import.meta.dirname, process.argv[2]!);
assert.ok(!existsSync(folder), `${folder} exists: name the next release`);
mkdirSync(folder);
const inside = (name: string): string => path.join(folder, name);

await test("the sample is written", async (t) => {
  const auth = folder.endsWith("-auth") ? authAdmitting("other") : "";
  const files = {
    "functions.mjs": startFile + auth,
    "one.ts": currentSourceOf("one") + auth,
    "two.ts": currentSourceOf("two") + auth,
  };
  const project = new Project(t, files);
  project.env = { LATTICEWORK_SECRET: secret };
  const [port = 0] = await pickPorts(1);
  const address = `ws://127.0.0.1:${port}`;
  const { process: node } = await project.start(
    ...[...flags, "--port", `${port}`, "--data-dir", "data"],
    ...["--bucket", pathToFileURL(inside("bucket")).href],
    // Nobody listens at this address, so a node that opens the sample finds no member.
    ...["--advertise", "ws://127.0.0.1:1"],
  );
  const run = async (...words: string[]): Promise<string> => {
    const { how, stdout, stderr } = await project.run([...words, "--node", address], "other");
    assert.equal(how, 0, stderr);
    return stdout;
  };
  await run("deploy", "one.ts");
  await run("call", "cart/ann", "add", '"tea"');
  await run("deploy", "two.ts");
  await run("call", "cart/ann", "add", '"tea"');
  await until("both sends have arrived", 30_000, async () =>
    (await run("call", "stock/tea", "taken")).startsWith("2"),
  );
  await run("call", "cart/ann", "checkOut");
  const filter = (file: string): boolean => path.basename(file) !== "lock";
  const copyFolder = (name: string) =>
    cpSync(project.at("data"), inside(name), { recursive: true, filter });
  node.signal("SIGSTOP");
  copyFolder("killed");
  node.signal("SIGCONT");
  await run("state", "backup", inside("backup"));
  await run("state", "export", inside("exported.ndjson"));
  node.signal("SIGTERM");
  assert.equal((await node.ended).how, 0);
  copyFolder("stopped");
  rmSync(inside("bucket/.staging~"), { recursive: true, force: true });
});
