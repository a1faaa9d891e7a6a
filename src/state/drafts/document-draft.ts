/**
 * The document of an entity in a turn: a working document that receives the turn's edits. Each edit
 * produces an update, and these are merged into one for the turn. (The difference of state vectors
 * would carry the delete set of the document's whole life instead of the turn's.)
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
} from "../documents/document-section.ts";
import { applyChecked, checkUpdate, newItemsOf, type Author } from "../documents/editor-update.ts";
import { patchesOf, type Patches } from "../documents/patch.ts";
import { deleteRestored } from "../documents/restored-keys.ts";
import { Step } from "../documents/step.ts";
import { editsOf, type Edits } from "../encoding/edits-bytes.ts";
import {
  contentBytesOf,
  freshDocument,
  outweighs,
  type HistoryRule,
} from "../documents/fresh-document.ts";
import { requireYjs } from "../yjs.ts";

/** Most bytes of a document with its history. */
export const historyBytesMax = 3 * documentBytesMax;
/**
 * Most bytes of a turn's change during a network partition, update and edits, which must fit in one
 * message: enough to rewrite a whole text.
 */
const changeBytesMax = 13 * 1024 * 1024;

/** What a turn did to the document. */
export interface DocumentChange {
  readonly update: Uint8Array;
  /** The update is a fresh document, which replaces the old one. */
  readonly isFresh: boolean;
  /** The same in words, in case the document has been replaced where the commit arrives; only for forks. */
  readonly edits?: Edits;
}

type EditedSection = Pick<DocumentSection, "take" | "bytes" | "read">;

export class DocumentDraft {
  /** That the turn begins a fresh document, whatever editors there may be. */
  compacts: "never" | "if it pays" | "always" = "never";
  readonly #name: string;
  readonly #section: EditedSection;
  readonly #writer: WriterId;
  readonly #updates: Uint8Array[] = [];
  readonly #patches: Patches[] = [];
  readonly #collect = (update: Uint8Array): void => void this.#updates.push(update);
  /** The document as the turn leaves it. */
  readonly working: WorkingDocument;
  /** In a fork, all changes are made in steps. */
  #step: Step | undefined;
  /** The document holds more than `#updates` say, or belongs to the section again. */
  #isSpent = false;

  /**
   * @param section its initial state; the parsed document is taken for this turn
   * @param writer becomes the Yjs client id. Yjs itself uses 32 bits; 53 work in all of 13.6
   */
  constructor(name: string, section: EditedSection, writer: WriterId) {
    this.#name = name;
    this.#section = section;
    this.#writer = writer;
    this.working = section.take();
    this.working.document.clientID = writer;
    this.working.document.on("update", this.#collect);
  }

  /** The document, to be changed. */
  edit(): Doc {
    const { document } = this.working;
    if (!isTermWriter(this.#writer)) this.#step ??= new Step(document);
    return document;
  }

  /**
   * Applies the update of an editor. One that is refused is undone, and not dropped: what its editor
   * writes next builds on it.
   *
   * @param judge returns why it is refused, if it is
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
    // Encoded anew, so that nobody is sent what was refused.
    const yjs = requireYjs();
    const undone = yjs.encodeStateAsUpdate(document, yjs.encodeStateVector(new Map(step.past)));
    this.#updates.splice(earlierCount, Infinity, undone);
    return refusal;
  }

  /**
   * The edits as one update of any size; `undefined` if there were none. No edits are possible
   * afterwards.
   */
  end(): Uint8Array | undefined {
    this.#endStep();
    this.working.document.off("update", this.#collect);
    const updates = this.#updates;
    return updates.length < 2 ? updates[0] : requireYjs().mergeUpdates(updates);
  }

  /**
   * What the turn did, or `undefined` if nothing was edited. No edits are possible afterwards.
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

  /** The turn is over. A document that it has not changed need not be parsed again. */
  release(): void {
    if (this.#isSpent || this.#updates.length > 0) return;
    this.#isSpent = true;
    this.end();
    this.working.section.takeBack(this.working);
  }

  /**
   * An id so low that a restored key loses to what its editor has written there since. Terms follow one
   * another, so they can share such ids; each begins elsewhere, in case editors have seen a commit that was
   * lost. A fork cannot know which ids the other side uses, and keeps its own.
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

  #fresh(bytes: number, { historyBytes, hasEditors = false }: HistoryRule): Uint8Array | undefined {
    const { document } = this.working;
    const isDue = hasEditors
      ? bytes > historyBytesMax || this.compacts === "always"
      : outweighs(bytes, document, historyBytes);
    if (!isDue && this.compacts === "never") return undefined;
    const fresh = freshDocument(document, this.#writer, hasEditors);
    return isDue || bytes > 1.5 * fresh.length + historyBytes ? fresh : undefined;
  }

  /** Whether the content has grown beyond its limit, in this step or in the whole turn. */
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
      `${this.#name}: ${problem}; spread the text over more keys`,
    );
  }
}

/** Yjs deletes formatting that has no effect by itself, and would do so again after each refusal. */
function isTidying(step: Step): boolean {
  const [inserted] = newItemsOf(step);
  return inserted === undefined && patchesOf(step).length === 0;
}
