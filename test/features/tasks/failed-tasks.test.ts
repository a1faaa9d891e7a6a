/** The bounds and the stored form of the failed tasks of one entity. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { FailedTasks, failedTasksOf, recordsOf } from "../../../src/features/tasks/failed-tasks.ts";
import { retry } from "../../../src/features/tasks/retry.ts";
import { decoded, StoredTask } from "../../../src/features/tasks/stored-task.ts";
import { entityName } from "../../../src/model/ids.ts";
import { limits } from "../../../src/model/limits.ts";
import { Draft } from "../../../src/state/draft.ts";
import { Entity } from "../../../src/state/entity.ts";
import { scalarBytesOf } from "../../../src/state/envelope/failed-task-records.ts";
import { variants } from "../../support/is-thorough.ts";
import type { Runtime } from "../../../src/runtime/feature.ts";

for (const [limit, count, bytes] of variants([
  ["size", 100, limits.failedTasksBytesMax / 90],
  ["number", limits.failedTasksMax + 1, 0],
])) {
  test(`beyond the limit on their ${limit}, failed tasks are still kept, and their room is full`, () => {
    const entity = Entity.create(entityName("order", "o"));
    function commit(change: (failed: FailedTasks) => void): void {
      const draft = new Draft({ entity, shape: {}, writer: 1, hybridTime: entity.hybridTime + 1 });
      change(new FailedTasks(draft.failedTaskRecords));
      entity.apply(draft.finish()!);
    }
    const error = { code: "aborted", message: "lost" } as const;
    const task = {
      name: "pay",
      startedAt: 0,
      retryCount: 0,
      error,
      records: new Uint8Array(bytes),
    };
    for (let at = 1; at <= count; at += 1)
      commit((failed) =>
        failed.add({ ...task, id: `${at}`, token: `t${at}`, failedAt: at }, false),
      );

    const failed = failedTasksOf(entity);
    assert.deepEqual([failed.all().length, failed.count, failed.share > 1], [count, count, true]);
    assert.ok(Math.abs(scalarBytesOf(entity.contents)) < 512);
    commit((kept) => kept.all().forEach((each) => kept.remove(each)));
    assert.ok(!entity.hasFailedTasks);
  });
}

test("a failed task that format 10 has stored can be read and retried", () => {
  const image = readFileSync(path.join(import.meta.dirname, "failed-task.format-10.bin"));
  const entity = Entity.decode(entityName("order", "o"), new Uint8Array(image));
  const kept = failedTasksOf(entity);
  const failed = kept.withId("one")!;
  assert.deepEqual([kept.count, failed.step, failed.retryCount], [1, "charge", 1]);
  const draft = new Draft({ entity, shape: {}, writer: 1, hybridTime: entity.hybridTime + 1 });
  const services = {} as Runtime;
  assert.equal(retry(services, draft, failed, { force: false, now: 0 }), "needs-force");
  assert.equal(retry(services, draft, failed, { force: true, now: 0 }), "done");
  const task = StoredTask.find(draft.taskRecords, failed.token)!;
  assert.deepEqual([...task.list("step").keys()].sort(), ["reserve", "undo"]);
  assert.deepEqual([decoded(task.start.input), task.hasNote(["approval"])], ["größer", true]);
  const { kind, attempt, startedAt, endedAt } = task.get("step:reserve")!;
  assert.deepEqual([kind, attempt, startedAt! <= endedAt!], ["step", 1, true]);
});

test("the marks that format 10 has stored for replays and retries can be read", () => {
  const image = readFileSync(path.join(import.meta.dirname, "task-marks.format-10.bin"));
  const kept = failedTasksOf(Entity.decode(entityName("order", "o"), new Uint8Array(image)));
  const full = recordsOf(kept.withId("full")!);
  assert.deepEqual([full.get("full"), full.get("superseded")], [true, true]);
  assert.ok(full.notes(["go"])[0]![2] > full.start.at);
  const [large, due, end] = [full.get("step:large"), full.get("step:due"), full.get("end")];
  assert.ok(large?.state === "failed" && large.hadEffect);
  assert.ok(due?.state === "sleeping" && due.isDate);
  assert.ok(end?.state === "failed");
  assert.deepEqual(
    { ...end.failure },
    { steps: [], mustReach: ["large", "undo"], caught: ["large"] },
  );
  const stopped = recordsOf(kept.withId("retried")!).get("end");
  assert.equal(stopped?.state === "failed" && stopped.failure?.skipped, "charge");
  const { mustReach, outcomeCount } = recordsOf(kept.withId("retried")!).start;
  assert.deepEqual([mustReach, outcomeCount], [["reserve", "charge"], 1]);
});
