/** Takes the failed tasks and parked sends out of a saved entity, so that a load writes them in batches. */
import { decodeValue } from "../../codec/value-bytes.ts";
import type { Value } from "../../model/value.ts";
import { failedTasksField } from "../../state/crdt/field-tag.ts";
import { recordOf } from "../../state/crdt/plain-node.ts";
import { decoding } from "../../state/encoding/damage.ts";
import type { Entity } from "../../state/entity.ts";
import { failedTaskRecords } from "../../state/envelope/failed-task-records.ts";
import { parkedPart } from "../../state/load-parts.ts";
import type { PartRows } from "../../state/whole-tables.ts";

/** @param saved an entity in which the values of failed tasks are still encoded */
export function takeFailedTasks({ name, contents }: Entity): PartRows[] {
  const node = contents.get(failedTasksField);
  const records = failedTaskRecords(() => node);
  contents.forget(failedTasksField);
  return records.tokens().map((section) => {
    const keys = records.entries(section);
    return {
      field: section,
      size: keys.length,
      *rows() {
        for (const key of keys) {
          const bytes = records.get(section, key) as Uint8Array;
          yield [key, decoding(`a copy of ${name}`, () => decodeValue(bytes))];
        }
      },
    };
  });
}

export function takeParkedSends(saved: Entity): PartRows[] {
  const { parked } = saved.outbox;
  // A load would bring a deleted key back to life.
  if (parked.sends.count === 0 || saved.dead) return [];
  saved.forgetParked();
  const part: PartRows = {
    field: parkedPart,
    size: parked.sends.count,
    *rows() {
      for (const send of parked.sends)
        yield ["", recordOf(Object.entries<Value | undefined>({ ...send }))];
    },
  };
  return [part];
}
