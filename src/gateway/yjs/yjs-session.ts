/**
 * The session of one `y-websocket` client: translates between its messages and those of a
 * `DocumentLink`.
 */
import {
  DocumentLink,
  type AskDocument,
  type LinkOwner,
} from "../../client/documents/document-link.ts";
import { MalformedBytes } from "../../codec/malformed.ts";
import {
  editorLimits,
  rejection,
  rejectionOf,
  type AwarenessEntry,
  type DocumentNews,
  type Joined,
} from "../../model/documents.ts";
import type { ErrorCode, LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import type { Platform, Timer } from "../../platform/platform.ts";
import { tooLargeCode } from "../../transport/close-code.ts";
import {
  highWaterBytes,
  type Connection,
  type ConnectionHandlers,
} from "../../transport/transport.ts";
import { closeCodes } from "../../wire/close-codes.ts";
import {
  denialOf,
  readMessage,
  stampOf,
  stampsIn,
  writeMessage,
  type YjsMessage,
} from "./messages.ts";

/**
 * The WebSocket close codes for final errors. Clients do not reconnect after a code from 4400 to
 * 4499.
 */
const codesOfErrors: Partial<Record<ErrorCode, number>> = {
  invalid_argument: closeCodes.malformed,
  unauthenticated: closeCodes.unauthenticated,
  permission_denied: closeCodes.permissionDenied,
  not_found: 4404,
  failed_precondition: 4409,
  too_large: closeCodes.tooLarge,
};
/**
 * A client with more unsaved bytes than this is disconnected. On reconnecting, it sends them as one
 * update.
 */
const queuedBytesMax = 2 * editorLimits.updateBytesMax;
const queuedCountMax = 16_384;
/** How long the node keeps trying to save the updates of a disconnected client. */
const lingerMs = 30_000;

export function closeWith(connection: Connection, error: LatticeError): void {
  const why = rejectionOf(error);
  // Not 4409: a new `Y.Doc` would apply the same template again.
  const kind = why === "reserved" ? "invalid_argument" : error.code;
  const code = why === "foreign" ? closeCodes.permissionDenied : codesOfErrors[kind];
  connection.close(code ?? closeCodes.tryLater, error.message);
}

export class YjsSession implements ConnectionHandlers, LinkOwner {
  readonly #platform: Platform;
  readonly #connection: Connection;
  readonly #ask: AskDocument;
  readonly #onEnd: () => void;
  /**
   * The awareness ids of other clients. This client echoes their entries, which must not be taken
   * for its own.
   */
  readonly #others = new Set<number>();
  #link: DocumentLink | undefined;
  #vector: Uint8Array = new Uint8Array(1);
  #own: AwarenessEntry | undefined;
  #hasJoined = false;
  /**
   * Whether the client has replied to this node's state vector with the updates that the node
   * lacks. Updates that arrive before that reply are ignored, because the reply includes them.
   */
  #isSynced = false;
  #askedCount = 0;
  #queuedCount = 0;
  #canWrite = false;
  #drained: (() => void) | undefined;
  #timer: Timer;

  constructor(platform: Platform, connection: Connection, ask: AskDocument, onEnd: () => void) {
    this.#platform = platform;
    this.#connection = connection;
    this.#ask = (request, options) =>
      ask(request.type === "join" ? { ...request, isPlain: true } : request, options);
    this.#onEnd = onEnd;
    this.#timer = platform.timers.after(limits.helloDeadlineMs, () => {
      connection.close(closeCodes.tryLater, "no state vector came");
    });
  }

  frame(frame: Uint8Array): void {
    try {
      const message = readMessage(frame);
      if (message !== undefined) this.#receive(message);
    } catch (error) {
      if (!(error instanceof MalformedBytes)) throw error;
      this.#connection.close(closeCodes.malformed, "this is no message of y-websocket");
    }
  }

  drain(): void {
    this.#drained?.();
  }

  close(): void {
    this.#timer.cancel();
    this.drain();
    if ((this.#link?.queuedBytes ?? 0) === 0) this.stop();
    else this.#timer = this.#platform.timers.after(lingerMs, () => this.stop());
  }

  stop(): void {
    this.#timer.cancel();
    this.#link?.close();
    this.#link = undefined;
    this.#connection.close(closeCodes.goingAway, "leaving");
    this.#onEnd();
  }

  vector(): Uint8Array {
    return this.#vector;
  }

  joined(joined: Joined): Promise<void> | undefined {
    const { document, vector, updates } = joined;
    if (document !== 0) this.#send({ type: "update", bytes: stampOf(document) });
    this.#vector = vector;
    this.#canWrite = joined.canWrite;
    this.#askForMissing();
    this.#send({ type: "missing", bytes: updates[0]! });
    this.#hasJoined = true;
    if (this.#own !== undefined) this.#renew(this.#own);
    return this.news({ ...joined, updates: [] });
  }

  news({ updates, awareness, canWrite }: DocumentNews): Promise<void> | undefined {
    // The client's next edits build on those that it was not allowed to save.
    if (canWrite && !this.#canWrite) this.#askForMissing();
    this.#canWrite = canWrite;
    for (const bytes of updates) this.#send({ type: "update", bytes });
    if (this.#own === undefined) for (const [client] of awareness) this.#others.add(client);
    // An empty message is sent too, because a client drops a connection that is silent for 30 s.
    if (awareness.length > 0 || updates.length === 0)
      this.#send({ type: "awareness", entries: awareness });
    if (this.#connection.state !== "open" || this.#connection.bufferedBytes <= highWaterBytes)
      return undefined;
    return new Promise((resolve) => (this.#drained = resolve));
  }

  saved(count: number): void {
    this.#queuedCount -= count;
    if (this.#connection.state === "closed" && this.#link?.queuedBytes === 0) this.stop();
  }

  refused(reason: string): void {
    if (this.#connection.bufferedBytes <= highWaterBytes) this.#connection.send(denialOf(reason));
  }

  ended(error: LatticeError, isOfEdit = false): void {
    // A client that may no longer write can reconnect to read.
    if (isOfEdit && error.code === "permission_denied")
      this.#connection.close(closeCodes.tryLater, error.message);
    else closeWith(this.#connection, error);
    this.stop();
  }

  #askForMissing(): void {
    this.#askedCount += 1;
    this.#send({ type: "vector", bytes: this.#vector });
  }

  #receive(message: YjsMessage): void {
    if (message.type === "awareness") for (const entry of message.entries) this.#aware(entry);
    else if (message.type === "vector") this.#begin(message.bytes);
    else if (message.type === "missing" && this.#askedCount > 0) {
      this.#askedCount -= 1;
      this.#isSynced = true;
      if (this.#canWrite) this.#link?.repair(message.bytes);
    } else if (this.#isSynced) this.#edit(message.bytes);
  }

  /**
   * Joins the document on the client's first state vector. Later vectors are ignored, because the
   * client already gets every update.
   */
  #begin(vector: Uint8Array): void {
    if (this.#link !== undefined) return;
    const [document = 0, other] = stampsIn(vector);
    this.#timer.cancel();
    this.#vector = vector;
    this.#link = new DocumentLink(this.#platform, this.#ask, this, document);
    if (other === undefined) this.#link.start();
    else this.ended(rejection("stale"));
  }

  #edit(update: Uint8Array): void {
    const link = this.#link!;
    if (!this.#canWrite) this.refused("you may not edit this document");
    else if (update.length > editorLimits.liveUpdateBytesMax) {
      this.#connection.close(tooLargeCode, "connect again to send so large an update");
    } else if (link.queuedBytes > queuedBytesMax || ++this.#queuedCount > queuedCountMax) {
      this.#connection.close(closeCodes.tryLater, "too many updates are waiting");
    } else link.send(update);
  }

  /**
   * Publishes the client's own awareness (presence) entry, and ignores other clients' entries that
   * it echoes back. The first entry that is not such an echo tells which id is the client's own.
   */
  #aware(entry: AwarenessEntry): void {
    const [client] = entry;
    const isFirst = this.#own === undefined;
    if (isFirst ? this.#isSynced && this.#others.has(client) : client !== this.#own![0]) return;
    this.#own = entry;
    if (!this.#hasJoined) return;
    if (isFirst) this.#renew(entry);
    else this.#link?.tell(entry);
  }

  /**
   * Publishes a rejoining client's awareness (presence) entry. Editors that saw the client leave
   * ignore the entry until its clock increases. This therefore tells the client that its entry was
   * removed, which makes it resend the entry with a higher clock.
   */
  #renew(entry: AwarenessEntry): void {
    this.#link?.tell(entry);
    this.#send({ type: "awareness", entries: [[entry[0], entry[1], "null"]] });
  }

  #send(message: YjsMessage): void {
    this.#connection.send(writeMessage(message));
  }
}
