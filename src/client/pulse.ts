/**
 * Checks whether the node of a link still answers. A connection can die unnoticed: a laptop slept,
 * a phone changed its network, and messages go nowhere. Transports of Node.js notice that after a
 * while, browsers do not. So the node is asked whenever there is a reason to doubt the connection.
 */
import type { Timer, Timers } from "../platform/platform.ts";
import type { MessageChannel } from "../transport/message-channel.ts";
import type { Message } from "../wire/messages.ts";

/** The connection counts as dead if nothing arrives within this time after a probe. */
const answerMs = 5_000;
/** A quiet node counts as stalled if nothing arrives within this time after a probe. */
const stalledMs = 1_000;

/**
 * A deliberately invalid watch request, used as a liveness probe for nodes of protocol version 7,
 * which accept no echo from clients. A node's refusal proves that it is alive.
 */
const watchOfNothing: Message = {
  type: "watch",
  id: 0,
  partition: 0,
  functionName: "",
  key: "",
  field: "",
  query: false,
  input: new Uint8Array(0),
  resume: "",
};

export class Pulse {
  readonly #timers: Timers;
  readonly #channel: MessageChannel;
  readonly #died: () => void;
  /** The timeout of the current probe; `undefined` if none is pending. */
  #timer: Timer | undefined;
  #hasHeard = false;
  /** The number of calls of `checkQuiet` since the last message. */
  #quietCount = 0;
  #stallTimer: Timer | undefined;
  /** Whether the node is late in answering `checkQuiet`. It may only be busy, so its link stays open. */
  isStalled = false;

  /** @param died called when the connection is dead */
  constructor(timers: Timers, channel: MessageChannel, died: () => void) {
    this.#timers = timers;
    this.#channel = channel;
    this.#died = died;
  }

  /** Records that a message arrived, which proves that the node is alive. */
  heard(): void {
    this.#hasHeard = true;
    if (this.#quietCount > 1) this.#stallTimer?.cancel();
    this.#quietCount = 0;
    this.isStalled = false;
  }

  /** Probes the node if nothing has arrived since the last check, and calls `stalled` if it is late. */
  checkQuiet(stalled: () => void): void {
    if (++this.#quietCount !== 2) return;
    this.#probe();
    this.#stallTimer = this.#timers.after(stalledMs, () => {
      this.isStalled = true;
      stalled();
    });
  }

  /** Probes the node, unless a probe is already pending. */
  doubt(): void {
    if (this.#timer !== undefined) return;
    this.#hasHeard = false;
    this.#probe();
    this.#timer = this.#timers.after(answerMs, () => {
      // Messages that arrived while this process was paused are read before the verdict.
      this.#timers.afterPoll(this.#judge);
    });
  }

  #probe(): void {
    const isEchoKnown = this.#channel.protocol >= 8;
    this.#channel.send(isEchoKnown ? { type: "echo", reply: false } : watchOfNothing);
  }

  stop(): void {
    this.#stallTimer?.cancel();
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  readonly #judge = (): void => {
    if (this.#timer === undefined) return;
    this.#timer = undefined;
    if (!this.#hasHeard) this.#died();
  };
}
