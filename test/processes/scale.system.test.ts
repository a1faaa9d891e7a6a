/** `start --scale` with real processes. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { NodeStatus } from "../../src/entry/node.ts";
import { slowTest } from "../support/is-thorough.ts";
import { pickTwoPorts } from "../support/pick-ports.ts";
import { requires } from "../support/requires.ts";
import { httpOf, Project, type ProjectNode } from "./project.ts";

const functions = `
  import { crdt, defineFunction } from "latticework";
  export const worker = defineFunction({
    deadlineMs: 300000,
    state: { n: crdt.counter() },
    handlers: {
      work(ctx, ms) {
        for (const until = performance.now() + ms; performance.now() < until; );
        ctx.state.n.add(1);
        return ctx.state.n.value;
      },
      die(ctx) { setTimeout(() => process.kill(process.pid, "SIGKILL"), 100); },
    },
  });`;

async function stop({ process: parent }: ProjectNode): Promise<void> {
  parent.signal("SIGTERM");
  assert.equal((await parent.ended).how, 0, parent.output);
}

slowTest(
  "a load that rises and falls takes 1..2 up and down again, and no call fails",
  requires("processors"),
  async (t) => {
    const project = new Project(t, { "functions.mjs": functions });
    const flags = [
      "--port",
      String(await pickTwoPorts()),
      "--data-dir",
      "data",
      "--scale-down-after",
      "4s",
    ];
    const first = await project.start(...flags, "--scale", "1..2");
    const get = await project.connect([first]);
    let load: "high" | "low" | "over" = "high";
    const callers = Array.from({ length: 16 }, async (_, key) => {
      let count = 0;
      while (load !== "over") {
        assert.equal(await get("worker", `k${key}`)["work"]!(load === "high" ? 5 : 0), ++count);
        if (load === "low") await pause(250);
      }
      return count;
    });
    const [, second = ""] = await first.process.said(/starting node 2\n● (ws:\S+)/);
    await until("the second node serves calls", patienceMs, async () => {
      const status = (await (
        await fetch(httpOf({ address: second }, "admin/status"))
      ).json()) as NodeStatus;
      return status.counters.served > 100;
    });
    load = "low";
    await first.process.said(/removed node 2/);
    load = "over";
    const counts = await Promise.all(callers);
    t.diagnostic(`${counts.reduce((sum, count) => sum + count)} calls`);
    assert.equal(existsSync(project.at("data/node-2")), false);
    await stop(first);
    // What is left needs no other folder.
    const alone = await project.connect([await project.start(...flags)]);
    for (const [key, count] of counts.entries())
      assert.equal(await alone("worker", `k${key}`)["work"]!(0), count + 1);
  },
);

test("a node that dies is started again, and so are all that have a data folder", async (t) => {
  const project = new Project(t, { "functions.mjs": functions });
  const flags = ["--port", String(await pickTwoPorts()), "--data-dir", "data"];
  const first = await project.start(...flags, "--scale", "2");
  const get = await project.connect([first]);
  assert.equal(await get("worker", "a", { acks: "durable" })["work"]!(0), 1);
  await get("worker", "a")["die"]!();
  await first.process.said(/ended with SIGKILL: starting it again\n● ws:/);
  assert.equal(await get("worker", "a")["work"]!(0), 2);
  await stop(first);
  const again = await project.start(...flags, "--scale", "1", "--scale-down-after", "1s");
  await again.process.said(/removed node 2/);
  assert.equal(await (await project.connect([again]))("worker", "a")["work"]!(0), 3);
  // Its nodes hold its output open until they have ended.
  again.process.signal("SIGKILL");
  await again.process.ended;
});

test("nodes that cannot start end the command with their reason", async (t) => {
  const project = new Project(t, { "functions.mjs": "export const a = 1;" });
  const { stderr, how } = await project.run([
    "start",
    "functions.mjs",
    "--scale",
    "2",
    "--port",
    String(await pickTwoPorts()),
  ]);
  assert.deepEqual([stderr.includes("exports no functions"), how], [true, 2]);
});

test("nodes with auth link without a secret, which a bucket then does not demand", async (t) => {
  const auth = `export const auth = () => ({ id: "ann", grants: [{ may: "call" }] });`;
  const project = new Project(t, { "functions.mjs": `${functions}\n${auth}` });
  const flags = [
    "--port",
    String(await pickTwoPorts()),
    "--bucket",
    `file://${project.at("bucket")}`,
  ];
  for (const count of [1, 2]) {
    const node = await project.start(...flags, "--scale", "2");
    const get = await project.connect([node]);
    assert.equal(await get("worker", "a", { acks: 2 })["work"]!(0), count);
    await stop(node);
    assert.doesNotMatch(node.process.output, /node:internal/);
  }
});
