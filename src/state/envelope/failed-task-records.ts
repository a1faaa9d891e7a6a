/**
 * Where an entity keeps its failed tasks: in a hidden field apart from its other
 * tasks, which counts toward neither their size limit nor that of the state.
 * `features/tasks/failed-tasks.ts` says what the entries mean.
 */
import type { Contents } from "../crdt/contents.ts";
import { asDict, type StateNode } from "../crdt/dict-node.ts";
import { failedTasksField } from "../crdt/field-tag.ts";
import { TaskRecords } from "./task-records.ts";

const root = [failedTasksField, "failed"] as const;

/** Opens the records of failed tasks, given a getter for their field. */
export function failedTaskRecords(field: () => StateNode | undefined): TaskRecords {
  return new TaskRecords(() => asDict(field())?.children.get(root[1]), root);
}

export function failedTaskCountOf(contents: Contents): number {
  const records = failedTaskRecords(() => contents.get(failedTasksField));
  return (records.get("total", "count") as number | undefined) ?? 0;
}

/** Estimates the size of an entity's fields without its tables and failed tasks, in constant time. */
export function scalarBytesOf(contents: Contents): number {
  const field = contents.get(failedTasksField);
  const failedBytes = field && failedTaskRecords(() => field).get("total", "bytes");
  return contents.bytes - contents.tableBytes - ((failedBytes as number | undefined) ?? 0);
}
