/**
 * The part of a rebase that concerns the entity's document. A Yjs update is carried over as it is
 * unless it refers to dropped items. From then on, the edits are redone by content.
 */
import type { WriterId } from "../../model/ids.ts";
import type { StateCommit } from "../commit.ts";
import { documentField } from "../crdt/field-tag.ts";
import { applyPatches, createContainers } from "../documents/apply-patch.ts";
import { patchesOf } from "../documents/patch.ts";
import { documentOf, updateOf } from "../documents/refit.ts";
import { Step } from "../documents/step.ts";
import { editsOf, patchesIn, type Edits } from "../encoding/edits-bytes.ts";
import { Entity } from "../entity.ts";
import type { Operation } from "../operation.ts";
import { requireYjs } from "../yjs.ts";

export class TextRebase {
  readonly #original: Entity;
  readonly #rebased: Entity;
  /** The Yjs client id of redone edits. */
  readonly #writer: WriterId;
  /**
   * Whether any edit has been redone by content. That gives its Yjs items new ids, so all later
   * updates, which may refer to the old ids, must be redone too.
   */
  #hasRedone = false;

  constructor(original: Entity, rebased: Entity, writer: WriterId) {
    this.#original = original;
    this.#rebased = rebased;
    this.#writer = writer;
  }

  /**
   * The document operations of a rewritten commit. Neither entity has applied the commit yet.
   * @param incarnation the incarnation of the rewritten commit
   */
  operationsOf(commit: StateCommit, incarnation: number): readonly Operation[] {
    const text = commit.operations.find((operation) => operation.type === "text");
    if (text === undefined) return [];
    const edits =
      commit.operations.find((operation) => operation.type === "edits") ??
      this.#editsOf(text.update, commit.incarnation);
    // A new generation starts with an empty document.
    const target =
      incarnation === this.#rebased.incarnation ? this.#rebased : Entity.create(commit.entity);
    this.#hasRedone ||= commit.incarnation !== incarnation || !fits(text.update, target);
    const update = this.#hasRedone
      ? updateOf(target, this.#writer, (document) => {
          const patches = patchesIn(edits);
          createContainers(document, patches);
          applyPatches(document, patches);
        })
      : text.update;
    if (update === undefined) return [];
    const document = documentOf(target.contents.get(documentField));
    return [
      { type: "text", update },
      { ...edits, type: "edits", document },
    ];
  }

  /** Describes a primary's update by content, as a fork would have done. */
  #editsOf(update: Uint8Array, incarnation: number): Edits {
    const yjs = requireYjs();
    const entity = incarnation === this.#original.incarnation ? this.#original : undefined;
    // The entity applies the same update next, which changes nothing more in its document.
    const step = new Step(entity?.documents.read() ?? new yjs.Doc());
    yjs.applyUpdate(step.document, update);
    const edits = editsOf(patchesOf(step));
    step.end();
    return edits;
  }
}

/**
 * Whether the entity's document has every item that an update refers to. The check applies the update
 * to the parsed document, so if it fits, the entity must apply that update next.
 */
function fits(update: Uint8Array, entity: Entity): boolean {
  const yjs = requireYjs();
  const document = entity.documents.read() ?? new yjs.Doc();
  yjs.applyUpdate(document, update);
  if (document.store.pendingStructs === null && document.store.pendingDs === null) return true;
  // Taking the parsed document discards it, with the part of the update that did fit.
  entity.documents.take();
  return false;
}
