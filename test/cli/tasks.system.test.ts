/** An operator follows failed tasks from `status` to their retry. */
import assert from "node:assert/strict";
import { after, test } from "node:test";
import { defineFunction } from "latticework";
import { startNode } from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { SweepProgress } from "../../src/views/task-views.ts";
import { hostileText } from "../support/bank.ts";
import { runCli } from "./cli-process.ts";

let isDown = true;
function charge(): void {
  if (isDown) throw new Error(hostileText);
}
const order = defineFunction({
  state: {},
  watchState: true,
  tasks: {
    async pay(task, id: string) {
      await task.step("reserve", () => "seat\u009B");
      try {
        await task.step("charge", charge, { attempts: 1 });
      } catch (error) {
        if (id === "undone") await task.step("undo", () => null);
        throw error;
      }
    },
  },
  handlers: { pay: (ctx, id: string) => ctx.start("pay", id, { id }) },
});
const node = await startNode({ functions: { order }, logger: "silent", listen: { port: 0 } });
after(() => node.leave());
const key = "a/b?\u202E";
for (const id of ["-a&1", "b", "undone"]) await node.get("order", key).pay(id);
await until("the metrics count three failed tasks", patienceMs, async () => {
  const metrics = await fetch(`${node.address.replace("ws:", "http:")}/metrics`);
  return /^latticework_failed_tasks(\{.*\})? 3$/m.test(await metrics.text());
});

async function cli(line: string) {
  const { how, stdout, stderr } = await runCli([...line.split(" "), "--node", node.address]);
  const text = stdout + stderr;
  assert.doesNotMatch(text.replaceAll("\n", ""), /[\p{Cc}\u202E]/u);
  return { how, stdout, text };
}

test("status, doctor and failures name the command", async () => {
  for (const verb of ["status", "doctor", "failures"])
    assert.match((await cli(verb)).text, /3 failed tasks \(order\.pay\).*tasks --status failed/s);
});

test("tasks are listed in pages, and one is shown with its steps", async () => {
  const { text } = await cli("tasks --status failed --limit 2 --newer-than 1h");
  assert.match(text, /order +pay +3 +0 +0 +0\n.*2 of 3 tasks shown.*--after \d/s);
  const one = await cli(`tasks order/${key} --id -a&1`);
  assert.match(one.text, /input +"-a&1".*reserve +done .*seat.*charge +failed .*second line/s);
});

test("an unclear or unconfirmed order is refused", async () => {
  for (const rest of ["--retry", "--discard --all", "--retry --all --force", " --retry --all"])
    assert.equal((await cli(`failed ${rest}`)).how, 2, rest);
});

test("tasks are discarded, retried and forced", async () => {
  isDown = false;
  assert.equal((await cli(`failed order/${key} --id task:-a&1 --discard --yes`)).how, 0);
  const { how, text } = await cli("failed order --name pay --retry --all");
  assert.match(text, /retried 1 of 2 items; 1 must be forced/);
  assert.equal(how, 1);
  const forced = await cli("failed --retry --all --force --yes --json");
  assert.deepEqual([forced.how, (JSON.parse(forced.stdout) as SweepProgress).count], [0, 1]);
});
