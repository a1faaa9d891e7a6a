/**
 * The parts of an entity that a load (`whole-tables.ts`) writes in batches of rows: its tables,
 * its parked sends and each section of its failed tasks.
 */
import { sameValue } from "../codec/same-value.ts";
import type { Value } from "../model/value.ts";
import { asDict, asTable, type DictNode } from "./crdt/dict-node.ts";
import { failedTasksField, isTableField } from "./crdt/field-tag.ts";
import type { Entity } from "./entity.ts";
import { failedTaskRecords } from "./envelope/failed-task-records.ts";
import type { ParkedSend } from "./envelope/parked-sends.ts";
import { rowsOf, type StoredRow } from "./whole-tables.ts";

/** A table's part is named by its field key, and a section of failed tasks by its own name. */
export const parkedPart = "parked";

function failedTaskSections({ contents }: Entity): DictNode["children"] | undefined {
  return asDict(asDict(contents.get(failedTasksField))?.children.get("failed"))?.children;
}

export function partSize(entity: Entity, part: string): number {
  if (isTableField(part)) return asTable(entity.contents.get(part))?.size ?? 0;
  if (part === parkedPart) return entity.outbox.parked.sends.count;
  return asDict(failedTaskSections(entity)?.get(part))?.children.size ?? 0;
}

export function holdsRows(
  { contents, outbox }: Entity,
  part: string,
  rows: readonly StoredRow[],
): boolean {
  if (part === parkedPart) return sendsIn(rows).every((send) => outbox.parked.sends.has(send));
  if (!isTableField(part)) {
    const records = failedTaskRecords(() => contents.get(failedTasksField));
    return rows.every(([key, value]) => sameValue(value, records.get(part, key)));
  }
  const table = asTable(contents.get(part));
  const held = table && rowsOf(table, rows[0]![0]);
  return rows.every((row) => sameValue(row, held?.next().value));
}

export function sendsIn(rows: readonly StoredRow[]): readonly ParkedSend[] {
  return rows.map(([, send]) => send as Value & ParkedSend);
}
