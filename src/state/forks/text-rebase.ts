/**
 * The part of a rebase that concerns the entity's document. A Yjs update is carried over as it is
 * unless it refers to dropped items. From then on, the primary must redo the edits by content.
 */
import type { CommitLike } from "../commit-like.ts";
import type { StateCommit } from "../commit.ts";
import { documentField } from "../crdt/field-tag.ts";
import { patchesOf } from "../documents/patch.ts";
import { documentOf } from "../documents/refit.ts";
import { Step } from "../documents/step.ts";
import { editsOf } from "../encoding/edits-bytes.ts";
import type { Entity } from "../entity.ts";
import type { EditsOperation, Operation } from "../operation.ts";
import { requireYjs } from "../yjs.ts";

export class TextRebase {
  readonly #original: Entity;
  readonly #rebased: Entity;
  /** Whether an update has referred to dropped items. All later ones may build on that update. */
  #isBroken = false;

  constructor(original: Entity, rebased: Entity) {
    this.#original = original;
    this.#rebased = rebased;
  }

  /** The document operations of a rewritten commit. Neither entity has applied the commit yet. */
  operationsOf(
    commit: StateCommit,
    { writer, sequence }: Pick<CommitLike, "writer" | "sequence">,
    incarnation: number,
  ): readonly Operation[] {
    const text = commit.operations.find((operation) => operation.type === "text");
    if (text === undefined) return [];
    const edits =
      commit.operations.find((operation) => operation.type === "edits") ??
      this.#editsOf(text.update, commit.incarnation);
    if (incarnation > this.#rebased.incarnation) {
      // A new generation has an empty document, which an update fits if it was made on one.
      this.#isBroken = commit.incarnation === this.#original.incarnation;
    } else {
      this.#isBroken ||= commit.incarnation !== incarnation || !fits(text.update, this.#rebased);
    }
    // A fork starts no document, so its commit's id differs from that of the primary's document.
    return [text, this.#isBroken ? { ...edits, document: [writer, sequence] } : edits];
  }

  /** Describes a primary's update by content, as a fork would have done. */
  #editsOf(update: Uint8Array, incarnation: number): EditsOperation {
    const yjs = requireYjs();
    const entity = incarnation === this.#original.incarnation ? this.#original : undefined;
    // The entity applies the same update next, which changes nothing more in its document.
    const step = new Step(entity?.documents.read() ?? new yjs.Doc());
    yjs.applyUpdate(step.document, update);
    const edits = editsOf(patchesOf(step));
    step.end();
    return { type: "edits", document: documentOf(entity?.contents.get(documentField)), ...edits };
  }
}

/** Applies an update to the entity's parsed document, and returns whether nothing was missing. */
function fits(update: Uint8Array, entity: Entity): boolean {
  const yjs = requireYjs();
  const document = entity.documents.read() ?? new yjs.Doc();
  yjs.applyUpdate(document, update);
  return document.store.pendingStructs === null && document.store.pendingDs === null;
}
