/**
 * One WebSocket as a `Connection`.
 *
 * `ws` never stops a sender: it buffers whatever the operating system does not take. So waiting
 * bytes are counted here, and above the high-water mark `bufferedBytes` tells the sender to wait
 * for `drain`. A peer is judged by its progress, not by how much was written at once: it is dropped
 * if it reads nothing for long. To see progress, `ws` is given small portions, because it reports a
 * portion only when all of it is written. Silence and progress are measured in rounds of one timer
 * for all connections, not by reading a clock for every frame, so a process that was stopped does
 * not blame its peers for its own pause.
 */
import type { Buffer } from "node:buffer";
import type { WebSocket } from "ws";
import { checkClose, noStatusCode, abnormalCode, unsupportedDataCode } from "../close-code.ts";
import type { SocketWire } from "../exchange.ts";
import type { HttpHeaders } from "../http.ts";
import {
  highWaterBytes,
  lowWaterBytes,
  type CloseReason,
  type Connection,
  type ConnectionHandlers,
} from "../transport.ts";
import { connectionFailure, dialFailure, ending, type Ending } from "./failure.ts";

export interface ConnectionLimits {
  readonly maxBufferedBytes: number;
  /**
   * The number of consecutive checks in which a peer may read nothing before it is disconnected.
   */
  readonly stuckRounds: number;
  readonly silentRounds: number;
  readonly pongRounds: number;
}

/** Frames are passed to `ws` only while it buffers at most this many bytes. */
const givenBytesMax = highWaterBytes;
/** An allowance for the pings and pongs that `ws` may add to its buffer after the last frame. */
const controlBytesMax = 4 * 1024;
/**
 * A peer that seems to read nothing is disconnected after a number of periodic checks. It gets one
 * extra check for every this many pending bytes, because large writes take longer.
 */
const bytesPerRound = 1024 * 1024;
/**
 * A peer whose send buffer exceeds its limit is disconnected after this many checks without
 * progress.
 */
const crowdedRounds = 2;
const frameOptions = { compress: false, fin: true };

export class WebSocketConnection implements Connection, SocketWire {
  readonly remoteAddress: string;
  isProven = false;
  isRelayed = false;
  isPatient = false;
  headers: HttpHeaders | undefined = undefined;
  /** The TCP or TLS socket below the WebSocket, once the upgrade is done. */
  stream: { readonly bytesRead: number } | undefined = undefined;
  readonly #socket: WebSocket;
  readonly #limits: ConnectionLimits;
  readonly #ended: (connection: WebSocketConnection) => void;
  #handlers: ConnectionHandlers;
  #state: Connection["state"];
  /**
   * The reason why the connection ends, set as soon as it is known and reported once the socket has
   * closed.
   */
  #ending: Ending | undefined;
  /**
   * The queue of outgoing frames. Those before index `#next` have already been passed to the `ws`
   * socket.
   */
  #queue: (Uint8Array | string)[] = [];
  #next = 0;
  #queuedBytes = 0;
  /** The arguments of a `closeWith` that waits for the queue. */
  #closeLater: [code: number | undefined, reason: string] | undefined;
  #isAboveHighWater = false;
  #hasProgressed = true;
  #stuckRounds = 0;
  #hasHeard = true;
  /** The value of `receivedBytes` at the latest ping. */
  #pingedBytes = 0;
  #silentRounds = 0;

  constructor(
    socket: WebSocket,
    remoteAddress: string,
    limits: ConnectionLimits,
    ended: (connection: WebSocketConnection) => void,
  ) {
    this.#socket = socket;
    this.remoteAddress = remoteAddress;
    this.#limits = limits;
    this.#ended = ended;
    this.#handlers = unattached;
    this.#state = socket.readyState === socket.OPEN ? "open" : "opening";
    socket.on("message", this.#onMessage);
    socket.on("pong", this.#onHeard);
    socket.on("ping", this.#onHeard);
    socket.on("error", this.#onError);
    socket.on("close", this.#onClose);
    if (this.#state === "opening") socket.on("open", this.#onOpen);
  }

  get state(): Connection["state"] {
    return this.#state;
  }

  get bufferedBytes(): number {
    return this.#socket.bufferedAmount + this.#queuedBytes;
  }

  get receivedBytes(): number {
    return this.stream?.bytesRead ?? 0;
  }

  /**
   * Sets the connection's handlers. The constructor cannot, because `accept` needs the connection
   * in order to create them.
   */
  attach(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
  }

  send(frame: Uint8Array | string): void {
    if (this.#state !== "open") return;
    if (this.#queuedBytes > 0 || this.#socket.bufferedAmount > givenBytesMax) {
      this.#queue.push(frame);
      this.#queuedBytes += frame.length;
      this.#isAboveHighWater = true;
    } else {
      this.#socket.send(frame, frameOptions, this.#onWritten);
      const waiting = this.#socket.bufferedAmount + controlBytesMax;
      if (waiting > highWaterBytes) this.#isAboveHighWater = true;
    }
  }

  /** Passes queued frames to the `ws` socket until it buffers more than `bytesMax` bytes. */
  #giveMore(bytesMax: number): void {
    while (this.#next < this.#queue.length && this.#socket.bufferedAmount <= bytesMax) {
      const frame = this.#queue[this.#next++]!;
      this.#queuedBytes -= frame.length;
      this.#socket.send(frame, frameOptions, this.#onWritten);
    }
    if (2 * this.#next < this.#queue.length) return;
    this.#queue = this.#queue.slice(this.#next);
    this.#next = 0;
  }

  close(code: number, reason: string): void {
    const text = checkClose(code, reason);
    if (this.#state === "opening") this.abandon(ending("closed", reason, code));
    else if (this.#state === "open") {
      this.#giveMore(Infinity);
      this.closeWith(code, text);
    }
  }

  closeWith(code: number | undefined, reason: string): void {
    if (this.#state !== "open") return;
    // The handshake has a time limit, so it begins only when the queue is empty.
    if (this.#queuedBytes > 0) this.#closeLater ??= [code, reason];
    else {
      this.#state = "closing";
      this.#socket.close(code, reason);
    }
  }

  /**
   * Closes the connection because the peer made an error. The local `close` handler gets the same
   * code and reason as the peer.
   */
  refuse(code: number, reason: string): void {
    this.#ending ??= ending("closed", reason, code);
    this.close(code, reason);
  }

  terminate(): void {
    this.abandon(ending("lost", "terminated by this side"));
  }

  /** Drops the connection; `how` is reported to the handler unless a reason is already known. */
  abandon(how: Ending): void {
    if (this.#state === "closed") return;
    this.#ending ??= how;
    this.#state = "closing";
    this.#queue = [];
    this.#queuedBytes = 0;
    this.#socket.terminate();
  }

  /**
   * Checks that the peer is alive and still reading. The transport's timer calls this periodically.
   */
  check(): void {
    if (this.#state !== "open" && this.#state !== "closing") return;
    this.#checkProgress();
    this.#checkSilence();
  }

  #checkProgress(): void {
    const waiting = this.#socket.bufferedAmount;
    if (this.#hasProgressed || waiting === 0) {
      this.#hasProgressed = false;
      this.#stuckRounds = 0;
      return;
    }
    this.#stuckRounds += 1;
    const { maxBufferedBytes, stuckRounds } = this.#limits;
    const all = this.bufferedBytes;
    const isOverdue = this.#stuckRounds >= stuckRounds + waiting / bytesPerRound;
    if (all > maxBufferedBytes && this.#stuckRounds >= crowdedRounds) {
      this.abandon(ending("lost", `dropped: ${all} bytes are waiting and the peer does not read`));
    } else if (isOverdue && !this.isPatient) {
      this.abandon(ending("lost", `dropped: stuck with ${all} bytes waiting`));
    }
  }

  #checkSilence(): void {
    const { silentRounds, pongRounds } = this.#limits;
    if (this.#hasHeard) {
      this.#hasHeard = false;
      this.#silentRounds = 0;
      return;
    }
    this.#silentRounds += 1;
    if (this.#silentRounds >= silentRounds + pongRounds) {
      if (this.receivedBytes === this.#pingedBytes || this.#state !== "open") {
        this.abandon(ending("lost", "dropped: the peer is silent and does not answer a ping"));
        return;
      }
      // The pong waits behind a frame that is still arriving. Further pings keep the peer patient.
      this.#silentRounds = silentRounds;
    }
    if (this.#silentRounds === silentRounds && this.#state === "open") {
      this.#pingedBytes = this.receivedBytes;
      this.#socket.ping();
    }
  }

  readonly #onOpen = (): void => {
    this.#state = "open";
    this.#handlers.open?.();
  };

  readonly #onMessage = (data: Buffer, isBinary: boolean): void => {
    this.#hasHeard = true;
    if (this.#state !== "open") return;
    if (isBinary) {
      // A plain `Uint8Array`, not the `Buffer`, because callers expect `slice` to copy.
      this.#handlers.frame(new Uint8Array(data.buffer, data.byteOffset, data.byteLength));
      return;
    }
    if (this.#handlers.text !== undefined) return this.#handlers.text(data.toString());
    this.#state = "closing";
    this.#ending ??= ending("closed", "the peer sent a text frame", unsupportedDataCode);
    this.#socket.close(unsupportedDataCode, "binary frames only");
  };

  readonly #onHeard = (): void => {
    this.#hasHeard = true;
  };

  readonly #onWritten = (): void => {
    this.#hasProgressed = true;
    if (this.#queuedBytes > 0 && this.#state === "open") {
      // Only a peer that reads can have made room, and its pong may wait behind all this.
      this.#hasHeard = true;
      this.#giveMore(givenBytesMax);
      if (this.#closeLater !== undefined) this.closeWith(...this.#closeLater);
    }
    if (!this.#isAboveHighWater || this.bufferedBytes >= lowWaterBytes) return;
    this.#isAboveHighWater = false;
    if (this.#state === "open") this.#handlers.drain?.();
  };

  readonly #onError = (error: Error): void => {
    this.#ending ??=
      this.#state === "opening" ? dialFailure(this.remoteAddress, error) : connectionFailure(error);
  };

  readonly #onClose = (code: number, reason: Buffer): void => {
    if (this.#state === "closed") return;
    this.#state = "closed";
    const { code: endCode, reason: endReason } = this.#ending ?? handshakeEnding(code, reason);
    this.#ended(this);
    this.#handlers.close(endCode, endReason);
  };
}

function handshakeEnding(code: number, reason: Buffer): Ending {
  if (code === abnormalCode) return ending("lost", "the connection broke");
  const text = reason.toString();
  return ending("closed", text || (code === noStatusCode ? "closed without a code" : ""), code);
}

/** Placeholder handlers until `attach` is called, which must happen before any event arrives. */
const unattached: ConnectionHandlers = {
  frame() {
    throw new Error("a frame came before its connection had handlers");
  },
  close(_code: number, reason: CloseReason) {
    throw new Error(`a connection without handlers ended: ${reason.message}`);
  },
};
