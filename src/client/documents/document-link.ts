/**
 * Syncs one editor with the node that serves a document: joins, polls for changes and sends updates
 * in order, surviving lost connections and nodes. It only relays bytes and holds no document, so
 * both `client.open` and the nodes' `y-websocket` endpoint use it.
 */
import { fullJitterMs, type BackOff } from "../../model/back-off.ts";
import {
  editorLimits,
  rejection,
  rejectionOf,
  type AwarenessEntry,
  type DocumentNews,
  type DocumentRequest,
  type Joined,
} from "../../model/documents.ts";
import type { LatticeError } from "../../model/error.ts";
import { maxValueDepth } from "../../model/value.ts";
import type { Platform } from "../../platform/platform.ts";
import { pause } from "../../platform/pause.ts";

/**
 * Sends an editor's request to the node that serves a document, as a call of `documentOperation`.
 * Rejects with a `LatticeError`.
 */
export type AskDocument = (
  request: DocumentRequest & { readonly editor: string },
  options: { readonly timeoutMs: number; readonly signal: AbortSignal },
) => Promise<unknown>;

/**
 * The editor that a `DocumentLink` reports to. The link stops polling while a promise from these
 * callbacks is pending.
 */
export interface LinkOwner {
  /** Returns a Yjs state vector of content that the editor is known to have. */
  vector(): Uint8Array;
  joined(joined: Joined): void | Promise<void>;
  news(news: DocumentNews): void | Promise<void>;
  /** Reports that `count` more of the updates passed to `send` are committed. */
  saved(count: number): void;
  refused(reason: string): void;
  /**
   * Reports that the link has failed permanently.
   * @param isOfEdit an edit failed, so reading may still be possible
   */
  ended(error: LatticeError, isOfEdit: boolean): void;
}

interface Outgoing {
  readonly update: Uint8Array;
  readonly isRepair: boolean;
  readonly holdsSaved?: boolean;
}

/**
 * The time limit of a request's first attempt. It doubles on retries, for large documents on slow
 * networks.
 */
const timeoutMs = 10_000;
const doublingsMax = 4;
const backOff: BackOff = { baseMs: 100, maxMs: 2_000 };
const callBytesMax = 512 * 1024;
/**
 * How long an update is retried while the node lacks edits that it depends on. Those edits may
 * still arrive when changes made during a network split are merged.
 */
export const mergePatienceMs = 60_000;
const finalCodes = [
  "permission_denied",
  "invalid_argument",
  "too_large",
  "not_found",
  "incompatible",
];

export class DocumentLink {
  /** The total size of the document updates waiting to be committed. */
  queuedBytes = 0;
  readonly #platform: Platform;
  readonly #askDocument: AskDocument;
  readonly #owner: LinkOwner;
  readonly #editor: string;
  readonly #end = new AbortController();
  readonly #queue: Outgoing[] = [];
  #document: number;
  #pushing: Promise<void> | undefined;
  #untold: AwarenessEntry | undefined;
  #isTelling = false;
  #mustJoin = false;
  #isEnding = false;
  #stuckAt: number | undefined;

  /** @param document the id of the document that the editor already has, or 0 */
  constructor(platform: Platform, ask: AskDocument, owner: LinkOwner, document: number) {
    this.#platform = platform;
    this.#askDocument = ask;
    this.#owner = owner;
    this.#document = document;
    this.#editor = platform.ids.unique();
  }

  start(delayMs = 0): void {
    this.#pull(delayMs).catch(async (error: unknown) => {
      // The owner has to know what has become of its updates.
      this.#isEnding = true;
      await this.#pushing;
      this.#fail(error, false);
    });
  }

  /** Queues an edit for the node. Call this only after the link has joined. */
  send(update: Uint8Array): void {
    this.#enqueue({ update, isRepair: false });
  }

  /**
   * Queues an update with everything that the node lacked when the editor joined. It is sent after
   * the queued edits, so that the node validates those one by one. It moves ahead of them if they
   * depend on it.
   * @param holdsSaved whether the update includes edits that were already saved (see
   *   `EditRequest`); set it only if the unsaved edits are also passed to `send`
   */
  repair(update: Uint8Array, { holdsSaved = false } = {}): void {
    // An empty Yjs update takes two bytes.
    if (update.length > 2) this.#enqueue({ update, isRepair: true, holdsSaved });
  }

  /**
   * Sends the editor's newest awareness state. It is not retried, because editors repeat it
   * periodically.
   */
  tell(entry: AwarenessEntry): void {
    this.#untold = entry;
    if (!this.#isTelling) void this.#tellAll();
  }

  close(): void {
    this.#end.abort();
  }

  async #pull(delayMs: number): Promise<never> {
    if (delayMs > 0) await pause(this.#platform.timers, delayMs, this.#end.signal);
    for (;;) {
      const joined = await this.#join(true).catch((error: unknown) => {
        if ((error as LatticeError).code === "permission_denied") return this.#join(false);
        throw error;
      });
      this.#document = joined.document;
      this.#mustJoin = false;
      await this.#owner.joined(joined);
      await this.#follow(joined);
    }
  }

  #join(writes: boolean): Promise<Joined> {
    const document = this.#document;
    return this.#retry((attempt) =>
      this.#ask({ type: "join", document, vector: this.#owner.vector(), writes }, attempt),
    );
  }

  async #follow({ log, position: first }: Joined): Promise<void> {
    for (let position = first; !this.#mustJoin;) {
      const poll = { type: "poll", log, position } as const;
      const news = await this.#retry(() => this.#ask<DocumentNews | null>(poll));
      if (news === null) return;
      position = news.position;
      await this.#owner.news(news);
    }
  }

  #enqueue(outgoing: Outgoing): void {
    this.#queue.push(outgoing);
    this.queuedBytes += outgoing.update.length;
    this.#pushing ??= this.#push().catch((error: unknown) => this.#fail(error, true));
  }

  async #push(): Promise<void> {
    while (this.#queue.length > 0 && !this.#isEnding) {
      const batch = batchOf(this.#queue);
      const refusals = await this.#retry((attempt) => this.#edit(batch, attempt)).catch(
        (error: unknown) => this.#wait(error as LatticeError, batch[0]!),
      );
      if (refusals === undefined) continue;
      this.#queue.splice(0, batch.length);
      if (this.#stuckAt !== undefined && !this.#queue.some(({ isRepair }) => isRepair))
        this.#stuckAt = undefined;
      for (const { update } of batch) this.queuedBytes -= update.length;
      for (const reason of refusals) this.#owner.refused(reason);
      this.#owner.saved(batch[0]!.isRepair ? 0 : batch.length);
    }
    this.#pushing = undefined;
  }

  async #edit(batch: readonly Outgoing[], attempt: number): Promise<readonly string[]> {
    const updates = batch.map(({ update }) => update);
    const [first = new Uint8Array(0)] = updates;
    const partCount = first.length > callBytesMax ? Math.ceil(first.length / callBytesMax) : 0;
    for (let index = 0; index < partCount; index += 1) {
      const bytes = first.subarray(index * callBytesMax, (index + 1) * callBytesMax);
      await this.#ask({ type: "part", index, bytes }, attempt);
    }
    const document = this.#document;
    const holdsSaved = batch[0]?.holdsSaved === true;
    return this.#ask(
      { type: "edit", document, updates: partCount > 0 ? [] : updates, partCount, holdsSaved },
      attempt,
    );
  }

  /**
   * Backs off after an edit was rejected because the node lacks earlier edits that the editor has.
   * This happens, for example, if changes made during a network split were lost or are not merged
   * yet. Rethrows other errors.
   */
  async #wait(error: LatticeError, { isRepair }: Outgoing): Promise<undefined> {
    const why = rejectionOf(error);
    const now = this.#platform.clock.now();
    const waitedMs = now - (this.#stuckAt ??= now);
    if (why !== "early" && !(why === "foreign" && isRepair)) throw error;
    if (waitedMs > mergePatienceMs) throw rejection("stale");
    await pause(this.#platform.timers, Math.min(backOff.maxMs, 50 + waitedMs), this.#end.signal);
    // The repair and the updates take turns: either may get through without the other.
    const at = this.#queue.findLastIndex((outgoing) => outgoing.isRepair);
    if (at < 0) this.#mustJoin = true;
    else if (isRepair) this.#queue.push(this.#queue.shift()!);
    else this.#queue.unshift(...this.#queue.splice(at, 1));
    return undefined;
  }

  async #tellAll(): Promise<void> {
    this.#isTelling = true;
    for (let entry = this.#untold; entry !== undefined; entry = this.#untold) {
      this.#untold = undefined;
      await this.#ask({ type: "awareness", entry }).catch((error: unknown) => {
        if ((error as LatticeError).code !== "invalid_argument") return;
        this.#owner.refused(
          `an awareness state is an object of at most ${editorLimits.awarenessBytesMax} bytes and ${maxValueDepth} levels`,
        );
      });
    }
    this.#isTelling = false;
  }

  async #retry<T>(run: (attempt: number) => Promise<T>): Promise<T> {
    const { timers, random } = this.#platform;
    const { signal } = this.#end;
    for (let attempt = 0; ; attempt += 1) {
      try {
        const result = await run(attempt);
        signal.throwIfAborted();
        return result;
      } catch (error) {
        const isFinal =
          finalCodes.includes((error as LatticeError).code) || rejectionOf(error as LatticeError);
        if (signal.aborted || Boolean(isFinal)) throw error;
      }
      await pause(timers, fullJitterMs(backOff, attempt, random), signal);
    }
  }

  #ask<T>(request: DocumentRequest, attempt = 0): Promise<T> {
    const options = {
      timeoutMs: timeoutMs * 2 ** Math.min(attempt, doublingsMax),
      signal: this.#end.signal,
    };
    return this.#askDocument({ ...request, editor: this.#editor }, options) as Promise<T>;
  }

  #fail(error: unknown, isOfEdit: boolean): void {
    if (this.#end.signal.aborted) return;
    this.close();
    this.#owner.ended(error as LatticeError, isOfEdit);
  }
}

function batchOf(queue: readonly Outgoing[]): readonly Outgoing[] {
  let bytes = 0;
  const next = queue.slice(0, editorLimits.updatesMax);
  const end = next.findIndex(
    ({ update, isRepair }) => isRepair || (bytes += update.length) > callBytesMax,
  );
  return end < 0 ? next : next.slice(0, Math.max(1, end));
}
