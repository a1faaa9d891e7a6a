/** Releases that end, block or fill their process, on real nodes. */
import assert from "node:assert/strict";
import { readFileSync, rmSync } from "node:fs";
import { describe, test } from "node:test";
import { variants } from "../support/is-thorough.ts";
import { pickPorts } from "../support/pick-ports.ts";
import { Project, type ProjectNode } from "./project.ts";

const code = (word: string, top = ""): string => `
  import { existsSync } from "node:fs";
  import { connect } from "node:net";
  import { defineFunction } from "latticework";
  ${top}
  export const word = defineFunction({ handlers: { say: () => "${word}" } });`;
/** Code that goes wrong when the test writes the file `now`. */
const later = (fault: string): string =>
  code("bad", `setInterval(() => { if (existsSync("now")) { ${fault} } }, 20);`);
const files = { "functions.mjs": code("one"), "good.mjs": code("good") };

async function outputOf(project: Project, node: ProjectNode, command: string): Promise<string> {
  const { stdout, stderr } = await project.run([...command.split(" "), "--node", node.address]);
  return stdout + stderr;
}

describe("bad releases", { concurrency: 2 }, () => {
  test("a fault during the trial refuses the deploy, and is not blamed on the next one", async (t) => {
    const project = new Project(t, { ...files, now: "" });
    const [[closed], node] = await Promise.all([pickPorts(1), project.start("--accept-deploys")]);
    const faults = {
      'throw new Error("no rates");': /no rates, at .*bad.mjs:5:/,
      "process.exit(0);": /process.exit\(0\) was called, at .*bad.mjs:5:/,
      [`connect(${closed!}, "127.0.0.1");`]: /nothing was changed: .* ECONNREFUSED/,
    };
    for (const [fault, message] of Object.entries(faults)) {
      project.write("bad.mjs", later(fault));
      assert.match(await outputOf(project, node, "deploy bad.mjs --trial 2m"), message);
    }
    assert.match(await outputOf(project, node, "deploy good.mjs"), /^release 1 /);
  });

  test("a fault whose message varies is not blamed on its fix", async (t) => {
    const fault = 'process.getBuiltinModule("fs").createReadStream(crypto.randomUUID());';
    const project = new Project(t, { ...files, "bad.mjs": later(fault) });
    const node = await project.start("--accept-deploys");
    await outputOf(project, node, "deploy bad.mjs --trial 0s");
    project.write("now", "");
    await node.process.said(/would have ended this node/);
    assert.match(await outputOf(project, node, "deploy good.mjs"), /^release 2 /);
  });

  test("a fault after the trial ends no node, and shows until the rollback", async (t) => {
    const exits = 'process.on("uncaughtException", () => process.exit(1));';
    const project = new Project(t, {
      ...files,
      "bad.mjs": later('throw new Error("no rates");') + exits,
    });
    const nodes = await project.startThree("--accept-deploys");
    const run = (command: string) => outputOf(project, nodes[0]!, command);
    await run("deploy bad.mjs --trial 0s");
    project.write("now", "");
    for (const node of nodes) await node.process.said(/would have ended this node/);
    assert.match(await run("status"), /release 1 would have ended .* no rates.*\n.*rollback/);
    assert.match(await run("rollback"), /runs on 3 nodes/);
    assert.doesNotMatch(await run("status"), /no rates/);
  });

  test("a quarantine outlasts a node that fetches the release, and ends with the next deploy", async (t) => {
    const exits =
      "export const job = defineFunction({ state: {}, handlers: { run: () => process.exit(1) } });";
    const project = new Project(t, { ...files, "bad.mjs": code("bad", exits) });
    const start = () => project.start("--accept-deploys", "--data-dir", "data");
    let node = await start();
    await outputOf(project, node, "deploy bad.mjs --trial 0s");
    // A restart ends the protection against exits.
    node.process.signal("SIGTERM");
    await node.process.ended;
    node = await start();
    await assert.rejects(
      fetch(`${node.address.replace("ws", "http")}/fn/job/a/run`, { method: "POST" }),
    );
    await node.process.ended;
    rmSync(project.at("data/deployed-code"));
    node = await start();
    await node.process.said(/runs another release/);
    assert.match(await outputOf(project, node, "status"), /job\/a/);
    await outputOf(project, node, "deploy bad.mjs --trial 0s");
    await node.process.said(/quarantine.ended/);
  });

  const deaths = {
    "an exception": 'throw new Error("no rates");',
    "an exit": "process.exit(0);",
    // The loop ends the process itself, as a liveness probe would, once the evidence is written.
    "a loop": `const { readFileSync } = process.getBuiltinModule("fs");
      while (!/"score":[59]/.test(readFileSync("data/deployed-code.crashes", "utf8")));
      process.kill(process.pid, "SIGKILL");`,
  };
  for (const [name, fault] of variants(Object.entries(deaths))) {
    test(`a node that keeps dying of ${name} comes up for the rollback`, async (t) => {
      const project = new Project(t, { ...files, "bad.mjs": later(fault) });
      const start = () => project.start("--accept-deploys", "--data-dir", "data");
      let node = await start();
      await outputOf(project, node, "deploy bad.mjs --trial 0s");
      node.process.signal("SIGKILL");
      await node.process.ended;
      // A kill alone counts for little.
      assert.match(readFileSync(project.at("data/deployed-code.crashes"), "utf8"), /"score":1}/);
      for (let count = 0; count < 2; count++) {
        node = await start();
        await node.process.said(/release 1 \(bad.mjs\) overrides the start file/);
        project.write("now", "");
        await node.process.ended;
        rmSync(project.at("now"));
      }
      project.write("now", "");
      node = await start();
      assert.match(await outputOf(project, node, "status"), /keeps dying of it/);
      await outputOf(project, node, "rollback");
      assert.match(await outputOf(project, node, "call word/a say"), /"one"/);
    });
  }
});
