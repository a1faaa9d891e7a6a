/** What the commands say when a release leaves tasks without code. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Project } from "./project.ts";

const code = (task: string): string => `
  import { crdt, defineFunction } from "latticework";
  export const order = defineFunction({
    state: { placed: crdt.flag() },
    tasks: { ${task}: (task) => task.waitFor("approval") },
    handlers: { place: (ctx) => ctx.start("${task}") },
  });`;

test("deploy, doctor and rollback count the tasks that lack code", async (t) => {
  const project = new Project(t, { "functions.mjs": code("ship"), "two.ts": code("deliver") });
  const node = await project.start("--accept-deploys");
  const run = async (...words: string[]): Promise<string> => {
    const { stdout, stderr } = await project.run([...words, "--node", node.address]);
    return stdout + stderr;
  };
  for (const key of ["a", "b"]) await run("call", `order/${key}`, "place");
  assert.match(await run("deploy", "two.ts", "--trial", "0s"), /leaves 2 tasks waiting/);
  assert.match(await run("doctor"), /2 tasks wait for missing code \(the task order.ship\)/);
  await run("call", "order/c", "place");
  assert.match(await run("rollback"), /leaves 1 task waiting/);
});
