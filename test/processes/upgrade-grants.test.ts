/** Exact keys in a cluster that still has a node of 0.3.0. */
import assert from "node:assert/strict";
import path from "node:path";
import { test } from "node:test";
import { pathToFileURL } from "node:url";
import { defineFunction } from "latticework";
import * as today from "latticework/node";
import { patienceMs } from "../../scripts/cluster/patience.ts";
import { until } from "../../scripts/cluster/until.ts";
import type { TasksView } from "../../src/views/task-views.ts";
import { buildRelease, lastRelease } from "../support/last-release.ts";
import { requires } from "../support/requires.ts";

const user = defineFunction({
  watchState: true,
  state: {},
  tasks: { wait: (task) => task.waitFor("ever") },
  handlers: { begin: (ctx) => ctx.start("wait", null, { id: "t" }) },
});
const exact = Array.from({ length: 10 }, (_, at) => `u${at}`);
const options: today.NodeOptions<{ user: typeof user }, today.ExactKeys> = {
  functions: { user },
  listen: { port: 0 },
  partitions: 16,
  logger: "silent",
  auth: () => ({ id: "ann", grants: [{ may: ["list", "watch", "observe"], keys: { exact } }] }),
};

test(
  "0.3.0 refuses exact keys from clients, and gets none from nodes",
  requires("history"),
  async () => {
    const entry = path.join(await buildRelease(lastRelease), "dist/entry/node.js");
    const release = (await import(pathToFileURL(entry).href)) as typeof today;
    await using old = await release.startNode({ ...options, nodeId: "old" });
    await using node = await today.startNode({ ...options, nodeId: "new", join: [old.address] });
    const ask = (route: string, at = node) => at.fetch(new Request(`http://localhost/${route}`));
    const tasksOf = async (target: string): Promise<TasksView> => {
      let view: TasksView | undefined;
      await until("all partitions are reported", patienceMs, async () => {
        view = (await (await ask(`admin/tasks/${target}`)).json()) as TasksView;
        return view.missingPartitions === 0 && view.count > 0;
      });
      return view!;
    };
    assert.equal((await ask("fn/user/u1", old)).status, 401);

    for (const key of exact) {
      for (const each of [key, `${key}7`]) await node.get("user", each).begin();
      assert.equal((await ask(`fn/user/${key}`)).status, 200);
      assert.equal((await tasksOf(`user/${key}`)).tasks.length, 1);
    }
    const { tasks, hiddenCount } = await tasksOf("user");
    assert.doesNotMatch(JSON.stringify(tasks), /user\/u\d7|"u\d7"/);
    assert.ok(hiddenCount > exact.length, "the old node counts the exact keys as hidden");
  },
);
