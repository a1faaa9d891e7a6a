/**
 * Checks whether the node of a link still answers. A connection can die unnoticed: a laptop slept,
 * a NAT forgot it, and messages go nowhere. Transports of Node.js notice that after a while,
 * browsers do not. So the node is probed whenever there is a reason to doubt the connection.
 *
 * The wait for an answer is counted in rounds of a timer, each of which first reads what has
 * arrived. So a pause of this process costs the node one round at most.
 *
 * A busy node is silent too. To tell the two apart, a _scout_ opens a second connection. A node
 * that accepts it has had time to answer on the first.
 *
 * A slow link delivers no message while a large frame crosses it. Node.js sees the bytes of a
 * download arrive. For uploads, and for downloads in browsers, the link gets an _allowance_: the
 * time that the frame needs on a slow link.
 */
import { noop } from "../model/empty.ts";
import type { Platform, Timer } from "../platform/platform.ts";
import type { MessageChannel } from "../transport/message-channel.ts";
import type { Connection, Transport } from "../transport/transport.ts";
import { slowLinkBytesPerSecond, type Message } from "../wire/messages.ts";

const roundMs = 1_000;
/** The scout sets out if nothing arrives for this many rounds after a probe. */
const scoutRounds = 2;
/** A node that does not accept the scout in this time is out of reach, or is about to be replaced. */
const scoutMs = 2_500;
/** A link counts as dead if it delivers nothing for this many rounds after it was doubted. */
const deadRounds = 5;
/** The size of the largest WebSocket ping. A proxy may send pings, so they show nothing of the node. */
const pingBytesMax = 127;
/** The first value of `World.downloadRoundsMax`. */
export const downloadRoundsAtFirst = 15;

export interface World {
  readonly platform: Platform;
  readonly transport: Transport;
  /**
   * The longest allowance for a download while no call's deadline limits the wait. It doubles
   * whenever it is used up, so a slow download succeeds in the end.
   */
  downloadRoundsMax: number;
}

export class LivenessProbe {
  readonly #world: World;
  readonly #address: string;
  readonly #channel: MessageChannel;
  readonly #changed: (isDead: boolean) => void;
  /** For each unanswered probe, the rounds that a slow link needs for the upload before it. */
  readonly #uploads: number[] = [];
  /** Whether the node has announced a large frame, which has not arrived yet. */
  isDownloading = false;
  /** The allowance for that frame, in rounds. */
  #download = 0;
  /** The timer of the current round; `undefined` unless the probe is waiting for a message. */
  #timer: Timer | undefined;
  #roundCount = 0;
  #scout: Connection | undefined;
  /** The round from which the link counts as silent; `Infinity` until the scout is back. */
  #silentFrom = Infinity;
  /** The round from which the link counts as dead; `Infinity` without a doubt. */
  #deadFrom = Infinity;
  /** The number of calls of `checkQuiet` since the last message. */
  #quietCount = 0;

  /** @param changed called in each round of a stall, and when the stall ends */
  constructor(
    world: World,
    address: string,
    channel: MessageChannel,
    changed: (isDead: boolean) => void,
  ) {
    this.#world = world;
    this.#address = address;
    this.#channel = channel;
    this.#changed = changed;
  }

  /** Whether the node is a round late. It may only be busy, or a large frame may be under way. */
  get isStalled(): boolean {
    return this.#roundCount > 0;
  }

  /** Whether the node is later than a slow link or a busy node would explain. */
  get isSilent(): boolean {
    return this.#roundCount >= this.#silentFrom;
  }

  get #allowance(): number {
    return this.#download + (this.#uploads[0] ?? 0);
  }

  /**
   * Records that a message arrived, which proves that the node is alive.
   * @param hasCalls whether calls are in flight on the link
   */
  heard(message: Message, hasCalls: boolean): void {
    const { type } = message;
    if (type === "echo" && message.reply) this.#uploads.shift();
    this.isDownloading = type === "large";
    this.#download =
      type === "large" && this.#channel.receivedBytes === undefined
        ? Math.min(roundsFor(message.bytes), hasCalls ? Infinity : this.#world.downloadRoundsMax)
        : 0;
    this.#endWait();
  }

  #endWait(): void {
    this.#quietCount = 0;
    if (this.#timer === undefined) return;
    const wasLate = this.isStalled;
    this.#roundCount = 0;
    this.#deadFrom = this.#silentFrom = Infinity;
    this.stop();
    if (wasLate) this.#changed(false);
  }

  /** Probes the node if nothing has arrived since the last check. */
  checkQuiet(): void {
    if (++this.#quietCount === 2) this.#ask();
  }

  /**
   * Probes the node, and gives the connection up if it does not answer.
   * @param isUrgent whether a call has missed its deadline, after which there is no allowance
   */
  doubt(isUrgent: boolean): void {
    const from = Math.max(this.#roundCount, isUrgent ? 0 : this.#allowance);
    this.#deadFrom = Math.min(this.#deadFrom, from + deadRounds);
    this.#ask();
  }

  /**
   * Asks the node for a sign of life. One after each part of an upload shows its progress.
   * @param bytes the size of that part
   */
  probe(bytes = 0): void {
    this.#uploads.push(roundsFor(bytes));
    this.#channel.send({ type: "echo", reply: false });
  }

  stop(): void {
    this.#timer?.cancel();
    this.#scout?.terminate();
    this.#timer = this.#scout = undefined;
  }

  #ask(): void {
    if (this.#timer !== undefined) return;
    this.probe();
    this.#beginRound();
  }

  #beginRound(): void {
    const world = this.#world;
    const { timers } = world.platform;
    const receivedBytes = this.#channel.receivedBytes ?? 0;
    const timer = timers.after(roundMs, () => {
      timers.afterPoll(() => {
        if (timer !== this.#timer) return;
        if ((this.#channel.receivedBytes ?? 0) > receivedBytes + pingBytesMax)
          return this.#endWait();
        const round = ++this.#roundCount;
        this.#beginRound();
        if (round === this.#download && round === world.downloadRoundsMax)
          world.downloadRoundsMax *= 2;
        if (round === this.#allowance + scoutRounds) this.#sendScout();
        this.#changed(round >= this.#deadFrom);
      });
    });
    this.#timer = timer;
  }

  #sendScout(): void {
    const handlers = {
      open: () => scout.terminate(),
      frame: noop,
      close: () => {
        // The node's answer gets one more whole round.
        if (scout === this.#scout) this.#silentFrom = this.#roundCount + 2;
      },
    };
    const scout: Connection = this.#world.transport.dial(this.#address, handlers, {
      timeoutMs: scoutMs,
    });
    this.#scout = scout;
  }
}

function roundsFor(bytes: number): number {
  return Math.floor(bytes / slowLinkBytesPerSecond);
}
