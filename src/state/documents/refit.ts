/**
 * Merges document edits that were made without a majority, if the document has since been rebuilt
 * without its history. Their Yjs update refers to items that no longer exist. So the primary redoes
 * the edits on the current document, locating them by content, and replicates the resulting update.
 * Followers apply it like any other. A merge is never refused, so the text may exceed the size
 * limit that applies to calls.
 */
import type { Doc } from "yjs";
import { editorIdsEnd } from "../../model/documents.ts";
import { hashText } from "../../model/hash-text.ts";
import type { WriterId } from "../../model/ids.ts";
import { seenInCell, winner } from "../crdt/cell-entry.ts";
import type { StateCommit } from "../commit.ts";
import { asCell, type StateNode } from "../crdt/dict-node.ts";
import { DocumentDraft } from "./document-draft.ts";
import { DocumentSection } from "./document-section.ts";
import { applyPatches } from "./apply-patch.ts";
import { patchesIn } from "../encoding/edits-bytes.ts";
import type { EntityParts } from "../entity-parts.ts";
import { documentField } from "../crdt/field-tag.ts";
import type { Operation } from "../operation.ts";
import type { Seen } from "../crdt/seen.ts";
import { loadedYjs, requireYjs } from "../yjs.ts";

/**
 * Identifies an entity's document by the (writer, sequence) of the commit that started it. The
 * result is empty for the first document.
 * @param field the node stored in `documentField`
 */
export function documentOf(field: StateNode | undefined): Seen {
  const cell = asCell(field);
  if (cell === undefined) return [];
  const { writer, sequence } = winner(cell);
  return [writer, sequence];
}

/** The id by which editors know an entity's document. It changes on deletion or replacement. */
export function documentIdOf({ name, incarnation, contents }: EntityParts): number {
  const named = [name, Math.ceil(incarnation / 2), ...documentOf(contents.get(documentField))];
  return editorIdsEnd + hashText(named.join(" "));
}

/**
 * The operations of a commit that was made without a majority, rewritten if the entity's Yjs
 * document has since been replaced.
 */
export function refittedEdits(entity: EntityParts, commit: StateCommit): readonly Operation[] {
  const { operations } = commit;
  const edits = operations.find((operation) => operation.type === "edits");
  if (edits === undefined || loadedYjs() === undefined) return operations;
  if (isSame(edits.document, documentOf(entity.contents.get(documentField)))) return operations;
  const update = hasArrived(entity, commit)
    ? undefined
    : updateOf(entity, commit.writer, (document) => applyPatches(document, patchesIn(edits)));
  return operations.flatMap((operation): readonly Operation[] => {
    if (operation.type === "edits") return [];
    if (operation.type !== "text") return [operation];
    return update === undefined ? [] : [{ type: "text", update }];
  });
}

/** The operations that give an entity's document a new identity, and keep its content. */
export function renamingDocument(entity: EntityParts, writer: WriterId): readonly Operation[] {
  const seen = seenInCell(asCell(entity.contents.get(documentField)), writer);
  return [
    { type: "write", path: [documentField], seen, value: true },
    ...(entity.documentsIfAny?.updates ?? []).map((update) => ({ type: "text", update }) as const),
  ];
}

/**
 * Whether the entity already has the document edits of a commit that was made without a majority.
 * This happens if an editor sent them to both sides of a network partition.
 */
function hasArrived({ documentsIfAny }: EntityParts, { operations, writer }: StateCommit): boolean {
  const yjs = requireYjs();
  const ends = operations
    .flatMap((operation) =>
      operation.type === "text" ? [...yjs.parseUpdateMeta(operation.update).to] : [],
    )
    .filter(([client]) => client < editorIdsEnd && client !== writer);
  const document = ends.length > 0 ? documentsIfAny?.read() : undefined;
  return (
    document !== undefined &&
    ends.every(([client, end]) => end <= yjs.getState(document.store, client))
  );
}

/** The update that `change` makes to the entity's document, which itself stays unchanged. */
export function updateOf(
  { name, documentsIfAny }: Pick<EntityParts, "name" | "documentsIfAny">,
  writer: WriterId,
  change: (document: Doc) => void,
): Uint8Array | undefined {
  const draft = new DocumentDraft(name, documentsIfAny ?? new DocumentSection(name), writer);
  change(draft.working.document);
  return draft.end();
}

function isSame(a: Seen, b: Seen): boolean {
  return a[0] === b[0] && a[1] === b[1];
}
