/**
 * The draft of an entity's Yjs document: a working document that receives one turn's edits. Each
 * edit produces an update, and these are merged into one for the turn. (Diffing by state vector
 * would include every deletion in the document's history, not just the turn's.)
 */
import type { Doc } from "yjs";
import { utf8Length } from "../../codec/utf8.ts";
import { restoringIdsEnd } from "../../model/documents.ts";
import { LatticeError } from "../../model/error.ts";
import type { WriterId } from "../../model/ids.ts";
import { isTermWriter } from "../../model/writer.ts";
import {
  documentBytesMax,
  type DocumentSection,
  type WorkingDocument,
} from "./document-section.ts";
import { applyChecked, checkUpdate, newItemsOf, type Author } from "./editor-update.ts";
import { patchesOf, type Patches } from "./patch.ts";
import { deleteRestored } from "./restored-keys.ts";
import { Step } from "./step.ts";
import { editsOf, type Edits } from "../encoding/edits-bytes.ts";
import { contentBytesOf, freshDocument, outweighs, type HistoryRule } from "./fresh-document.ts";
import { requireYjs } from "../yjs.ts";

/** The size limit of a document including its edit history. */
export const historyBytesMax = 3 * documentBytesMax;
/**
 * The size limit of one turn's document change during a network partition. The change must fit in
 * one message, and the limit is enough to rewrite a whole text.
 */
const changeBytesMax = 13 * 1024 * 1024;

/** What a turn did to the document. */
export interface DocumentChange {
  readonly update: Uint8Array;
  /**
   * Whether the update holds a complete new document, which replaces the old one and discards its
   * edit history.
   */
  readonly isFresh: boolean;
  /**
   * The change described by content rather than by Yjs ids, so that it still applies if the
   * receiver has replaced the document. Set only for changes made without a majority.
   */
  readonly edits?: Edits;
}

type EditedSection = Pick<DocumentSection, "take" | "bytes" | "read">;

export class DocumentDraft {
  /** Whether this turn discards the document's edit history, even if editors have it open. */
  compacts: "never" | "if it pays" | "always" = "never";
  readonly #name: string;
  readonly #section: EditedSection;
  readonly #writer: WriterId;
  readonly #updates: Uint8Array[] = [];
  readonly #patches: Patches[] = [];
  readonly #collect = (update: Uint8Array): void => void this.#updates.push(update);
  /** The document that this turn edits. */
  readonly working: WorkingDocument;
  /**
   * Tracks the edits in progress, so that they can be undone. When writing without a majority, it
   * is also used to turn them into a patch for the later merge.
   */
  #step: Step | undefined;
  /**
   * Whether the borrowed Yjs document must not be returned for reuse, either because it has already
   * been returned or because an update was only partly applied to it.
   */
  #isSpent = false;

  /**
   * Starts a turn's edits of an entity's document.
   * @param section the stored document, whose parsed form this turn borrows
   * @param writer becomes the Yjs client id. Yjs generates 32-bit ids, but all its 13.6 releases
   *   accept 53-bit ones
   */
  constructor(name: string, section: EditedSection, writer: WriterId) {
    this.#name = name;
    this.#section = section;
    this.#writer = writer;
    this.working = section.take();
    this.working.document.clientID = writer;
    this.working.document.on("update", this.#collect);
  }

  /** Returns the Yjs document for editing. */
  edit(): Doc {
    const { document } = this.working;
    if (!isTermWriter(this.#writer)) this.#step ??= new Step(document);
    return document;
  }

  /**
   * Applies an editor's update. A refused update is undone rather than dropped, because the
   * editor's next updates build on it.
   * @param judge returns the reason to refuse the update, if there is one
   * @returns the reason if the update was refused
   * @throws LatticeError as `checkUpdate` and `applyChecked` do
   */
  receive(
    update: Uint8Array,
    author: Author,
    judge: (step: Step) => string | undefined,
  ): string | undefined {
    const { document } = this.working;
    checkUpdate(document, update, author);
    this.#endStep();
    const step = (this.#step = new Step(document));
    const earlierCount = this.#updates.length;
    this.#isSpent = true;
    applyChecked(step, update, author.documentId);
    deleteRestored(document, update, (client) => author.nodes.owns(client));
    this.#isSpent = false;
    const refusal =
      step.roots.size === 0 ? undefined : (this.#excess(step)?.message ?? judge(step));
    if (refusal === undefined || isTidying(step)) {
      this.#endStep();
      return undefined;
    }
    step.undo(this.#writer, () => this.#restoringId(author));
    step.end();
    this.#step = undefined;
    // Encode the update again, so that the refused content is never sent on.
    const yjs = requireYjs();
    const undone = yjs.encodeStateAsUpdate(document, yjs.encodeStateVector(new Map(step.past)));
    this.#updates.splice(earlierCount, Infinity, undone);
    return refusal;
  }

  /**
   * Ends editing and returns the turn's edits as one Yjs update, without checking its size. Returns
   * `undefined` if there were no edits.
   */
  end(): Uint8Array | undefined {
    this.#endStep();
    this.working.document.off("update", this.#collect);
    const updates = this.#updates;
    return updates.length < 2 ? updates[0] : requireYjs().mergeUpdates(updates);
  }

  /**
   * Ends editing and returns the document change to commit, or `undefined` if there is none.
   * @throws LatticeError `too_large`
   */
  finish(rule: HistoryRule): DocumentChange | undefined {
    const update = this.end();
    const excess = update && this.#excess();
    if (excess !== undefined) throw excess;
    const bytes = this.#section.bytes + (update?.length ?? 0);
    // Only commits in the stream have a position at which all owners can switch to a fresh
    // document.
    if (!isTermWriter(this.#writer)) return update && this.#changeOfFork(update, bytes);
    if (update === undefined && this.compacts === "never") return undefined;
    const fresh = this.#fresh(bytes, rule);
    if (fresh !== undefined) return { update: fresh, isFresh: true };
    return update && { update, isFresh: false };
  }

  /**
   * Gives an unchanged document back at the end of the turn, so that it need not be parsed again.
   */
  release(): void {
    if (this.#isSpent || this.#updates.length > 0) return;
    this.#isSpent = true;
    this.end();
    this.working.section.takeBack(this.working);
  }

  /**
   * Returns the Yjs client id under which a map key's old value is restored after an editor's write
   * is refused. The id is low, because Yjs lets the higher id win and the editor's later writes
   * must prevail. Successive primaries can share these ids, but each starts at a different one, in
   * case editors have seen a commit that was lost in the failover. A node without a majority cannot
   * know which ids the other side of the network partition uses, so it uses its own writer id.
   */
  #restoringId({ nodes }: Author): number {
    if (!isTermWriter(this.#writer)) return this.#writer;
    const { clients } = this.working.document.store;
    let id = 1 + ((this.#writer / 2) % (restoringIdsEnd - 1));
    while (clients.has(id) && !nodes.owns(id)) id += 1;
    if (!nodes.owns(id)) nodes.claim(id);
    return id;
  }

  #endStep(): void {
    if (this.#step === undefined) return;
    if (!isTermWriter(this.#writer)) this.#patches.push(patchesOf(this.#step));
    this.#step.end();
    this.#step = undefined;
  }

  #fresh(bytes: number, rule: HistoryRule): Uint8Array | undefined {
    const { historyBytes, hasEditors = false, postpone } = rule;
    const { document } = this.working;
    const isDue = hasEditors
      ? bytes > historyBytesMax || this.compacts === "always"
      : outweighs(bytes, document, historyBytes);
    if (!isDue && this.compacts === "never") return undefined;
    if (postpone !== undefined) {
      postpone();
      return undefined;
    }
    const fresh = freshDocument(document, this.#writer, hasEditors);
    return isDue || bytes > 1.5 * fresh.length + historyBytes ? fresh : undefined;
  }

  /**
   * Returns a `too_large` error if edits have grown the document's content past its size limit.
   * Checks the edits in `step` if given, and otherwise all edits of the turn.
   */
  #excess(step?: Step): LatticeError | undefined {
    const atMost = this.#updates.reduce((sum, { length }) => sum + length, this.#section.bytes);
    if (atMost <= documentBytesMax) return undefined;
    const bytes = contentBytesOf(this.working.document);
    if (bytes <= documentBytesMax) return undefined;
    const before = contentBytesOf(step?.document ?? this.#section.read(), step?.past);
    return bytes > before ? this.#tooLarge("its texts", bytes, documentBytesMax) : undefined;
  }

  #changeOfFork(update: Uint8Array, withHistory: number): DocumentChange {
    if (withHistory > historyBytesMax) {
      throw this.#tooLarge(
        "its texts, with what was deleted in a split,",
        withHistory,
        historyBytesMax,
      );
    }
    const edits = editsOf(this.#patches.flat());
    const bytes = edits.texts.reduce(
      (sum, { removed, inserted, before, after }) =>
        sum + utf8Length(removed + inserted + before + after),
      update.length + edits.patches.length,
    );
    if (bytes <= changeBytesMax) return { update, isFresh: false, edits };
    throw this.#tooLarge("what one call changes in its texts in a split", bytes, changeBytesMax);
  }

  #tooLarge(what: string, bytes: number, most: number): LatticeError {
    const [size, limit] = [bytes, most].map((count) => count.toLocaleString("en-US"));
    const problem = `${what} would take ${size!} of ${limit!} bytes`;
    return new LatticeError(
      "too_large",
      `${this.#name}: ${problem}; spread the text over more keys, or keep the items of a long list in a crdt.table()`,
    );
  }
}

/**
 * Whether the changes in `step` only delete redundant formatting. An editor's Yjs makes such
 * changes automatically, so refusing them would only make it send them again.
 */
function isTidying(step: Step): boolean {
  const [inserted] = newItemsOf(step);
  return inserted === undefined && patchesOf(step).length === 0;
}
