/**
 * The document section of an entity: one Yjs document whose root types are its texts, lists and
 * documents.
 *
 * It is stored as bytes, a base and later updates, because a follower needs no more: a change only
 * costs an append. The document is parsed when it is read or edited. It then stays parsed until it
 * is garbage-collected, which cannot happen between `keep` and `passivate`. Only V1 updates are
 * used, because `mergeUpdatesV2` hangs on some inputs in Yjs 13.6.
 *
 * Merged updates keep all text that was ever deleted; only a parsed document forgets it. So every
 * copy parses its section when it has grown by half, and stores what is left. The positions of
 * deleted text remain until a fresh document replaces them (`fresh-document.ts`).
 *
 * A turn edits a *working document*: it takes the parsed document from here (`take`). Its commit
 * returns the changed document (`apply` with `working`). Without a commit, a changed document is
 * discarded.
 */
import type { Doc } from "yjs";
import { hash53 } from "../../codec/hash53.ts";
import type { SharedKindName } from "../../model/documents.ts";
import { LatticeError } from "../../model/error.ts";
import type { Value } from "../../model/value.ts";
import { keepFormatting } from "./text.ts";
import { kindOfRoot, treeOf } from "./tree.ts";
import { plainOfPart } from "./values.ts";
import { preloadYjs, loadedYjs, requireYjs } from "../yjs.ts";

/** The size limit for all texts, lists and documents of one entity together, excluding history. */
export const documentBytesMax = 4 * 1024 * 1024;
/** When a document has more stored Yjs updates than this, the latest are merged into one. */
const updatesMax = 64;
/** A stored document is compacted only after it has grown by half, plus this many bytes. */
const slackBytes = 8 * 1024;

/**
 * A Yjs document that a handler run has borrowed for editing. It records the `DocumentSection` that
 * stores the document, and that section's version at the time.
 */
export interface WorkingDocument {
  readonly document: Doc;
  readonly section: DocumentSection;
  readonly version: number;
}

export class DocumentSection {
  /**
   * Called with each Yjs update, or with `undefined` when the document is replaced. Clones of this
   * object do not inherit the listener.
   */
  listener: ((update: Uint8Array | undefined) => void) | undefined;
  readonly #guid: string;
  #updates: readonly Uint8Array[] = [];
  #bytes = 0;
  /** The stored document's size after its last compaction, or 0 if it has had none. */
  #compactBytes = 0;
  /**
   * Counts the changes to the stored document. When a handler run returns the parsed document that
   * it borrowed, this shows whether that document is outdated.
   */
  #version = 0;
  #parsed: WeakRef<Doc> | undefined;
  #isKept = false;
  /** A strong reference that keeps the parsed document in memory from `keep` until `passivate`. */
  #kept: Doc | undefined;

  /**
   * Creates an empty section. `guid` names the Yjs document, which would otherwise get a random id.
   */
  constructor(guid: string) {
    this.#guid = guid;
  }

  /** Creates a document section from stored Yjs updates, without parsing them. */
  static of(guid: string, updates: readonly Uint8Array[]): DocumentSection {
    const section = new DocumentSection(guid);
    section.#updates = updates;
    section.#bytes = updates.reduce((sum, update) => sum + update.length, 0);
    return section;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Whether the parsed Yjs document is in memory, in addition to the stored bytes. */
  get isParsed(): boolean {
    return this.#document !== undefined;
  }

  /** Whether editors depend on this object, which must then not be replaced by a decoded copy. */
  get isInUse(): boolean {
    return this.#isKept || this.listener !== undefined;
  }

  get updates(): readonly Uint8Array[] {
    return this.#updates;
  }

  /**
   * Appends a Yjs V1 update. `working`, if given, is a parsed document that already contains it.
   */
  apply(update: Uint8Array, working: WorkingDocument | undefined): void {
    const isCurrent = working?.section === this && working.version === this.#version;
    this.#updates = [...this.#updates, update];
    this.#bytes += update.length;
    this.#version += 1;
    const document = isCurrent ? working.document : this.#document;
    if (isCurrent) this.#document = document;
    else if (document !== undefined) applyUpdate(document, update);
    this.listener?.(update);
    if (this.#bytes > this.#compactBytes * 1.5 + slackBytes) this.#compact();
    else if (this.#updates.length > updatesMax) this.#mergeLatest();
  }

  /**
   * Discards the document and its stored updates, so that the next update starts a new document.
   */
  restart(): void {
    this.listener?.(undefined);
    this.#document = undefined;
    this.#updates = [];
    this.#bytes = 0;
    this.#compactBytes = 0;
    this.#version += 1;
  }

  /** The document, which must not be changed or kept; `undefined` if nothing has been written. */
  read(): Doc | undefined {
    return this.#updates.length === 0 ? undefined : this.#open();
  }

  /** The document's non-empty fields, each with its value as a string, an array or an object. */
  fields(): readonly (readonly [string, Value])[] {
    return [...(this.read()?.share ?? [])].flatMap(([name, root]) => {
      const tree = treeOf(root);
      return tree.parts.length + tree.entries.length === 0
        ? []
        : [[name, plainOfPart(tree)] as const];
    });
  }

  /**
   * Tells from its content what kind of field a root is, since Yjs does not record that. Returns
   * `undefined` if it is empty.
   * @param likely the answer for content that this kind can hold
   */
  kindOf(name: string, likely?: SharedKindName): SharedKindName | undefined {
    if (!this.isParsed && !this.#mayHaveRoot(name)) return undefined;
    // Code without such fields may run without Yjs.
    if (loadedYjs() === undefined) {
      preloadYjs();
      return "text";
    }
    return kindOfRoot(this.read()?.share.get(name), likely);
  }

  /** Whether the updates name a root, as Yjs writes it: 1, and a string with its length. This saves parsing them. */
  #mayHaveRoot(name: string): boolean {
    const text = new TextEncoder().encode(name);
    const wanted = text.length < 0x80 ? [1, text.length, ...text] : [...text];
    return this.#updates.some((update) => {
      for (let at = update.indexOf(wanted[0]!); at >= 0; at = update.indexOf(wanted[0]!, at + 1))
        if (wanted.every((byte, offset) => update[at + offset] === byte)) return true;
      return false;
    });
  }

  /** Lends the parsed document to one turn, which may edit it. */
  take(): WorkingDocument {
    const document = this.#open();
    this.#document = undefined;
    return { document, section: this, version: this.#version };
  }

  /** Takes back a document that a turn borrowed and left unchanged, to avoid parsing it again. */
  takeBack({ document, version }: WorkingDocument): void {
    if (version === this.#version) this.#document = document;
  }

  /** Keeps the parsed document in memory until `passivate` is called. */
  keep(): void {
    this.#isKept = true;
    this.#kept = this.#document;
  }

  /** Releases the parsed document and keeps only its bytes. */
  passivate(): void {
    this.#isKept = false;
    this.#document = undefined;
  }

  /** Merges in the updates of another copy of the document. Yjs ignores duplicates. */
  merge(other: DocumentSection): void {
    const known = new Set(this.#updates.map(fingerprint));
    for (const update of other.#updates) {
      if (!known.has(fingerprint(update))) this.apply(update, undefined);
    }
  }

  clone(): DocumentSection {
    const copy = new DocumentSection(this.#guid);
    copy.#updates = this.#updates;
    copy.#bytes = this.#bytes;
    copy.#compactBytes = this.#compactBytes;
    return copy;
  }

  /**
   * A hash of the document's state vector, delete set and content. Unlike the encoded form, it does
   * not depend on the order of updates.
   */
  contentHash(): number {
    if (this.#updates.length === 0) return 0;
    const yjs = requireYjs();
    const document = this.#open();
    const vector = [...yjs.decodeStateVector(yjs.encodeStateVector(document))];
    const deletes = [...yjs.createDeleteSetFromStructStore(document.store).clients];
    const fields = this.fields().toSorted(([a], [b]) => (a < b ? -1 : 1));
    const byClient = (a: readonly [number, unknown], b: readonly [number, unknown]): number =>
      a[0] - b[0];
    const whole = [vector.sort(byClient), deletes.sort(byClient), fields];
    return hash53(JSON.stringify(whole));
  }

  get #document(): Doc | undefined {
    return this.#kept ?? this.#parsed?.deref();
  }

  set #document(document: Doc | undefined) {
    this.#parsed = document && new WeakRef(document);
    this.#kept = this.#isKept ? document : undefined;
  }

  #open(): Doc {
    const document = this.#document ?? this.#parse();
    this.#document = document;
    return document;
  }

  #parse(): Doc {
    const yjs = requireYjs();
    const document = new yjs.Doc({ guid: this.#guid });
    document.on("afterTransaction", keepFormatting);
    // A document that is only read gets an id that no writer has, because Yjs draws a new random
    // one when it finds its own id in an update.
    document.clientID = 0;
    try {
      // Use one transaction, because Yjs does extra work at the end of each.
      document.transact(() => {
        for (const update of this.#updates) yjs.applyUpdate(document, update);
      });
    } catch (cause) {
      const message = `the document of ${this.#guid} cannot be read: its bytes are not a Yjs update`;
      throw new LatticeError("incompatible", message, { cause });
    }
    return document;
  }

  /**
   * Replaces the stored updates with one encoding of the parsed document, dropping deleted text.
   */
  #compact(): void {
    const yjs = loadedYjs();
    if (yjs === undefined) {
      if (this.#updates.length % updatesMax === 0) preloadYjs();
      return;
    }
    try {
      const update = yjs.encodeStateAsUpdate(this.#document ?? this.#parse());
      this.#updates = [update];
      this.#bytes = update.length;
    } catch {
      // The document is unreadable. The error surfaces when a caller tries to read it.
    }
    this.#compactBytes = this.#bytes;
  }

  /**
   * Merges the latest Yjs updates into one. An older update is included only if it is no larger
   * than all later ones together, so that each byte is merged only a few times.
   */
  #mergeLatest(): void {
    const yjs = loadedYjs();
    if (yjs === undefined) return;
    const updates = this.#updates;
    let from = updates.length;
    let bytes = 0;
    while (
      from > 0 &&
      (updates.length - from < updatesMax / 2 || updates[from - 1]!.length <= bytes)
    ) {
      from -= 1;
      bytes += updates[from]!.length;
    }
    const merged = yjs.mergeUpdates(updates.slice(from));
    this.#updates = [...updates.slice(0, from), merged];
    this.#bytes += merged.length - bytes;
  }
}

/** Whether Yjs can read the structure of `update`; true if Yjs is not loaded. */
export function isUpdate(update: Uint8Array): boolean {
  try {
    loadedYjs()?.parseUpdateMeta(update);
    return true;
  } catch {
    return false;
  }
}

function applyUpdate(document: Doc, update: Uint8Array): void {
  document.clientID = 0;
  try {
    requireYjs().applyUpdate(document, update);
  } catch (cause) {
    throw new LatticeError("incompatible", "a change of a document is not a Yjs update", { cause });
  }
}

function fingerprint(update: Uint8Array): string {
  return `${update.length}:${hash53(update)}`;
}
