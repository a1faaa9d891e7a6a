/**
 * One connection seen as a stream of messages. Messages sent during one turn of the event loop are
 * combined into one frame, or a few large ones: batching gains more than any codec. All decoding
 * happens here, so invalid bytes never reach other code: they close the connection with a code that
 * states the reason.
 */
import type { Timers } from "../platform/platform.ts";
import type { CallKeys } from "../wire/codecs/field.ts";
import {
  LinkDecoder,
  LinkEncoder,
  newestProtocol,
  type FrameLimits,
} from "../wire/codecs/link-codec.ts";
import type { EncodedTable } from "../wire/codecs/encoded-table.ts";
import type { LinkKind } from "../wire/link-rules.ts";
import type { CallMessage, Message } from "../wire/messages.ts";
import type { HttpHeaders } from "./http.ts";
import {
  highWaterBytes,
  type CloseReason,
  type Connection,
  type ConnectionHandlers,
  type Transport,
} from "./transport.ts";

/** A frame with so many messages is sent before the turn of the event loop ends. */
const batchMessagesMax = 256;
/**
 * So many answers to one frame are sent as soon as that frame has been processed, so that the other
 * end can work on them while this one processes the next frame. Fewer wait for the end of the turn,
 * because an extra frame would cost more than it gains.
 */
const answersWorthAFrame = 32;
/**
 * Calls are passed on together so that their waits for memory overlap. With more, what was fetched
 * for the last has left the processor's nearest caches again before it runs.
 */
const callsTogetherMax = 16;

export interface MessageHandlers {
  /** Only for dialled channels. */
  open?(): void;
  message(message: Message): void;
  /** A few consecutive calls of a frame; without this handler each is passed to `message`. */
  readonly calls?: ((calls: readonly CallMessage[]) => void) | undefined;
  /** Called exactly once. */
  closed(code: number, reason: CloseReason): void;
  /** The peer has caught up after `bufferedBytes` had been above the high-water mark. */
  drain?(): void;
}

export interface ChannelOptions {
  readonly timers: Timers;
  readonly limits: FrameLimits;
  /** The table in which incoming calls find their `keySlot`. */
  readonly keys?: CallKeys;
  readonly handlers: MessageHandlers;
}

export class MessageChannel {
  readonly #timers: Timers;
  readonly #handlers: MessageHandlers;
  readonly #agreed = newestProtocol();
  readonly #encoder: LinkEncoder;
  readonly #decoder: LinkDecoder;
  /** Calls of the frame that is being read, to be passed on together. */
  #calls: CallMessage[] = [];
  readonly #receive = (message: Message): void => {
    if (message.type === "call" && this.#handlers.calls !== undefined) {
      this.#calls.push(message);
      if (this.#calls.length === callsTogetherMax) this.#handOver();
    } else {
      this.#handOver();
      this.#handlers.message(message);
    }
  };
  readonly #flush = (): void => {
    this.flush();
  };
  /** The handlers for the transport. */
  readonly #events: ConnectionHandlers = {
    open: () => this.#handlers.open?.(),
    frame: (frame) => {
      this.#decode(frame);
    },
    close: (code, reason) => {
      this.#handlers.closed(code, reason);
    },
    drain: () => this.#handlers.drain?.(),
    isKnown: () => this.isKnown,
  };
  /** False while it is being found out who is at the other end; see `ConnectionHandlers`. */
  isKnown = true;
  #connection: Connection | undefined;
  #flushDue = false;
  /** Messages since the last frame. */
  #batched = 0;

  private constructor(options: ChannelOptions) {
    this.#timers = options.timers;
    this.#handlers = options.handlers;
    this.#encoder = new LinkEncoder(options.limits, this.#agreed);
    this.#decoder = new LinkDecoder(options.limits, options.keys, this.#agreed);
  }

  /** Opens a connection to `address`; the outcome arrives through the handlers. */
  static dial(
    transport: Transport,
    address: string,
    options: ChannelOptions & { readonly timeoutMs?: number },
  ): MessageChannel {
    const channel = new MessageChannel(options);
    channel.#connection = transport.dial(address, channel.#events, {
      maxFrameBytes: options.limits.maxFrameBytes,
      ...(options.timeoutMs === undefined ? {} : { timeoutMs: options.timeoutMs }),
    });
    return channel;
  }

  /** Takes over an accepted connection; `events` goes back to the transport. */
  static accept(
    connection: Connection,
    options: ChannelOptions,
  ): { readonly channel: MessageChannel; readonly events: ConnectionHandlers } {
    const channel = new MessageChannel(options);
    channel.#connection = connection;
    return { channel, events: channel.#events };
  }

  get isOpen(): boolean {
    return this.#connection?.state === "open";
  }

  get remoteAddress(): string {
    return this.#connection?.remoteAddress ?? "";
  }

  /** See `Connection`. */
  get isProven(): boolean {
    return this.#connection?.isProven === true;
  }

  /** See `Connection`. */
  get isRelayed(): boolean {
    return this.#connection?.isRelayed === true;
  }

  /** See `Connection`. */
  get headers(): HttpHeaders {
    return this.#connection?.headers ?? {};
  }

  /** The protocol version that the handshake agreed on. */
  get protocol(): number {
    return this.#agreed.protocol;
  }

  /** Number of messages that wait for the end of this turn. */
  get batchedCount(): number {
    return this.#batched;
  }

  /** Bytes not yet passed to the operating system, including this turn's batch. */
  get bufferedBytes(): number {
    return this.#encoder.pendingBytes + (this.#connection?.bufferedBytes ?? 0);
  }

  /** Whether it takes more now; if not, `drain` is called when it does. */
  hasRoom(): boolean {
    if (this.bufferedBytes <= highWaterBytes) return true;
    // `drain` is only called for bytes that are in the connection itself.
    this.flush();
    return this.bufferedBytes <= highWaterBytes;
  }

  /**
   * Sets the kind of this channel after the handshake, for both directions. The codec follows hello
   * and welcome automatically, but a welcome does not state which channel it is for.
   */
  become(kinds: { readonly incoming: LinkKind; readonly outgoing: LinkKind }): void {
    this.#decoder.become(kinds.incoming);
    this.#encoder.become(kinds.outgoing);
  }

  /** Whose calls arrive from now on, on a client's channel; nobody's before that. */
  set principal(id: string) {
    this.#decoder.principal = id;
  }

  /**
   * Adds a message to this turn's frame. Dropped when the connection is not open.
   * @throws LatticeError `too_large`, `invalid_argument` for a message that is not allowed on this
   *   channel; nothing is sent, and the channel stays usable
   */
  send(message: Message): void {
    if (this.#connection?.state !== "open") return;
    this.#encoder.write(message);
    this.#wrote();
  }

  /**
   * Adds a table that was encoded for many channels.
   * @throws LatticeError `too_large` as `send` does
   */
  sendTable(table: EncodedTable): void {
    if (this.#connection?.state !== "open") return;
    this.#encoder.writeTable(table);
    this.#wrote();
  }

  #wrote(): void {
    this.#batched += 1;
    if (this.#batched >= batchMessagesMax) this.#sendBatch();
    if (this.#flushDue) return;
    this.#flushDue = true;
    this.#timers.defer(this.#flush);
  }

  /** Sends waiting messages now instead of at the end of this turn. */
  flush(): void {
    this.#flushDue = false;
    this.#sendBatch();
  }

  #sendBatch(): void {
    this.#batched = 0;
    const connection = this.#connection;
    if (connection === undefined) return;
    for (let frame = this.#encoder.take(); frame !== undefined; frame = this.#encoder.take()) {
      connection.send(frame);
    }
  }

  /** Sends waiting messages, then closes with a handshake. */
  close(code: number, reason: string): void {
    this.flush();
    this.#connection?.close(code, reason);
  }

  /** Drops the connection now. */
  terminate(): void {
    this.#connection?.terminate();
  }

  #handOver(): void {
    if (this.#calls.length === 0) return;
    const calls = this.#calls;
    this.#calls = [];
    this.#handlers.calls?.(calls);
  }

  #decode(frame: Uint8Array): void {
    const advice = this.#decoder.decode(frame, this.#receive);
    this.#handOver();
    if (this.#batched >= answersWorthAFrame) this.#sendBatch();
    if (advice !== undefined) this.close(advice.code, advice.reason);
  }
}
