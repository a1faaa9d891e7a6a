/** Looks for the stored values that the schemas of other code reject, and the columns that they drop. */
import type { Shape } from "../../../definition/kinds.ts";
import { isPlainObject } from "../../../model/any-realm.ts";
import { DataError } from "../../../model/data-error.ts";
import type { Value } from "../../../model/value.ts";
import { asTable } from "../../../state/crdt/dict-node.ts";
import { plainOfNode, type RecordFields } from "../../../state/crdt/plain-node.ts";
import type { AnyKind } from "../../../state/any-kind.ts";
import { stateShape } from "../../../state/drafts/state-shape.ts";
import type { FieldShape } from "../../../state/other-kinds.ts";
import type { Entity } from "../../../state/entity.ts";
import { watchedOf } from "../../../state/plain.ts";
import { hasSchema, innerOf, readWithSchema } from "../../../state/schemas.ts";
import { rowsOf } from "../../../state/whole-tables.ts";

/** A search can be paused after this many rows. */
const stepRowCount = 64;

/** Where a search goes on: a table's name, and the encoded key of the next row. */
export type RowCursor = readonly [field: string, row: string];

export interface Report {
  /** Is told the first value in each field that its schema rejects. */
  readonly misfit: (field: string, error: DataError) => void;
  /** Is told the stored columns that a schema leaves out of its output, such as `days.*.note`. */
  readonly dropped: (label: string) => void;
}

/** The most dropped columns that are reported for one field of a key. */
const droppedMax = 8;

/**
 * Reads all values of an entity that have a schema. It yields between steps, because a table may have
 * millions of rows.
 */
export function* findMisfits(
  entity: Entity,
  shape: Shape,
  report: Report,
  [firstField, firstRow]: RowCursor = ["", ""],
): Generator<RowCursor, void> {
  const skipped = Math.max(0, Object.keys(shape).indexOf(firstField));
  const fields = stateShape(shape).fields.slice(skipped);
  for (const field of fields.filter(({ kind }) => hasSchema(kind))) {
    const { name, kind, path } = field;
    const dropped = new Set<string>();
    const drop = (label: string): void => {
      if (dropped.has(label) || dropped.size === droppedMax) return;
      dropped.add(label);
      report.dropped(label);
    };
    try {
      if (kind.kind === "table")
        yield* readRows(entity, field, name === firstField ? firstRow : "", drop);
      else {
        const stored = plainOfNode(kind, entity.contents.get(path[0]!));
        findDropped(kind, [stored, watchedOf(entity, shape, name)[name]], name, drop);
      }
    } catch (error) {
      if (!DataError.is(error)) throw error;
      report.misfit(name, error);
    }
  }
}

function* readRows(
  entity: Entity,
  { name, kind, path }: FieldShape,
  from: string,
  drop: Report["dropped"],
) {
  const table = asTable(entity.contents.get(path[0]!));
  const site = { entityName: entity.name, kind, path };
  let count = 0;
  for (const [key, row] of table === undefined ? [] : rowsOf(table, from)) {
    if (++count % stepRowCount === 0) yield [name, key] as const;
    findDropped(undefined, [row, readWithSchema(site, row, key, false)], `${name}.*`, drop);
  }
}

/** @param kind of the value, if it is a whole field or an entry that is a CRDT itself */
function findDropped(
  kind: AnyKind | undefined,
  [stored, output]: readonly (Value | undefined)[],
  label: string,
  drop: Report["dropped"],
): void {
  if (stored === output || !isPlainObject(stored) || !isPlainObject(output)) return;
  const isMap = kind?.kind === "map" || kind?.kind === "value-map";
  const read = new Map(Object.entries(output as RecordFields));
  for (const [name, value] of Object.entries(stored as RecordFields)) {
    if (isMap)
      findDropped(
        kind.kind === "map" ? innerOf(kind) : undefined,
        [value, read.get(name)],
        `${label}.*`,
        drop,
      );
    else if (!read.has(name)) drop(`${label}.${name}`);
  }
}
