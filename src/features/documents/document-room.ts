/** The editors of one document, and what each of them is shown. It lives in memory only. */
import { allows, subjectOf, type Subject } from "./access-rule.ts";
import { documentsOf, rulesSite, sharedFieldsOf, undecided } from "./editing.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { DocumentLog } from "./document-log.ts";
import {
  editorLimits,
  rejection,
  type AwarenessEntry,
  type DocumentNews,
  type DocumentRequest,
  type Joined,
} from "../../model/documents.ts";
import { LatticeError } from "../../model/error.ts";
import type { Platform } from "../../platform/platform.ts";
import type { DocumentSection } from "../../state/documents/document-section.ts";
import { Entity } from "../../state/entity.ts";
import { isRetired } from "../../state/documents/fresh-document.ts";
import { documentIdOf } from "../../state/documents/refit.ts";
import { requireYjs } from "../../state/yjs.ts";

export type RequestOf<T> = Extract<DocumentRequest, { readonly type: T }>;

/**
 * The state that editors see: the entity's committed state, plus the changes made locally while
 * there is no majority.
 */
export interface Shown {
  readonly entity: Entity;
  readonly hasExpired: boolean;
  readonly degraded: boolean;
}

export interface Editor {
  readonly name: string;
  readonly principal: string;
  /** Whether the editor joined for writing, which needs the `call` grant. */
  writes: boolean;
  /** The write permission that was last reported to the editor. */
  canWrite: boolean;
  /** Whether it is a `y-websocket` client. */
  isPlain: boolean;
  /** When the editor last joined, polled or was answered. */
  seenAt: number;
  awareness: AwarenessEntry | undefined;
  parts: readonly Uint8Array[];
  /** When the latest part of a large update arrived. */
  partAt: number;
  poll: Poll | undefined;
}

export interface Poll extends RequestOf<"poll"> {
  answer(news: DocumentNews | LatticeError | null): void;
}

export class DocumentRoom {
  readonly address: EntityAddress;
  readonly registered: RegisteredFunction;
  readonly editors = new Map<string, Editor>();
  /** When the last editor left the document, or else when the room was created. */
  usedAt: number;
  /** Whether a `y-websocket` client that may write has been here, and the document does not say so yet. */
  hasNewVisit = false;
  readonly #platform: Platform;
  readonly #show: () => Shown;
  /** The editors that have shared an awareness state, by Yjs client id. */
  readonly #aware = new Map<number, Editor>();
  #section: DocumentSection | undefined;
  #log: DocumentLog | undefined;

  constructor(
    address: EntityAddress,
    registered: RegisteredFunction,
    platform: Platform,
    show: () => Shown,
  ) {
    this.address = address;
    this.registered = registered;
    this.usedAt = platform.clock.now();
    this.#platform = platform;
    this.#show = show;
  }

  /** Whether a `y-websocket` client that may write is here, or its visit has yet to be stored. */
  get isVisited(): boolean {
    return (
      this.hasNewVisit || [...this.editors.values()].some((one) => one.isPlain && one.canWrite)
    );
  }

  /**
   * Adds an editor, and returns the content that it lacks.
   * @throws LatticeError `permission_denied`, `invalid_argument`, or the rejection `stale`
   */
  join(editor: Editor, request: RequestOf<"join">): Joined {
    const { document: known, vector, writes, isPlain } = request;
    const yjs = requireYjs();
    const { shown, log, subject } = this.#look();
    editor.writes = writes;
    const canWrite = this.#canWrite(editor, subject);
    if (canWrite instanceof LatticeError) throw canWrite;
    const clients = clientsIn(vector);
    const id = documentIdOf(shown.entity);
    const document = this.#section?.read() ?? new yjs.Doc({ guid: "" });
    const isStale =
      known === 0
        ? clients.some((client) => isRetired(document, client))
        : known !== id || shown.hasExpired;
    if (isStale) throw shown.degraded ? undecided(rejection("stale")) : rejection("stale");
    editor.canWrite = canWrite;
    editor.isPlain = isPlain === true;
    this.hasNewVisit ||= editor.isPlain && canWrite;
    this.editors.set(editor.name, editor);
    return {
      log: log.id,
      position: log.end,
      canWrite,
      // Until something is written, the id may change.
      document: this.#section === undefined ? known : id,
      vector: yjs.encodeStateVector(document),
      updates: [yjs.encodeStateAsUpdate(document, vector)],
      awareness: [...this.#aware.values()].map(({ awareness }) => awareness!),
      fields: sharedFieldsOf(this.registered.shape),
    };
  }

  /**
   * Answers the pending long polls of these editors. A poll is answered only if there are changes
   * to report or it began before `dueAt`.
   */
  answer(editors: Iterable<Editor>, dueAt = -Infinity): void {
    const { log, subject } = this.#look();
    const now = this.#platform.clock.now();
    for (const editor of editors) {
      const { poll } = editor;
      if (poll === undefined) continue;
      const canWrite = this.#canWrite(editor, subject);
      const isCurrent =
        poll.log === log.id && poll.position === log.end && canWrite === editor.canWrite;
      if (isCurrent && editor.seenAt > dueAt) continue;
      editor.poll = undefined;
      editor.seenAt = now;
      editor.canWrite = canWrite === true;
      const news = poll.log === log.id ? log.since(poll.position) : undefined;
      if (canWrite instanceof LatticeError) {
        this.remove(editor);
        poll.answer(canWrite);
      } else poll.answer(news === undefined ? null : { ...news, canWrite });
    }
  }

  /**
   * Whether the document's access rules allow the editor to write at this moment.
   * @throws LatticeError if the watchdog has disabled (quarantined) the rules' code
   */
  mayWrite(editor: Editor): boolean {
    const canWrite = this.#canWrite(editor, this.#look().subject);
    if (canWrite instanceof LatticeError && canWrite.retryable) throw canWrite;
    return canWrite === true;
  }

  /**
   * Publishes an editor's awareness state. An editor has one client id at a time, and cannot take
   * that of another principal.
   */
  tell(editor: Editor, entry: AwarenessEntry): void {
    const [client] = entry;
    const holder = this.#aware.get(client);
    if (holder !== editor) {
      const isFull = this.#aware.size >= editorLimits.awareEditorsMax;
      if (holder === undefined ? isFull : holder.principal !== editor.principal) return;
      // The editor has reconnected before its old connection timed out.
      if (holder !== undefined) holder.awareness = undefined;
      this.#hide(editor);
      this.#aware.set(client, editor);
    }
    editor.awareness = entry;
    this.#log?.tell(entry);
  }

  remove(editor: Editor): void {
    this.editors.delete(editor.name);
    this.usedAt = this.#platform.clock.now();
    this.#hide(editor);
    if (this.editors.size === 0) this.#follow(undefined);
    editor.poll?.answer(null);
    editor.poll = undefined;
  }

  close(): void {
    for (const editor of this.editors.values()) this.remove(editor);
    this.#follow(undefined);
  }

  #hide(editor: Editor): void {
    if (editor.awareness === undefined) return;
    const [client, clock] = editor.awareness;
    editor.awareness = undefined;
    this.#aware.delete(client);
    this.#log?.tell([client, clock, "null"]);
  }

  /**
   * Reads the state that editors may see, and starts a new update log if the document object was
   * replaced. Call it before every answer to an editor, because the replaced object may hold
   * changes that editors must not see yet.
   */
  #look(): { readonly shown: Shown; readonly log: DocumentLog; readonly subject: Subject } {
    const { address, registered } = this;
    const shown = this.#show();
    const entity = shown.hasExpired ? Entity.create(address.name) : shown.entity;
    if (entity.documentsIfAny !== this.#section) this.#follow(entity.documentsIfAny);
    this.#log ??= new DocumentLog(this.#platform.ids.unique());
    const subject = subjectOf(address.key, entity, registered, this.#platform.logger);
    return { shown, log: this.#log, subject };
  }

  #follow(section: DocumentSection | undefined): void {
    if (this.#section !== undefined) this.#section.listener = undefined;
    this.#section = section;
    this.#log = undefined;
    if (section === undefined) return;
    section.listener = (update) => {
      if (update === undefined) this.#log = undefined;
      else this.#log?.append(update);
    };
  }

  #canWrite({ principal, writes }: Editor, subject: Subject): boolean | LatticeError {
    const { read, write } = documentsOf(this.registered);
    const { userCode } = this.registered;
    const site = rulesSite(this.address.name);
    const judge = (): boolean | LatticeError => {
      if (allows(read, principal, subject)) return writes && allows(write, principal, subject);
      return new LatticeError("permission_denied", "you may not open this document");
    };
    return userCode.refusal(site) ?? userCode.watch(site, judge);
  }
}

function clientsIn(vector: Uint8Array): readonly number[] {
  try {
    return [...requireYjs().decodeStateVector(vector).keys()];
  } catch {
    throw new LatticeError("invalid_argument", "the state vector cannot be read");
  }
}
