/** Where `latticework start` keeps its data if nobody has said so. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { Project } from "../processes/project.ts";
import { CliProcess } from "./cli-process.ts";

const files = {
  "functions.mjs": `import { crdt, defineFunction } from "latticework";
    export const till = defineFunction({
      state: { sales: crdt.counter() },
      handlers: { sell(ctx) { ctx.state.sales.add(1); return ctx.state.sales.value; } },
    });`,
};
const command = ["start", "functions.mjs", "--port", "0", "--partitions", "4"];

async function start(project: Project, ...flags: readonly string[]) {
  const node = new CliProcess([...command, ...flags], { cwd: project.folder });
  const kill = () => (node.signal("SIGKILL"), node.ended);
  project.atEnd(kill);
  const [, address = ""] = await node.said(/(ws:\S+) {2}cluster/);
  const [, data = ""] = await node.said(/ {2}data +(.+)\n/);
  const sell = async () =>
    (await project.run(["call", "till/1", "sell", "--node", address])).stdout;
  return { data, sell, kill };
}

test("each node gets a folder of its own, which a bucket does not silently replace", async (t) => {
  const project = new Project(t, files);
  const first = await start(project);
  assert.match(first.data, /latticework-data.node-0$/);
  assert.match((await start(project)).data, /node-0-2$/);
  assert.equal(await first.sell(), "1\n");
  await first.kill();
  const bucket = ["--bucket", pathToFileURL(project.at("bucket")).href];
  const refused = await project.run([...command, ...bucket]);
  assert.equal(refused.how, 2);
  assert.match(refused.stderr, /--data-dir latticework-data.node-0 .* or --in-memory/s);
  assert.equal(await (await start(project)).sell(), "2\n");
});

test("--in-memory creates no folder, and is named if none can be created", async (t) => {
  const project = new Project(t, files);
  assert.equal((await start(project, "--in-memory")).data, "in memory");
  assert.equal(existsSync(project.at("latticework-data")), false);
  project.write("latticework-data", "a file");
  assert.match((await project.run(command)).stderr, /cannot be created.*--data-dir.*--in-memory/s);
  const both = await project.run([...command, "--in-memory", "--data-dir", "data"]);
  assert.match(both.stderr, /not both/);
});
