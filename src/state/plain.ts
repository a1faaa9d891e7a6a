/** Converts an entity's whole state to the plain values that watchers receive. */
import type { MapKind, Plain, Shape } from "../definition/kinds.ts";
import { isSharedKind, sharedTypes } from "../model/documents.ts";
import type { Value } from "../model/value.ts";
import { isPresent, presentIn, type StateNode } from "./crdt/dict-node.ts";
import { isEmpty, plainOfRoot } from "./documents/values.ts";
import type { Entity } from "./entity.ts";
import { kindOf, sharedFieldKey } from "./crdt/field-tag.ts";
import { plainOfNode, recordOf, type RecordFields } from "./crdt/plain-node.ts";
import { withSchemas } from "./schemas.ts";
import type { AnyKind } from "./any-kind.ts";
import { stateShape } from "./drafts/state-shape.ts";
import { checkKind, storedOtherwise, type FieldShape } from "./other-kinds.ts";

/**
 * An entity's state as a new plain object. Fields that track a maximum or minimum are omitted until
 * they have a value. The frozen values of registers, sets and value maps are shared between
 * results. A field that is stored as another kind is shown as that.
 */
export function plainOf<S extends Shape>(entity: Entity, shape: S): Plain<S> {
  const { fields } = stateShape(shape);
  return recordOf(
    fields.map((field) => [
      field.name,
      plainOfField(entity, storedOtherwise(entity, field) ?? field),
    ]),
  ) as unknown as Plain<S>;
}

/**
 * Like `plainOf`, with the defaults of the fields' schemas.
 * @param only the name of the one field to read, if not all are wanted
 * @throws DataError `handler_error` if a schema rejects a stored value, or a field has another kind
 */
export function watchedOf(entity: Entity, shape: Shape, only?: string): RecordFields {
  const fields = stateShape(shape).fields.filter(({ name }) => name === (only ?? name));
  const entries = fields.map((field) => {
    checkKind(entity, field);
    const plain = plainOfField(entity, field);
    const site = { entityName: entity.name, kind: field.kind, path: field.path };
    return [field.name, plain === undefined ? undefined : withSchemas(site, plain)] as const;
  });
  return recordOf(entries) as RecordFields;
}

/**
 * An entity's state as plain values, without the fields that are unwritten, empty or not declared.
 * A field that is stored as another kind is shown as that.
 * @param shape the state definition; if `undefined`, all that is stored is shown
 */
export function writtenOf(
  entity: Entity,
  shape: Shape | undefined,
): Readonly<Record<string, Value>> {
  const fields =
    shape === undefined
      ? storedFields(entity)
      : stateShape(shape).fields.map((field) => storedOtherwise(entity, field) ?? field);
  const written = new Map<string, Value | undefined>();
  for (const field of fields) {
    const { kind, name, path } = field;
    const node = entity.contents.get(path[0]!);
    const isShared = isSharedKind(kind.kind);
    if (!isShared && !isPresent(node)) continue;
    const value = isShared ? plainOfField(entity, field) : writtenOfNode(kind, node);
    // A field whose kind has changed is stored twice, and then its key tells the two apart.
    if (!isShared || !isEmpty(value!)) written.set(written.has(name) ? path[0]! : name, value);
  }
  return recordOf(written) as Readonly<Record<string, Value>>;
}

/** Leaves out the unwritten fields of records, so that they keep following their initial values. */
function writtenOfNode(kind: AnyKind, node: StateNode | undefined): Value | undefined {
  if (kind.kind === "map") {
    const { of } = kind as MapKind<unknown, unknown>;
    return recordOf(presentIn(node).map(([key, child]) => [key, writtenOfNode(of, child)]));
  }
  if (kind.kind !== "record") return plainOfNode(kind, node);
  const all = plainOfNode(kind, node) as RecordFields;
  const written = presentIn(node).filter(([name]) => Object.hasOwn(all, name));
  // An import would drop an empty record, and with it an entry of a map that handlers see.
  return written.length === 0 ? all : recordOf(written.map(([name]) => [name, all[name]]));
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
