/**
 * Finds the places where merging a fork lets one write override another that it had not seen.
 * Counters, extremes, texts and lists combine concurrent changes, and so conflict only with a deletion.
 */
import type { CommitLike } from "../commit-like.ts";
import { StateCommit } from "../commit.ts";
import { entriesOf, type CellEntry } from "../crdt/cell-entry.ts";
import { kindOf } from "../crdt/field-tag.ts";
import { isSeen } from "../crdt/seen.ts";
import type { Entity } from "../entity.ts";
import { migrated, migrationIn } from "../migrations.ts";
import type { Operation, Path, RemoveOperation, WriteOperation } from "../operation.ts";
import { documentConflicts } from "./document-conflicts.ts";

/** Stands for all fields in a conflict with the deletion of the key. */
const wholeKey = "*";

/** The name of the field of each conflict that merging `commit` into `entity` would cause. */
export function conflictsOf(entity: Entity, commit: CommitLike): readonly string[] {
  const decoded = StateCommit.decode(commit);
  const { incarnation, hybridTime, operations } = decoded;
  if (incarnation < entity.incarnation) return operations.some(addsState) ? [wholeKey] : [];
  // The commit deletes the key, and does not record which writes it had seen. So a conflict is
  // reported only if the entity changed after the deletion, which then cannot have seen that change.
  if (incarnation > entity.incarnation)
    return !entity.isBlank && entity.hybridTime > hybridTime ? [wholeKey] : [];
  const base = migrated(entity, migrationIn(operations));
  return operations
    .filter((operation) => operation.type === "write" || operation.type === "remove")
    .filter((operation) => nameOf(operation.path) !== "" && collides(base, decoded, operation))
    .map(({ path }) => nameOf(path))
    .concat(
      operations.flatMap((each) =>
        each.type === "text" ? documentConflicts(base, each.update) : [],
      ),
    );
}

function addsState(operation: Operation): boolean {
  if (operation.type === "write" || operation.type === "add") return nameOf(operation.path) !== "";
  return operation.type === "text";
}

function collides(
  entity: Entity,
  { writer, sequence }: StateCommit,
  operation: WriteOperation | RemoveOperation,
): boolean {
  const { path, seen } = operation;
  const node = entity.contents.at(path);
  // The other side has removed the value that this write replaces.
  if (node === undefined) return operation.type === "write" && seen.length > 0;
  if (node.type !== "cell") return false;
  const removal = { writer, sequence, seen, floors: undefined };
  // The operation replaces an entry that is still there. If the cell has rival entries too, that
  // conflict came from an earlier commit, and is not counted again.
  if (entriesOf(node).some((entry) => isSeen(removal, entry.writer, entry.sequence))) return false;
  return operation.type === "remove" ? seen.length > 0 : competes(path, node, operation);
}

/**
 * Whether only one of two concurrent writes can take effect. Equal values of a register count too:
 * both sides may have handed out the same next number.
 */
function competes(
  [field = ""]: Path,
  cell: CellEntry,
  { value }: Pick<CellEntry, "value">,
): boolean {
  const { kind } = kindOf(field.charAt(field.indexOf("/") - 1));
  if (kind === "flag") return cell.value !== value;
  return kind === "register" || kind === "value-map" || kind === "table";
}

/** The name that the user gave the field of a path; "" for a hidden field. */
function nameOf([field = ""]: Path): string {
  return field.slice(field.indexOf("/") + 1);
}
