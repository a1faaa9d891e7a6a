/** A node that takes deploy after deploy must let go of the old code. */
import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { bundleOf } from "../../src/cli/deploy/bundle.ts";
import { runNode } from "../support/run-command.ts";
import { code } from "./greeter.ts";
import { Project } from "./project.ts";

test("200 deploys leave the heap level", async (t) => {
  const script = `
    import { startNode } from "latticework/node";
    import { readFileSync } from "node:fs";
    const bundle = readFileSync("bundle.js", "utf8");
    const node = await startNode({ functions: {}, listen: { port: 0 }, acceptDeploys: true, logger: "silent" });
    const used = [];
    for (let count = 1; count <= 200; count++) {
      const body = bundle.replace("VERSION", count);
      const answer = await fetch(node.address.replace("ws", "http") + "/admin/deploy?trialMs=0", { method: "POST", body });
      await answer.text();
      if ((await node.get("greeter", "a").greet()).join() !== count + "," + count) throw new Error("old code");
      if (count % 50 !== 0) continue;
      // V8 caches the text of compiled code until memory is short, which a last resort imitates.
      for (let round = 0; round < 3; round++)
        await gc({ type: "major", execution: "async", flavor: "last-resort" });
      const { heapUsed, arrayBuffers } = process.memoryUsage();
      used.push(Math.round((heapUsed + arrayBuffers) / 1e5) / 10);
    }
    console.log(JSON.stringify(used));
    await node.leave();`;
  const ballast = `const kept = [new Array(125000).fill(0.5), "${"x".repeat(250_000)}"];`;
  const project = new Project(t, {
    "large.ts": code('kept.length && "VERSION"', ballast),
    "run.mjs": script,
  });
  const bundle = await bundleOf(path.join(project.folder, "large.ts"), []);
  writeFileSync(path.join(project.folder, "bundle.js"), bundle);
  const used = JSON.parse(
    await runNode(["--expose-gc", "run.mjs"], { cwd: project.folder }),
  ) as number[];
  t.diagnostic(`MB after every 50 deploys: ${used.join(", ")}`);
  // Keeping only the text of each bundle would take 37 MB.
  assert.ok(used.at(-1)! - used[0]! < 5, String(used));
});
