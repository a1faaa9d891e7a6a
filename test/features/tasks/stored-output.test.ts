/** Frozen samples of how format 10 stores a task's event and its obstacle. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { stuckReason } from "../../../src/features/tasks/obstacles.ts";
import { StoredTask } from "../../../src/features/tasks/stored-task.ts";
import { Feed } from "../../../src/state/envelope/feed.ts";
import { TaskRecords } from "../../../src/state/envelope/task-records.ts";

test("a stored event names its task", () => {
  const feed = new Feed(undefined);
  feed.set(feed.id, "1", ["part", Uint8Array.of(1), 9, "", "", ["one", 7]]);
  assert.deepEqual(feed.event(1)?.task, ["one", 7]);
});

test("a stored obstacle makes its task stuck until the call has an outcome", () => {
  const records = new TaskRecords(() => undefined);
  const input = new Uint8Array(0);
  const error = { code: "deadline_exceeded", message: "too slow" };
  records.set("t", "start", { id: "one", name: "work", input, onEnd: "", principal: "", at: 1 });
  records.set("t", "obstacle", { error, count: 3, isOfEnd: false, call: "book" });
  const task = StoredTask.find(records, "t")!;
  assert.equal(stuckReason(task), "too slow");
  records.set("t", "step:book", { state: "done", result: input });
  assert.equal(stuckReason(task), undefined);
});
