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

/** Where a search goes on: a table's name, and the encoded key of the next row. */
export type RowCursor = readonly [field: string, row: string];

/**
 * Reads all values of an entity that have a schema, and reports the first that fails in each field.
 * It yields between steps, because a table may have millions of rows.
 */
export function* findMisfits(
  entity: Entity,
  shape: Shape,
  report: (field: string, error: DataError) => void,
  [firstField, firstRow]: RowCursor = ["", ""],
): Generator<RowCursor, void> {
  const { fields } = stateShape(shape);
  const skipped = Math.max(0, Object.keys(shape).indexOf(firstField));
  for (const field of fields.slice(skipped).filter(({ kind }) => hasSchema(kind))) {
    try {
      if (field.kind.kind !== "table") watchedOf(entity, shape, field.name);
      else yield* readRows(entity, field, field.name === firstField ? firstRow : "");
    } catch (error) {
      if (!DataError.is(error)) throw error;
      report(field.name, error);
    }
  }
}

function* readRows(entity: Entity, { name, kind, path }: FieldShape, from: string) {
  const table = asTable(entity.contents.get(path[0]!));
  const site = { entityName: entity.name, kind, path };
  let count = 0;
  for (const [key, value] of table === undefined ? [] : rowsOf(table, from)) {
    if (++count % stepRowCount === 0) yield [name, key] as const;
    readWithSchema(site, value, key, false);
  }
}
