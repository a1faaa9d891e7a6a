/**
 * One direction of a connection in memory, and the path between hosts that it takes.
 *
 * A path behaves like TCP over a network that can break: data arrives complete and in order, after
 * a delay, no faster than the bandwidth. While the path is cut, nothing arrives and there is no
 * error. When it heals, the held-back data arrives in order, as if retransmitted by TCP. A path
 * that drops large frames holds back each connection in the same way, from its first large frame
 * on.
 */
import { LatticeError } from "../model/error.ts";
import { randomBelow, type Random } from "../model/random.ts";
import type { Clock, Timer, Timers } from "../platform/platform.ts";

/**
 * The delay and bandwidth of a simulated network path. The delay is drawn again for every frame.
 */
export interface LinkModel {
  /** One-way delay in milliseconds. */
  readonly delayMs: (random: Random) => number;
  /** The bandwidth of each connection on the path. */
  readonly bytesPerMs: number;
}

/** A local network: 0.1 to 0.3 ms one way, 1 GB/s. */
export const fastLink: LinkModel = Object.freeze({
  delayMs: (random: Random) => 0.1 + 0.2 * random(),
  bytesPerMs: 1_000_000,
});

/** Bytes that the operating systems of both ends buffer before `bufferedBytes` grows. */
const systemBufferBytes = 512 * 1024;

/** The path from one host to another, shared by all their connections. */
export class MemoryPath {
  model: LinkModel;
  readonly #held = new Set<MemoryPipe>();
  #isCut = false;
  #frameBytesMax = Infinity;

  constructor(model: LinkModel) {
    this.model = model;
  }

  get isCut(): boolean {
    return this.#isCut;
  }

  /** Blocks the path. Only data that is already in flight still arrives. */
  cut(): void {
    this.#isCut = true;
  }

  dropFramesAbove(bytes: number): void {
    this.#frameBytesMax = bytes;
  }

  passes(item: PipeItem): boolean {
    return !this.#isCut && bytesOf(item) <= this.#frameBytesMax;
  }

  heal(): void {
    this.#isCut = false;
    this.#frameBytesMax = Infinity;
    const held = [...this.#held];
    this.#held.clear();
    for (const pipe of held) pipe.release();
  }

  hold(pipe: MemoryPipe): void {
    this.#held.add(pipe);
  }

  forget(pipe: MemoryPipe): void {
    this.#held.delete(pipe);
  }
}

export type PipeItem =
  | { readonly type: "frame"; readonly frame: Uint8Array; readonly sent: Uint8Array | undefined }
  | { readonly type: "opened" | "ping" | "pong" | "reset" }
  | { readonly type: "close" | "closed"; readonly code: number; readonly reason: string };

export interface PipeOptions {
  readonly clock: Clock;
  readonly random: Random;
  readonly path: MemoryPath;
  /**
   * Returns the receiving host's timers. Called for every delivery, because they change if the host
   * dies.
   */
  readonly timers: () => Timers;
  readonly deliver: (item: PipeItem) => void;
}

interface Flight {
  readonly item: PipeItem;
  readonly timer: Timer;
  readonly arrivesAt: number;
  readonly bytesPerMs: number;
}

export class MemoryPipe {
  readonly #options: PipeOptions;
  #flying: Flight[] = [];
  #held: PipeItem[] = [];
  #undeliveredBytes = 0;
  #deliveredBytes = 0;
  #lineFreeAt = 0;
  #arrivesAt = 0;
  #isSilent = false;
  /** The number of frames delivered so far, used to detect a stuck peer. */
  deliveredCount = 0;

  constructor(options: PipeOptions) {
    this.#options = options;
  }

  get bufferedBytes(): number {
    return Math.max(0, this.#undeliveredBytes - systemBufferBytes);
  }

  /** The bytes that have arrived so far, including the first part of a frame that is under way. */
  get arrivedBytes(): number {
    const next = this.#flying[0];
    if (next === undefined) return this.#deliveredBytes;
    const missing = Math.max(0, next.arrivesAt - this.#options.clock.now()) * next.bytesPerMs;
    return this.#deliveredBytes + Math.max(0, Math.floor(bytesOf(next.item) - missing));
  }

  push(item: PipeItem): void {
    this.#undeliveredBytes += bytesOf(item);
    const { path } = this.#options;
    if (this.#isSilent) return;
    if (this.#held.length > 0 || !path.passes(item)) {
      this.#held.push(item);
      path.hold(this);
    } else {
      this.#depart(item);
    }
  }

  /** Loses for good all data that is not yet in flight. The sender's buffer fills up with it. */
  silence(): void {
    this.#isSilent = true;
    this.#held = [];
  }

  /** Sends the items that were queued while the simulated network path was blocked. */
  release(): void {
    const held = this.#held;
    this.#held = [];
    for (const item of held) this.#depart(item);
  }

  /**
   * Simulates the sender's death: drops all data queued behind a blocked network path, and a random
   * tail of the data in flight.
   */
  truncate(): void {
    const { random, path } = this.#options;
    const lost = this.#flying.splice(randomBelow(random, this.#flying.length + 1));
    for (const { item, timer } of lost) {
      timer.cancel();
      this.#undeliveredBytes -= bytesOf(item);
    }
    for (const item of this.#held) this.#undeliveredBytes -= bytesOf(item);
    this.#held = [];
    path.forget(this);
  }

  /** Drops all undelivered data, as when the receiver dies. */
  clear(): void {
    for (const { timer } of this.#flying) timer.cancel();
    this.#flying = [];
    this.#held = [];
    this.#undeliveredBytes = 0;
    this.#options.path.forget(this);
  }

  #depart(item: PipeItem): void {
    const { clock, random, path, timers } = this.#options;
    const now = clock.now();
    const { delayMs, bytesPerMs } = path.model;
    this.#lineFreeAt = Math.max(now, this.#lineFreeAt) + bytesOf(item) / bytesPerMs;
    this.#arrivesAt = Math.max(this.#arrivesAt, this.#lineFreeAt + delayMs(random));
    const timer = timers().after(this.#arrivesAt - now, this.#arrive);
    this.#flying.push({ item, timer, arrivesAt: this.#arrivesAt, bytesPerMs });
  }

  /**
   * Delivers the oldest item in flight, regardless of which timer fired, because timers due at the
   * same time may fire in any order.
   */
  readonly #arrive = (): void => {
    const flight = this.#flying.shift();
    if (flight === undefined) return;
    const { item } = flight;
    this.#undeliveredBytes -= bytesOf(item);
    if (item.type === "frame") {
      this.deliveredCount += 1;
      this.#deliveredBytes += item.frame.length;
      checkUnchanged(item.frame, item.sent);
    }
    this.#options.deliver(item);
  };
}

/**
 * Throws if `frame` was modified after it was sent. Real connections do not copy the buffer, so
 * such a write would corrupt the frame.
 */
function checkUnchanged(frame: Uint8Array, sent: Uint8Array | undefined): void {
  if (sent === undefined) return;
  let index = 0;
  while (index < frame.length && frame[index] === sent[index]) index += 1;
  if (index === frame.length) return;
  throw new LatticeError(
    "internal",
    `a frame of ${frame.length} bytes was written to after it was sent, at byte ${index}`,
  );
}

function bytesOf(item: PipeItem): number {
  return item.type === "frame" ? item.frame.length : 0;
}
