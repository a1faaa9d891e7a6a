/**
 * Measures how late Node.js runs callbacks, and notices that this process has not read its sockets
 * for a while, because code kept the event loop or the process was paused. Node.js does not say when
 * input arrived, so a heartbeat bounds its age.
 *
 * A slow heartbeat can miss a stall of about its own length. So it is quick while that matters: after
 * the loop has been late or busy for long enough to hide a stall, and while calls with short timeouts
 * arrive. It starts with the first question, so a client, which asks none, has no heartbeat.
 */
import type { LoopDelay } from "../platform.ts";
import { heartbeatMs, onHeartbeat } from "./heartbeat.ts";
import { nodeClock } from "./node-clock.ts";

const quickBeatMs = 20;
/** The heartbeat stays quick for this long, so that it measures a stall that recurs every second. */
const quickMs = 1_500;
/** A stall that the slow heartbeat misses is only a small part of a timeout of this length. */
const longTimeoutMs = 1_000;
/** A heartbeat that is later than this shows a stall. */
const stallMs = 30;
/** An iteration of the event loop that is shorter than this has found no input. */
const emptyPollMs = 0.05;
/** After this many polls and this much time, all input from a stall counts as read. */
const catchUp = { pollCount: 3, ms: 100 } as const;

export class NodeLoopDelay implements LoopDelay {
  #endSlowBeat: (() => void) | undefined;
  #quickBeat: NodeJS.Timeout | undefined;
  #quickUntil = -Infinity;
  /** How long the loop had worked in all at the last slow heartbeat. */
  #busyMs = Infinity;
  #beatAt = Infinity;
  /** When the next heartbeat is expected at the latest. */
  #dueAt = Infinity;
  #worstMs = 0;
  #isClosed = false;
  /** The starts of the stalls whose input is still being read, oldest first. */
  readonly #stalls: number[] = [];

  /** A second has fewer than a hundred heartbeats, so their 99th percentile is the worst one. */
  takeP99(): number {
    this.#start();
    const ms = this.#worstMs;
    this.#worstMs = 0;
    return ms;
  }

  unreadMs(now: number, timeoutMs = 0): number {
    this.#start();
    if (timeoutMs < longTimeoutMs) this.#quicken(now);
    if (this.#stalls.length > 0) return Math.max(0, now - this.#stalls[0]!);
    return now - this.#dueAt > stallMs ? now - this.#beatAt : 0;
  }

  /** Stops the heartbeat. */
  close(): void {
    this.#isClosed = true;
    this.#endSlowBeat?.();
    clearInterval(this.#quickBeat);
    this.#dueAt = Infinity;
  }

  #start(): void {
    if (this.#endSlowBeat !== undefined || this.#isClosed) return;
    this.#endSlowBeat = onHeartbeat(this.#slowBeat);
    this.#expectBeat(nodeClock.now());
  }

  #quicken(now: number): void {
    this.#quickUntil = now + quickMs;
    if (this.#quickBeat !== undefined || this.#isClosed) return;
    this.#quickBeat = setInterval(this.#beat, quickBeatMs).unref();
    if (now <= this.#dueAt) this.#expectBeat(now);
  }

  readonly #slowBeat = (): void => {
    this.#beat();
    const busyMs = nodeClock.busyMs!();
    if (busyMs - this.#busyMs > quickBeatMs + stallMs) this.#quicken(this.#beatAt);
    this.#busyMs = busyMs;
  };

  readonly #beat = (): void => {
    const now = nodeClock.now();
    const lateMs = now - this.#dueAt;
    this.#worstMs = Math.max(this.#worstMs, lateMs);
    if (lateMs > stallMs) {
      this.#catchUp(now);
      this.#quicken(now);
    } else if (now > this.#quickUntil) {
      clearInterval(this.#quickBeat);
      this.#quickBeat = undefined;
    }
    this.#expectBeat(now);
  };

  #expectBeat(now: number): void {
    this.#beatAt = now;
    this.#dueAt = now + (this.#quickBeat === undefined ? heartbeatMs : quickBeatMs);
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
