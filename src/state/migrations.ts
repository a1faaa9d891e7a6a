/**
 * A run of `migrate` as a commit of its own, which travels inside the commit of its turn. Its writer
 * id is a hash of the state that it read. So the two sides of a split that migrate the same state
 * make the same commit, which a merge applies once (`README.md`, "Migrations").
 */
import { hash53 } from "../codec/hash53.ts";
import type { WriterId } from "../model/ids.ts";
import { StateCommit } from "./commit.ts";
import { documentField, isHiddenField } from "./crdt/field-tag.ts";
import { canonicalFields } from "./encoding/entity-image.ts";
import type { EntityParts } from "./entity-parts.ts";
import { versionOf } from "./envelope/code-version.ts";
import type { MigrationOperation, Operation } from "./operation.ts";
import { loadedYjs } from "./yjs.ts";

/** What this file needs of an `Entity`, which imports it. */
export interface Migratable<E> extends Readonly<EntityParts> {
  clone(): E;
  apply(commit: StateCommit): boolean;
}

/** The last 16 bits of a migration's writer id are all set. So it is odd, like that of a fork. */
const markRange = 2 ** 16;
/** The timestamp of all migrations. It is so early that they override no concurrent write. */
const hybridTime = 1;

export function isMigrationWriter(writer: WriterId): boolean {
  return writer % markRange === markRange - 1;
}

/** The writer id of the migration of this state to `version`. */
export function migrationWriter(entity: EntityParts, version: number): WriterId {
  const fields = entity.contents
    .entries(true)
    .filter(([field]) => !isHiddenField(field) || field === documentField);
  const document = loadedYjs() && entity.documentsIfAny?.contentHash();
  const hash = hash53(`${version} ${hash53(canonicalFields(fields))} ${document ?? 0}`);
  return hash - (hash % markRange) + (markRange - 1);
}

export function migrationCountOf({ context: { pairs } }: EntityParts): number {
  let count = 0;
  for (let at = 0; at < pairs.length; at += 2)
    if (isMigrationWriter(pairs[at]!)) count += pairs[at + 1]!;
  return count;
}

/** Whether the entity has been migrated since `migration` read it, so that this must not count too. */
export function isSuperseded(entity: EntityParts, migration: MigrationOperation): boolean {
  const { earlierCount, version } = migration;
  return migrationCountOf(entity) > earlierCount || versionOf(entity) >= version;
}

export function migrationIn(operations: readonly Operation[]): MigrationOperation | undefined {
  return operations[0]?.type === "migration" ? operations[0] : undefined;
}

export function holds({ context }: EntityParts, { writer, sequence }: MigrationOperation): boolean {
  return context.covers(writer, sequence);
}

/** A migration as a commit in the current generation of `entity`. */
export function commitOf(
  { writer, sequence, operations }: MigrationOperation,
  { name, incarnation }: Pick<EntityParts, "name" | "incarnation">,
): StateCommit {
  const body = { incarnation, hybridTime, operations, begins: true };
  return new StateCommit({ entity: name, writer, sequence }, body);
}

/** The entity after a migration. The result shares parts with `entity`: apply nothing to it. */
export function migrated<E extends Migratable<E>>(
  entity: E,
  migration: MigrationOperation | undefined,
): E {
  if (migration === undefined || holds(entity, migration)) return entity;
  const copy = entity.clone();
  copy.apply(commitOf(migration, entity));
  // A clone would have to parse an unchanged document again.
  if (!migration.operations.some(({ type }) => type === "text"))
    (copy as EntityParts).documentsIfAny = entity.documentsIfAny;
  return copy;
}

/** The version of an entity after a migration, which raises it only if it read this very state. */
export function versionWith(entity: EntityParts, migration: MigrationOperation): number {
  const { version, writer } = migration;
  const isOfThisState =
    !isSuperseded(entity, migration) && migrationWriter(entity, version) === writer;
  return isOfThisState ? version : versionOf(entity);
}
