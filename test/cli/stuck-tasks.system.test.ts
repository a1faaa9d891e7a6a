/** `tasks --retry` against a real node. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { defineFunction } from "latticework";
import { startNode } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import { runCli } from "./cli-process.ts";

test("tasks that an added step has stopped are listed, and resumed only with force", async () => {
  const ran: string[] = [];
  const release = (...steps: string[]) => ({
    order: defineFunction({
      state: {},
      tasks: {
        async fulfil(task) {
          for (const name of steps) await task.step(name, () => ran.push(name));
          await task.waitFor("go");
        },
      },
      handlers: {
        place: (ctx) => ctx.start("fulfil", null, { id: "one" }),
        go: (ctx) => ctx.notify("one", "go"),
      },
      queries: { step: (ctx) => ctx.tasks()[0]?.step },
    }),
  });
  const functions = release("charge");
  await using node = await startNode({ functions, logger: "silent", listen: { port: 0 } });
  const run = async (command: string): Promise<string> => {
    const { how, stdout, stderr } = await runCli([...command.split(" "), "--node", node.address]);
    return `${how}: ${stdout}${stderr}`;
  };
  await node.get("order", "17").place();
  await until("it waits", patienceMs, async () => (await node.get("order", "17").step()) === "go");
  await node.reload(release("check", "charge"));
  assert.match(await run("tasks --status stuck"), /^0: /);
  await node.get("order", "17").go();
  await until("it is stuck", patienceMs, () => node.status().stuckTasks !== undefined);
  assert.match(await run("tasks --status stuck"), /step check: it is new, .* step 'charge'/);
  assert.match(await run("tasks order --retry --all"), /^2: .*needs --force/);
  assert.match(await run("tasks order --retry --all --force"), /^0: retried 1 of 1/);
  await until("it goes on", patienceMs, () => ran.length > 1);
  assert.deepEqual(ran, ["charge", "check"]);
});
