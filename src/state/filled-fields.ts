import type { MapKind, Shape } from "../definition/kinds.ts";
import { asDict, isPresent, type StateNode } from "./crdt/dict-node.ts";
import { fieldKey, pathLengthOf, tagOf } from "./crdt/field-tag.ts";
import { initialFields } from "./crdt/plain-node.ts";
import type { AnyKind } from "./any-kind.ts";
import type { Entity } from "./entity.ts";
import { loadedYjs } from "./yjs.ts";

/** The names of the users' fields in which an entity holds data, whether or not code declares them. */
export function filledFieldsOf({ contents, documents }: Entity): readonly string[] {
  const present = contents.entries(false).filter(([, node]) => isPresent(node));
  // A node that has not loaded Yjs has run no code that shows texts, lists or documents.
  const shared = loadedYjs() === undefined ? [] : documents.fields();
  return [
    ...present.map(([field]) => field.slice(field.indexOf("/") + 1)).filter((name) => name !== ""),
    ...shared.map(([name]) => name),
  ];
}

/** One field of a record, or of all records in a map. */
export interface RecordField {
  /** Its name in messages, such as `profile.bio`. */
  readonly label: string;
  /** The key of the state's field that holds the records. */
  readonly within: string;
  readonly name: string;
}

/** The fields that the records of `before` declare, and the same records of `after` do not. */
export function removedRecordFields(before: Shape, after: Shape): RecordField[] {
  return Object.entries(before).flatMap(([field, kind]) => {
    const kept = namesIn(after[field]);
    const removed = namesIn(kind)?.filter((name) => kept?.includes(name) === false) ?? [];
    const within = fieldKey(tagOf(kind, field), field);
    return removed.map((name) => ({ label: `${field}.${name}`, within, name }));
  });
}

/** Whether an entity has written this field, in any of its records. */
export function isFilled({ contents }: Entity, { within, name }: RecordField): boolean {
  const holds = (node: StateNode | undefined, mapDepth: number): boolean => {
    const children = asDict(node)?.children;
    if (mapDepth === 0) return children?.has(name) === true;
    return [...(children?.values() ?? [])].some((child) => holds(child, mapDepth - 1));
  };
  return holds(contents.get(within), pathLengthOf(within) - 2);
}

function namesIn(kind: AnyKind | undefined): string[] | undefined {
  if (kind?.kind === "map") return namesIn((kind as MapKind<unknown, unknown>).of);
  return kind?.kind === "record" ? Object.keys(initialFields(kind)) : undefined;
}
