/**
 * One end of a connection in memory. It behaves like a real one: the same water marks and limits,
 * pings on silence, a closing handshake with a time limit, and handlers that are never called from
 * within its own methods.
 */
import type { Clock, Timer, Timers } from "../platform/platform.ts";
import { abnormalCode, checkClose, tooLargeCode } from "./close-code.ts";
import { closeTimeoutMs, pongTimeoutMsDefault, silentMsDefault, stuckMsDefault } from "./limits.ts";
import type { MemoryPipe, PipeItem } from "./memory-pipe.ts";
import {
  highWaterBytes,
  lowWaterBytes,
  type CloseReason,
  type Connection,
  type ConnectionHandlers,
} from "./transport.ts";

/** The maximum size in bytes of a connection's first frame and of its later frames. */
export interface FrameBytesMax {
  readonly first: number;
  readonly later: number;
}

export interface MemoryEndOptions {
  readonly clock: Clock;
  readonly timers: Timers;
  readonly remoteAddress: string;
  readonly frameBytesMax: FrameBytesMax;
  /** Whether to check that a frame is not modified after it was sent. */
  readonly verifyFrames: boolean;
  readonly ended: (end: MemoryConnection) => void;
}

export class MemoryConnection implements Connection {
  readonly remoteAddress: string;
  isPatient = false;
  readonly #options: MemoryEndOptions;
  #handlers: ConnectionHandlers | undefined;
  #out: MemoryPipe | undefined;
  #peer: MemoryConnection | undefined;
  #state: Connection["state"] = "opening";
  #hasOpened = false;
  /** The size limit for the next incoming frame. */
  #frameBytesMax: number;
  #isAboveHighWater = false;
  #heardAt = 0;
  #aliveTimer: Timer | undefined;
  #stuckTimer: Timer | undefined;
  /** The timer that aborts a connection attempt or a close handshake that takes too long. */
  #limitTimer: Timer | undefined;

  constructor(options: MemoryEndOptions) {
    this.#options = options;
    this.remoteAddress = options.remoteAddress;
    this.#frameBytesMax = options.frameBytesMax.first;
  }

  get state(): Connection["state"] {
    return this.#state;
  }

  get bufferedBytes(): number {
    return this.#out?.bufferedBytes ?? 0;
  }

  get receivedBytes(): number {
    return this.#peer === undefined ? 0 : (this.#peer.#out?.arrivedBytes ?? 0);
  }

  /** @internal Joins this end of the connection to its peer, through the outgoing pipe. */
  connect(out: MemoryPipe, peer: MemoryConnection): void {
    this.#out = out;
    this.#peer = peer;
  }

  /** @internal Sets the handlers that receive this connection's events. */
  attach(handlers: ConnectionHandlers): void {
    this.#handlers = handlers;
  }

  /** @internal Marks the connection as open, and starts its keep-alive checks. */
  open(): void {
    this.#state = "open";
    this.#hasOpened = true;
    this.#heardAt = this.#options.clock.now();
    this.#limitTimer?.cancel();
    this.#watchSilence(silentMsDefault);
  }

  /** @internal Gives up dialling after `timeoutMs`. */
  limitDial(timeoutMs: number): void {
    this.#limitTimer = this.#options.timers.after(timeoutMs, () => {
      this.end(abnormalCode, {
        type: "unreachable",
        message: `${this.remoteAddress}: no answer in ${timeoutMs} ms`,
      });
    });
  }

  send(frame: Uint8Array): void {
    if (this.#state !== "open" || this.#out === undefined) return;
    const { verifyFrames } = this.#options;
    // The receiver gets a copy, as from a real network.
    this.#out.push({
      type: "frame",
      frame: new Uint8Array(frame),
      sent: verifyFrames ? frame : undefined,
    });
    const waiting = this.#out.bufferedBytes;
    if (waiting > highWaterBytes) this.#isAboveHighWater = true;
    if (waiting > 0 && this.#stuckTimer === undefined) this.#watchProgress();
  }

  close(code: number, reason: string): void {
    const text = checkClose(code, reason);
    if (this.#state === "opening") {
      this.#endSoon(code, { type: "closed", message: text });
    } else if (this.#state === "open") {
      this.#state = "closing";
      this.#out?.push({ type: "close", code, reason: text });
      this.#limitTimer = this.#options.timers.after(closeTimeoutMs, () => {
        this.#out?.push({ type: "reset" });
        this.end(abnormalCode, { type: "lost", message: "the close handshake took too long" });
      });
    }
  }

  terminate(): void {
    this.#drop("terminated by this side");
  }

  /** @internal Ends the connection, and calls its `close` handler once. */
  end(code: number, reason: CloseReason): void {
    const handlers = this.#handlers;
    if (this.#state === "closed") return;
    // The other end may have accepted already, and must learn that the dial was abandoned.
    if (!this.#hasOpened) this.#out?.push({ type: "reset" });
    this.abandon();
    handlers?.close(code, reason);
  }

  /** @internal Ends the connection without calling any handler, as when its process dies. */
  abandon(): void {
    this.#state = "closed";
    this.#aliveTimer?.cancel();
    this.#stuckTimer?.cancel();
    this.#limitTimer?.cancel();
    this.#handlers = undefined;
    this.#options.ended(this);
  }

  /** @internal Handles a frame or control signal from the other end. */
  receive(item: PipeItem): void {
    if (this.#state === "closed") return;
    this.#heardAt = this.#options.clock.now();
    switch (item.type) {
      case "frame":
        this.#receiveFrame(item.frame);
        break;
      case "opened":
        if (this.#state !== "opening") break;
        this.open();
        this.#handlers?.open?.();
        break;
      case "ping":
        this.#out?.push({ type: "pong" });
        break;
      case "pong":
        break;
      case "reset":
        this.end(abnormalCode, { type: "lost", message: "the connection broke" });
        break;
      case "close":
        this.#out?.push({ type: "closed", code: item.code, reason: item.reason });
        this.end(item.code, { type: "closed", message: item.reason });
        break;
      case "closed":
        this.end(item.code, { type: "closed", message: item.reason });
        break;
    }
  }

  /**
   * @internal Called when the peer has read a frame. Signals `drain` once a full buffer has room
   *   again.
   */
  drained(): void {
    if (!this.#isAboveHighWater || this.bufferedBytes >= lowWaterBytes) return;
    this.#isAboveHighWater = false;
    // This uses the host's own timers, because the host may be paused or dead.
    this.#options.timers.after(0, () => {
      if (this.#state === "open") this.#handlers?.drain?.();
    });
  }

  #receiveFrame(frame: Uint8Array): void {
    this.#peer?.drained();
    if (this.#state !== "open") return;
    if (frame.length <= this.#frameBytesMax) {
      this.#frameBytesMax = this.#options.frameBytesMax.later;
      this.#handlers?.frame(frame);
      return;
    }
    this.#out?.push({ type: "close", code: tooLargeCode, reason: "" });
    this.end(tooLargeCode, { type: "closed", message: "the peer sent a frame above the limit" });
  }

  #drop(message: string): void {
    if (this.#state === "closed") return;
    if (this.#hasOpened) this.#out?.push({ type: "reset" });
    this.#endSoon(abnormalCode, { type: "lost", message });
  }

  #endSoon(code: number, reason: CloseReason): void {
    this.#state = "closing";
    this.#options.timers.defer(() => {
      this.end(code, reason);
    });
  }

  #watchSilence(delayMs: number): void {
    const { clock, timers } = this.#options;
    this.#aliveTimer = timers.after(delayMs, () => {
      const silentMs = clock.now() - this.#heardAt;
      if (silentMs < silentMsDefault) {
        this.#watchSilence(silentMsDefault - silentMs);
        return;
      }
      this.#ping();
    });
  }

  /** Drops the connection unless the peer answers in time, or a frame is still arriving. */
  #ping(): void {
    const { clock, timers } = this.#options;
    this.#out?.push({ type: "ping" });
    const [pingedAt, pingedBytes] = [clock.now(), this.receivedBytes];
    this.#aliveTimer = timers.after(pongTimeoutMsDefault, () => {
      if (this.#heardAt > pingedAt) this.#watchSilence(silentMsDefault);
      else if (this.receivedBytes > pingedBytes) this.#ping();
      else this.#drop("dropped: the peer is silent and does not answer a ping");
    });
  }

  #watchProgress(): void {
    const out = this.#out;
    const deliveredCount = out?.deliveredCount;
    this.#stuckTimer = this.#options.timers.after(stuckMsDefault, () => {
      this.#stuckTimer = undefined;
      if (out === undefined || out.bufferedBytes === 0 || this.isPatient) return;
      if (out.deliveredCount === deliveredCount) this.#drop("dropped: stuck");
      else this.#watchProgress();
    });
  }
}
