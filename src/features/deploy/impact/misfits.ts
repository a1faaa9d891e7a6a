/** Looks for stored values that new code could not read, because the schemas of their fields reject them. */
import type { Shape } from "../../../definition/kinds.ts";
import { DataError } from "../../../model/data-error.ts";
import { asTable } from "../../../state/crdt/dict-node.ts";
import { stateShape, type FieldShape } from "../../../state/drafts/state-shape.ts";
import type { Entity } from "../../../state/entity.ts";
import { watchedOf } from "../../../state/plain.ts";
import { hasSchema, readWithSchema } from "../../../state/schemas.ts";
import { rowsOf } from "../../../state/whole-tables.ts";

/** A search can be paused after this many rows. */
const stepRowCount = 64;

/**
 * Reads all values of an entity that have a schema, and reports the first that fails in each field.
 * It yields between steps, because a table may have millions of rows.
 */
export function* findMisfits(
  entity: Entity,
  shape: Shape,
  report: (field: string, error: DataError) => void,
): Generator<undefined, void> {
  for (const field of stateShape(shape).fields) {
    if (!hasSchema(field.kind)) continue;
    try {
      if (field.kind.kind === "table") yield* readRows(entity, field);
      else watchedOf(entity, shape, field.name);
    } catch (error) {
      if (!DataError.is(error)) throw error;
      report(field.name, error);
    }
  }
}

function* readRows({ name, contents }: Entity, { kind, path }: FieldShape) {
  const table = asTable(contents.get(path[0]!));
  const site = { entityName: name, kind, path };
  let count = 0;
  for (const [key, value] of table === undefined ? [] : rowsOf(table)) {
    readWithSchema(site, value, key, false);
    if (++count % stepRowCount === 0) yield;
  }
}
