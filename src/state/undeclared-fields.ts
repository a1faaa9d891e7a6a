/**
 * The stored fields of records that the running code does not declare. Like any other removed field,
 * they are left out of exports, and survive an import, so that a rollback finds them.
 */
import type { Shape } from "../definition/kinds.ts";
import type { Value } from "../model/value.ts";
import { asCell, asDict, presentIn, type StateNode } from "./crdt/dict-node.ts";
import { initialFields, plainOfCell, recordOf } from "./crdt/plain-node.ts";
import type { AnyKind } from "./any-kind.ts";
import { stateShape } from "./drafts/state-shape.ts";
import type { Entity } from "./entity.ts";
import { innerOf } from "./schemas.ts";
import type { Fields } from "./whole-state.ts";

/** Whether any record of an entity holds a field that `shape` does not declare. */
export function hasUndeclaredInRecords({ contents }: Entity, shape: Shape): boolean {
  const has = (kind: AnyKind, node: StateNode | undefined): boolean => {
    if (kind.kind === "record") return undeclaredIn(kind, node).length > 0;
    return holdsRecords(kind) && presentIn(node).some(([, child]) => has(innerOf(kind), child));
  };
  return stateShape(shape).fields.some(({ kind, path }) => has(kind, contents.get(path[0]!)));
}

/** Adds to each record in `fields` the undeclared fields of the entity's record that it replaces. */
export function withUndeclared(fields: Fields, { contents }: Entity, shape: Shape): Fields {
  const all = { ...fields };
  for (const { kind, path } of stateShape(shape).fields) {
    const field = path[0]!;
    if (holdsRecords(kind) && field in fields)
      all[field] = completed(fields[field] as Fields, kind, contents.get(field));
  }
  return all;
}

function completed(given: Fields, kind: AnyKind, node: StateNode | undefined): Value {
  const entries = Object.entries(given);
  if (kind.kind === "record") {
    const kept = undeclaredIn(kind, node).map(
      ([name, cell]) => [name, plainOfCell({ kind: "register" }, asCell(cell))] as const,
    );
    return recordOf([...kept, ...entries]);
  }
  const children = asDict(node)?.children;
  return recordOf(
    entries.map(([key, item]) => [
      key,
      completed(item as Fields, innerOf(kind), children?.get(key)),
    ]),
  );
}

function undeclaredIn(record: AnyKind, node: StateNode | undefined) {
  return presentIn(node).filter(([name]) => !Object.hasOwn(initialFields(record), name));
}

function holdsRecords(kind: AnyKind): boolean {
  return kind.kind === "map" ? holdsRecords(innerOf(kind)) : kind.kind === "record";
}
