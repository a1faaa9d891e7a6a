/**
 * Finds fields that are stored as another kind than the code declares. A field is stored under its kind
 * and its name, so such a field would look empty. A deploy refuses that code, but a restart cannot know of it.
 */
import type { Doc } from "yjs";
import { DataError } from "../model/data-error.ts";
import { isSharedKind } from "../model/documents.ts";
import type { AnyKind } from "./any-kind.ts";
import { isPresent } from "./crdt/dict-node.ts";
import { describedKind, describedTag, fieldKey, hasName, kindOf, tagOf } from "./crdt/field-tag.ts";
import { kindOfRoot } from "./documents/tree.ts";
import type { Entity } from "./entity.ts";
import type { Path } from "./operation.ts";

export interface FieldShape {
  readonly name: string;
  readonly kind: AnyKind;
  /** The field's path in the entity, which consists of just its key. */
  readonly path: Path;
}

/**
 * Returns a field as it is stored, if the entity holds it only as another kind.
 * @param lent the entity's document, if a turn has borrowed it
 */
export function storedOtherwise(
  { contents, documentsIfAny }: Entity,
  { name, kind, path }: FieldShape,
  lent?: Doc,
): FieldShape | undefined {
  if (contents.get(path[0]!) !== undefined) return undefined;
  const likely = isSharedKind(kind.kind) ? kind.kind : undefined;
  const shared = lent
    ? kindOfRoot(lent.share.get(name), likely)
    : documentsIfAny?.kindOf(name, likely);
  if (shared === kind.kind) return undefined;
  const key =
    shared === undefined ? contents.keyNamed(name) : fieldKey(tagOf({ kind: shared }, name), name);
  if (key === undefined || (shared === undefined && !isPresent(contents.get(key))))
    return undefined;
  return { name, kind: kindOf(tagIn(key)), path: [key] };
}

/** @throws DataError `handler_error` if an entity holds a field only as another kind */
export function checkKind(entity: Entity, field: FieldShape, lent?: Doc): void {
  const stored = storedOtherwise(entity, field, lent);
  if (stored === undefined) return;
  const advice =
    "restart with the old kind, and let migrate fill a field with a new name; " +
    "or export the key, correct this field, and import it with --replace; or delete it";
  throw new DataError("handler_error", undefined, `${changeOf(field, stored)}: ${advice}`);
}

/**
 * Lists the other kinds under which an entity holds the field with this key. Code before 0.9.0 could
 * write a field beside those.
 */
export function otherKeysOf({ contents }: Entity, key: string): string[] {
  const name = key.slice(key.indexOf("/") + 1);
  const keys = Array.from(contents.entries(false), ([field]) => field);
  return keys.filter((field) => field !== key && hasName(field, name));
}

export function changeOf({ name, kind }: FieldShape, { path }: FieldShape): string {
  const held = describedTag(tagIn(path[0]!));
  return `state.${name} has become ${describedKind(kind)}, but holds ${held}`;
}

function tagIn(key: string): string {
  return key.slice(0, key.indexOf("/"));
}
