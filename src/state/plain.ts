/** Converts an entity's whole state to the plain values that watchers receive. */
import type { MapKind, Plain, Shape } from "../definition/kinds.ts";
import { isSharedKind, sharedTypes } from "../model/documents.ts";
import type { Value } from "../model/value.ts";
import { isPresent } from "./crdt/dict-node.ts";
import { isEmpty, plainOfRoot } from "./documents/values.ts";
import type { Entity } from "./entity.ts";
import { kindOf, sharedFieldKey } from "./crdt/field-tag.ts";
import { plainOfNode, recordOf } from "./crdt/plain-node.ts";
import type { AnyKind } from "./drafts/draft-node.ts";
import { stateShape, type FieldShape } from "./drafts/state-shape.ts";

/**
 * An entity's state as a new plain object. Fields that track a maximum or minimum are omitted until
 * they have a value. The frozen values of registers, sets and value maps are shared between
 * results.
 */
export function plainOf<S extends Shape>(entity: Entity, shape: S): Plain<S> {
  const { fields } = stateShape(shape);
  return recordOf(
    fields.map((field) => [field.name, plainOfField(entity, field)]),
  ) as unknown as Plain<S>;
}

/**
 * An entity's state as plain values, without the fields that are unwritten or empty.
 * @param shape the state definition; if `undefined`, the fields are inferred from what is stored
 */
export function writtenOf(
  entity: Entity,
  shape: Shape | undefined,
): Readonly<Record<string, Value>> {
  const fields = shape === undefined ? storedFields(entity) : stateShape(shape).fields;
  const written: [string, Value | undefined][] = [];
  for (const field of fields) {
    const isShared = isSharedKind(field.kind.kind);
    if (!isShared && !isPresent(entity.contents.get(field.path[0]!))) continue;
    const value = plainOfField(entity, { ...field, kind: asStored(field.kind) });
    if (!isShared || !isEmpty(value!)) written.push([field.name, value]);
  }
  return recordOf(written) as Readonly<Record<string, Value>>;
}

/** Reads records as the maps that store them, so that unwritten fields keep following their initial values. */
function asStored(kind: AnyKind): AnyKind {
  if (kind.kind === "record") return { kind: "value-map" };
  if (kind.kind !== "map") return kind;
  return { ...kind, of: asStored((kind as MapKind<unknown, unknown>).of) } as AnyKind;
}

function storedFields({ contents, documents }: Entity): readonly FieldShape[] {
  const keys = contents.entries(false).map(([field]) => field);
  const shared = documents.fields().map(([name, plain]) => sharedFieldKey(name, plain));
  return [...keys, ...shared].flatMap((field) => {
    const slash = field.indexOf("/");
    const name = field.slice(slash + 1);
    return name === "" ? [] : [{ name, kind: kindOf(field.slice(0, slash)), path: [field] }];
  });
}

function plainOfField(entity: Entity, field: FieldShape): Value | undefined {
  const { kind } = field.kind;
  if (isSharedKind(kind))
    return plainOfRoot(entity.documents.read()?.share.get(field.name), sharedTypes[kind]);
  return plainOfNode(field.kind, entity.contents.get(field.path[0]!));
}
