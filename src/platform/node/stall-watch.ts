/**
 * Notices that this process has not read its sockets for a while, because code kept the event loop
 * or the process was paused. Node.js does not say when input arrived, so a heartbeat bounds its age.
 */
import { nodeClock } from "./node-clock.ts";

const beatMs = 20;
/** A longer gap between two heartbeats is a stall. */
const stallMs = 50;
/** An iteration of the event loop that is shorter than this has found no input. */
const emptyPollMs = 0.05;
/** After this many polls and this much time, all input from a stall counts as read. */
const catchUp = { pollCount: 3, ms: 100 } as const;

export class StallWatch {
  #timer: NodeJS.Timeout | undefined;
  #beatAt = Infinity;
  /** The starts of the stalls whose input is still being read, oldest first. */
  readonly #stalls: number[] = [];

  start(): void {
    if (this.#timer !== undefined) return;
    this.#beatAt = nodeClock.now();
    this.#timer = setInterval(() => this.#beat(), beatMs).unref();
  }

  unreadMs(now: number): number {
    if (this.#timer === undefined) this.start();
    const ms = now - (this.#stalls.length > 0 ? this.#stalls[0]! : this.#beatAt);
    return ms > stallMs ? ms : 0;
  }

  close(): void {
    clearInterval(this.#timer);
    this.#beatAt = Infinity;
  }

  #beat(): void {
    const now = nodeClock.now();
    if (now - this.#beatAt > stallMs) this.#catchUp(now);
    this.#beatAt = now;
  }

  /** Remembers a stall until a poll finds no more input. */
  #catchUp(endedAt: number): void {
    this.#stalls.push(this.#beatAt);
    const polled = (count: number, lastAt: number): void => {
      const now = nodeClock.now();
      const isEnough = count >= catchUp.pollCount && now - endedAt > catchUp.ms;
      if (isEnough || now - lastAt < emptyPollMs) this.#stalls.shift();
      else setImmediate(polled, count + 1, now);
    };
    setImmediate(polled, 1, -Infinity);
  }
}
