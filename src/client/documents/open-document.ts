/** `client.open`: keeps a Yjs document and its awareness in step with the cluster. */
import { applyAwarenessUpdate, Awareness, encodeAwarenessUpdate } from "y-protocols/awareness";
import * as Y from "yjs";
import type { HandleCallee } from "../../definition/calling/handle.ts";
import {
  editorIdsEnd,
  rejectionOf,
  restoringIdsEnd,
  sharedTypes,
  type AwarenessEntry,
  type DocumentNews,
  type Joined,
} from "../../model/documents.ts";
import { LatticeError } from "../../model/error.ts";
import { documentOperation } from "../../model/readings.ts";
import { asyncDisposable } from "../../platform/async-disposable.ts";
import type { Platform } from "../../platform/platform.ts";
import { applyPatches } from "../../state/documents/apply-patch.ts";
import { keepFormatting } from "../../state/documents/text.ts";
import { rootOf } from "../../state/documents/tree.ts";
import { useYjs } from "../../state/yjs.ts";
import { DocumentLink, type AskDocument, type LinkOwner } from "./document-link.ts";
import type { DocumentEvents, LiveDocument } from "./live-document.ts";
import { LocalCopy, type CopyStore } from "./local-copy.ts";
import { applyAll, isAhead, unsavedPatches, wipe } from "./replace.ts";

/** What documents need of their client. */
export interface DocumentHost extends Pick<HandleCallee, "call"> {
  readonly platform: Platform;
  readonly presence: { readonly status: { readonly connected: boolean } };
  readonly isClosing: boolean;
  /** The open documents and other resources that the client closes before it closes itself. */
  readonly dependants: Set<Dependant>;
}

/** Something that lives on a client, and is told when the client closes or has another user. */
export interface Dependant {
  close(): Promise<void>;
  userChanged(error: LatticeError): void;
}

const openMsMax = 30_000;
const closeMsMax = 5_000;
/**
 * The delay before refused edits are dropped. It prevents a tight loop if an observer makes them
 * again at once.
 */
const dropMs = 1_000;

/** Opens a key's document and waits for its content. @throws LatticeError as `Client.open` says */
export async function openDocument<F>(
  host: DocumentHost,
  functionName: string,
  key: string,
  store: CopyStore | undefined,
): Promise<LiveDocument<F>> {
  useYjs(Y);
  const document = new OpenDocument(host, { functionName, key }, store);
  await document.open();
  return asyncDisposable(document, () => document.close()) as unknown as LiveDocument<F>;
}

class OpenDocument {
  readonly state = {};
  readonly doc = new Y.Doc();
  readonly awareness: Awareness;
  readonly #host: DocumentHost;
  readonly #name: string;
  readonly #ask: AskDocument;
  readonly #store: CopyStore | undefined;
  readonly #copy: LocalCopy;
  readonly #listeners = new Set<{ event: string; listener: (...told: never) => void }>();
  #link: DocumentLink | undefined;
  /**
   * Whether local edits are sent immediately. True once the link has joined the document and been
   * given all unsaved updates.
   */
  #isSending = false;
  /** Collects local updates while the document is being replaced; otherwise `undefined`. */
  #merged: Uint8Array[] | undefined;
  #end: LatticeError | undefined;
  #closing: Promise<void> | undefined;
  /** Once the document has ended, whether its store has all of it. */
  #isStored: Promise<boolean> | undefined;

  constructor(
    host: DocumentHost,
    target: { functionName: string; key: string },
    store: CopyStore | undefined,
  ) {
    this.#host = host;
    this.#name = `${target.functionName}/${target.key}`;
    this.#ask = (input, options) =>
      host.call({ ...target, operation: documentOperation, input, options });
    this.#store = store;
    this.#copy = new LocalCopy(store?.records ?? [], store);
    this.doc.clientID = this.#newClientId();
    this.awareness = new Awareness(this.doc);
    // Its timer is not that of the platform, and must not keep a process alive.
    (this.awareness._checkInterval as { unref?(): void }).unref?.();
    this.awareness.on("update", this.#tellAwareness);
    this.doc.on("update", this.#edited);
    this.doc.on("afterTransaction", (transaction) => {
      if (!this.canWrite) keepFormatting(transaction);
    });
  }

  get canWrite(): boolean {
    return this.#copy.head?.canWrite === true;
  }

  get isSaved(): boolean {
    return this.#copy.unsaved.length === 0;
  }

  async open(): Promise<void> {
    const { head, saved, unsaved } = this.#copy;
    const { dependants, presence, isClosing } = this.#host;
    dependants.add(this);
    this.#apply([...saved, ...unsaved]);
    this.#showFields();
    if (isClosing) await this.#finish();
    else this.#connect();
    const isUsable = head !== undefined && (saved.length > 0 || !presence.status.connected);
    if (await this.#until(() => !isClosing && (isUsable || this.#isSending), openMsMax)) return;
    const error = new LatticeError(
      "unavailable",
      `${this.#name}: no node has sent it in ${openMsMax} ms`,
    );
    await this.#finish(error);
    throw error;
  }

  async saved(): Promise<void> {
    await this.#until(() => this.isSaved);
  }

  on<E extends keyof DocumentEvents>(
    event: E,
    listener: (...told: DocumentEvents[E]) => void,
  ): () => void {
    const entry = { event, listener };
    this.#listeners.add(entry);
    return () => void this.#listeners.delete(entry);
  }

  /** Reports lost edits once, so that a caller who has handled that can still dispose of the document. */
  close(): Promise<void> {
    return (this.#closing ??= this.#close().finally(() => (this.#closing = Promise.resolve())));
  }

  async #close(): Promise<void> {
    if (this.#store === undefined || this.#host.presence.status.connected)
      await this.#until(() => this.isSaved, closeMsMax).catch(() => false);
    const isLost = !this.isSaved && this.#store === undefined;
    const message = `${this.#name} was closed with edits that no node has confirmed; to wait for that, await saved() first`;
    const lost = new LatticeError("unavailable", message, {
      indeterminate: true,
      cause: this.#end,
    });
    await this.#finish(isLost ? lost : undefined);
    if (!this.isSaved && (await this.#isStored) !== true) throw lost;
  }

  /** Closes the document at once, because its unsaved edits must not be sent as another user. */
  userChanged(error: LatticeError): void {
    void this.#finish(error);
  }

  /**
   * Starts a new link for the document.
   * @param replacing if set, reloads the document, and merges or drops unsaved edits
   */
  #connect(replacing?: "merge" | "drop"): void {
    let next = replacing;
    const owner: LinkOwner = {
      vector: () => Y.encodeStateVector(next === undefined ? this.doc : new Map()),
      joined: async (joined) => {
        if (next === undefined) this.#copy.add({ type: "head", head: headOf(joined) });
        // Stored before it is sent, or a reload would merge the edits again.
        else await this.#replace(joined, next);
        if (this.#end !== undefined) return;
        this.#news(next === undefined ? joined : { ...joined, updates: [] });
        next = undefined;
        this.#joined(link, joined);
      },
      news: (news) => this.#news(news),
      saved: (count) => {
        if (count === 0) return;
        this.#copy.add({ type: "saved", count });
        this.#shorten();
        if (this.isSaved) this.#emit("status");
      },
      refused: (reason) => this.#emit("refused", reason),
      ended: (error, isOfEdit) => this.#linkEnded(error, isOfEdit),
    };
    const known = replacing === undefined ? (this.#copy.head?.document ?? 0) : 0;
    const link: DocumentLink = new DocumentLink(this.#host.platform, this.#ask, owner, known);
    this.#link?.close();
    this.#link = link;
    this.#isSending = false;
    if (this.#end === undefined) link.start(replacing === "drop" ? dropMs : 0);
  }

  #joined(link: DocumentLink, { vector, canWrite }: Joined): void {
    const clocks = Y.decodeStateVector(Y.encodeStateVector(this.doc));
    if (!canWrite && this.isSaved && isAhead(clocks, Y.decodeStateVector(vector))) {
      this.#connect("drop");
      return;
    }
    if (!this.#isSending) for (const update of this.#copy.unsaved) link.send(update);
    // A single saved update is the one that the node has just sent, so it needs no repair.
    const hadContent = this.#isSending || this.#copy.saved.length > 1;
    if (canWrite && hadContent)
      link.repair(Y.encodeStateAsUpdate(this.doc, vector), { holdsSaved: true });
    this.#isSending = true;
    this.#showFields();
    // Advances the awareness clock, because other editors may think that this one has left.
    this.#guard(() => this.awareness.setLocalState(this.awareness.getLocalState()));
    this.#emit("status");
  }

  #news({ updates, awareness: entries, canWrite }: DocumentNews): void {
    if (canWrite !== this.canWrite) {
      this.#copy.add({ type: "head", head: { ...this.#copy.head!, canWrite } });
      this.#emit("status");
    }
    if (updates.length > 0)
      this.#copy.add({ type: "received", updates: updates.map((update) => update.slice()) });
    this.#apply(updates);
    this.#shorten();
    const readable = entries.filter(isReadable);
    if (readable.length > 0)
      this.#guard(() => applyAwarenessUpdate(this.awareness, awarenessUpdateOf(readable), this));
  }

  #shorten(): void {
    const copy = this.#copy;
    if (this.isSaved && copy.isLong)
      void copy.reset(copy.head!, Y.encodeStateAsUpdate(this.doc), []);
  }

  #linkEnded(error: LatticeError, isOfEdit: boolean): void {
    if (rejectionOf(error) !== undefined) this.#connect("merge");
    else if (!isOfEdit) void this.#finish(error);
    else {
      this.#connect("drop");
      if (!this.isSaved) this.#emit("refused", error.message);
    }
  }

  #replace(joined: Joined, unsaved: "merge" | "drop"): Promise<void> {
    const { doc, awareness } = this;
    const patches = unsaved === "merge" ? unsavedPatches(this.#copy, joined.vector) : [];
    const merged: Uint8Array[] = [];
    // Edits that observers make to the old document are discarded with it.
    this.#merged = [];
    this.#guard(() => wipe(doc, this));
    this.#merged = merged;
    const own = awareness.getLocalState();
    awareness.states.delete(doc.clientID);
    awareness.clientID = doc.clientID = this.#newClientId();
    this.#apply(joined.updates);
    this.#guard(() => applyPatches(doc, patches));
    this.#guard(() => awareness.setLocalState(own));
    this.#merged = undefined;
    const stored = this.#copy.reset(headOf(joined), joined.updates[0]!.slice(), merged);
    this.#emit("replaced");
    return stored;
  }

  readonly #edited = (update: Uint8Array, origin: unknown): void => {
    if (origin === this) return;
    if (this.#merged !== undefined) {
      this.#merged.push(update);
      return;
    }
    this.#copy.add({ type: "edited", updates: [update] });
    if (this.#isSending) this.#link?.send(update);
    if (this.#copy.unsaved.length === 1) this.#emit("status");
  };

  readonly #tellAwareness = (changes: Readonly<Record<string, readonly number[]>>): void => {
    const { clientID, meta } = this.awareness;
    if (!this.#isSending || !Object.values(changes).flat().includes(clientID)) return;
    this.#link?.tell([
      clientID,
      meta.get(clientID)!.clock,
      JSON.stringify(this.awareness.getLocalState()),
    ]);
  };

  /**
   * Defines the fields of `state` as lazy getters. The first access fixes a field's Yjs type, and
   * the user may want to open a list field as a `Y.XmlFragment` instead.
   */
  #showFields(): void {
    for (const [name, kind] of Object.entries(this.#copy.head?.fields ?? {})) {
      const get = (): unknown => rootOf(this.doc, name, sharedTypes[kind]);
      Object.defineProperty(this.state, name, { get, enumerable: true, configurable: true });
    }
  }

  #apply(updates: readonly Uint8Array[]): void {
    this.#guard(() => applyAll(this.doc, updates, this));
  }

  #emit<E extends keyof DocumentEvents>(told: E, ...details: DocumentEvents[E]): void {
    for (const { event, listener } of [...this.#listeners]) {
      if (event === told) this.#guard(() => listener(...(details as never)));
    }
  }

  /**
   * Runs code that calls the application's listeners, and logs their errors so that synchronization
   * continues.
   */
  #guard(run: () => void): void {
    try {
      run();
    } catch (error) {
      this.#host.platform.logger.error("a listener of a document failed", {
        document: this.#name,
        error,
      });
    }
  }

  /**
   * Waits for a condition. Resolves with false after `limitMs`, and rejects if the document is
   * closed.
   */
  #until(isReached: () => boolean, limitMs?: number): Promise<boolean> {
    return new Promise((resolve, reject) => {
      const look = (isLate = false): void => {
        if (isReached() || isLate) resolve(isReached());
        else if (this.#end === undefined) return;
        else reject(this.#end);
        timer?.cancel();
        for (const stop of stops) stop();
      };
      const stops = [this.on("status", look), this.on("closed", () => look())];
      const timer =
        limitMs === undefined
          ? undefined
          : this.#host.platform.timers.after(limitMs, () => look(true));
      look();
    });
  }

  async #finish(error?: LatticeError): Promise<void> {
    if (this.#end !== undefined) return;
    this.#end = error ?? new LatticeError("cancelled", `${this.#name} is closed`);
    this.#isSending = false;
    this.#link?.close();
    this.#emit("closed", error);
    this.#guard(() => this.doc.destroy());
    await (this.#isStored = this.#store?.close());
    this.#host.dependants.delete(this);
  }

  #newClientId(): number {
    // Leaves a margin for the ids that a primary takes when its reserved ones are in use.
    const first = 2 * restoringIdsEnd;
    return first + Math.floor(this.#host.platform.random() * (editorIdsEnd - first));
  }
}

function headOf({ document, fields, canWrite }: Joined): NonNullable<LocalCopy["head"]> {
  return { document, fields, canWrite };
}

/**
 * Whether an awareness entry holds usable JSON. One bad entry would otherwise fail its whole batch.
 */
function isReadable([, , state]: AwarenessEntry): boolean {
  try {
    JSON.stringify(JSON.parse(state));
    return true;
  } catch {
    return false;
  }
}

function awarenessUpdateOf(entries: readonly AwarenessEntry[]): Uint8Array {
  const meta = new Map(entries.map(([client, clock]) => [client, { clock }]));
  const states = new Map(
    entries.map(([client, , state]) => [client, JSON.parse(state) as unknown]),
  );
  // eslint-disable-next-line @typescript-eslint/no-unsafe-class-instance-assignment -- it reads only these two
  return encodeAwarenessUpdate({ meta, states } as Awareness, [...meta.keys()]);
}
