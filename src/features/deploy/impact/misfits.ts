/** Looks for the stored values that the schemas of other code reject or replace, and the columns that they hide. */
import { sameValue } from "../../../codec/same-value.ts";
import type { Shape } from "../../../definition/kinds.ts";
import { DataError } from "../../../model/data-error.ts";
import type { Value } from "../../../model/value.ts";
import { winner } from "../../../state/crdt/cell-entry.ts";
import { asCell, asTable, presentIn, type StateNode } from "../../../state/crdt/dict-node.ts";
import { plainOfNode } from "../../../state/crdt/plain-node.ts";
import { stateShape } from "../../../state/drafts/state-shape.ts";
import type { Entity } from "../../../state/entity.ts";
import { columnOf, lossesOf, type Loss } from "../../../state/schema-losses.ts";
import { hasSchema, innerOf, readWithSchema, type Site } from "../../../state/schemas.ts";
import { rowsOf } from "../../../state/whole-tables.ts";
import type { Subject } from "./findings.ts";

/** A search can be paused after this many rows. */
const stepRowCount = 64;

/** Where a search goes on: a table's name, and the encoded key of the next row. */
export type RowCursor = readonly [field: string, row: string];

/** A key's state as some code sees it, after that code's `migrate`. */
export interface Seen {
  readonly entity: Entity;
  readonly shape: Shape;
}

export interface Search {
  /** The key as the running code sees it. It is "failed" if its `migrate` fails, and `undefined` if there is no such code. */
  readonly running: () => Seen | "failed" | undefined;
  readonly report: (subject: Subject, message?: string) => void;
}

/** A value that has a schema: that of a register or a record, or of an entry or a row. */
interface Stored {
  readonly site: Site;
  readonly key: string | undefined;
  readonly value: Value;
}

/**
 * Reads all values of an entity that have a schema. It yields between steps, because a table may have
 * millions of rows.
 */
export function* findMisfits(
  { entity, shape }: Seen,
  search: Search,
  [firstField, firstRow]: RowCursor = ["", ""],
): Generator<RowCursor, void> {
  const skipped = Math.max(0, Object.keys(shape).indexOf(firstField));
  const fields = stateShape(shape).fields.slice(skipped);
  for (const { name, kind, path } of fields.filter((field) => hasSchema(field.kind))) {
    const site = { entityName: entity.name, kind, path };
    let count = 0;
    const from = name === firstField ? firstRow : "";
    for (const stored of valuesIn(site, entity.contents.get(path[0]!), from)) {
      if (kind.kind === "table" && ++count % stepRowCount === 0) yield [name, stored.key!];
      if (bringsMisfit(name, stored, search)) break;
    }
  }
}

/** Reports the faults of one value, and returns whether it is rejected only by the new code. */
function bringsMisfit(field: string, stored: Stored, { running, report }: Search): boolean {
  const faults = faultsOf(stored);
  if (Array.isArray(faults) && faults.length === 0) return false;
  const known = faultsUnder(running(), field, stored);
  if (!Array.isArray(faults)) {
    const isKnown = !Array.isArray(known);
    // The message begins with the key's name, which an example has anyway.
    const message = faults.message.slice(stored.site.entityName.length + 1);
    report({ type: "misfit", detail: field, isKnown }, message);
    return !isKnown;
  }
  const isKnown = amongLosses(Array.isArray(known) ? known : []);
  for (const loss of faults) {
    const type = loss.type === "hidden" ? "dropped" : "replaced";
    const detail = field + columnOf(stored.site, stored.key, loss);
    report({ type, detail, isKnown: isKnown(loss) }, changeOf(loss));
  }
  return false;
}

function* valuesIn(site: Site, node: StateNode | undefined, from = ""): Generator<Stored> {
  const { kind, path } = site;
  if (node === undefined) return;
  if (kind.kind === "table") {
    for (const [key, value] of rowsOf(asTable(node)!, from)) yield { site, key, value };
  } else if (kind.kind === "map") {
    for (const [key, child] of presentIn(node))
      yield* valuesIn({ ...site, kind: innerOf(kind), path: [...path, key] }, child);
  } else if (kind.kind === "value-map") {
    for (const [key, cell] of presentIn(node))
      yield { site, key, value: winner(asCell(cell)!).value };
  } else yield { site, key: undefined, value: plainOfNode(kind, node)! };
}

/** The error with which a schema rejects a value, or else what its output loses. */
function faultsOf({ site, key, value }: Stored): DataError | Loss[] {
  try {
    return [...lossesOf(value, readWithSchema(site, value, key, false))];
  } catch (error) {
    if (!DataError.is(error)) throw error;
    return error;
  }
}

/** The faults of the value that the running code finds in the same place. */
function faultsUnder(
  running: ReturnType<Search["running"]>,
  field: string,
  { site, key }: Stored,
): ReturnType<typeof faultsOf> | "failed" {
  if (typeof running !== "object") return running ?? [];
  const { entity, shape } = running;
  if (!Object.hasOwn(shape, field)) return [];
  const kind = site.path.slice(1).reduce(innerOf, shape[field]!);
  const node = entity.contents.at(key === undefined ? site.path : [...site.path, key]);
  if (kind.kind !== site.kind.kind || kind["~schema"] === undefined || node === undefined)
    return [];
  const value = key === undefined ? plainOfNode(kind, node)! : winner(asCell(node)!).value;
  return faultsOf({ site: { ...site, kind }, key, value });
}

/** Returns a test of whether a loss is one of these, or lies within a column that they hide. */
function amongLosses(losses: readonly Loss[]): (loss: Loss) => boolean {
  const byPath = new Map(losses.map((loss) => [JSON.stringify(loss.path), loss]));
  return ({ type, path, output = null }) => {
    const same = byPath.get(JSON.stringify(path));
    if (type === "replaced") return same?.type === type && sameValue(output, same.output);
    return path.some((_, at) => byPath.get(JSON.stringify(path.slice(0, at + 1)))?.type === type);
  };
}

function changeOf({ stored, output }: Loss): string | undefined {
  const isShort = (value: Value): boolean => typeof value !== "object" || value === null;
  if (output === undefined || !isShort(stored) || !isShort(output)) return undefined;
  return `${JSON.stringify(stored)} is read as ${JSON.stringify(output)}`;
}
