/** The package installs beside old versions of its optional peers, and each part says what it needs. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { runNode, runNpm } from "../support/run-command.ts";
import { Project } from "./project.ts";

test("a project with React 17 and an old Redis client is told what to upgrade", async (t) => {
  const project = await Project.create();
  t.after(() => project.remove());
  const dependencies = { react: "17.0.2", "@redis/client": "5.0.1" };
  const cwd = project.write("../old", {
    "package.json": JSON.stringify({ private: true, type: "module", dependencies }),
    "hooks.js": `import { createHooks } from "latticework/react"; createHooks();`,
    "publish.js": `
import { redisStream } from "latticework/connectors";
const stream = redisStream({ url: "redis://127.0.0.1:1", stream: "orders" });
await stream.publish({ id: "1", key: "a", json: "1" }, AbortSignal.timeout(60_000));`,
  });
  const flags = ["--ignore-scripts", "--prefer-offline", "--no-audit", "--no-fund"];
  await runNpm(["install", ...flags, project.packed.tarball], { cwd });
  for (const [args, advice] of [
    [["hooks.js"], /latticework\/react needs React 18 or later, and this is 17\.0\.2/],
    [["publish.js"], /need version 6 or later of its client, not 5\.0\.1/],
  ] as const)
    await assert.rejects(runNode(args, { cwd }), advice);
});
