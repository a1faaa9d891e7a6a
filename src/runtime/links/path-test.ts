/**
 * The last step of a control channel's handshake: both ends prove that their large packets arrive.
 * With a wrong MTU, small packets pass and large ones vanish, so a node would answer all probes and
 * still get no work done. Such a path never becomes a link, and the cluster treats it like a cut
 * cable. Routers pad their hellos for the same reason (ISO 10589, IS-IS).
 *
 * Each end sends padding, and answers the other's padding with an echo. That echo travels behind its
 * sender's own padding, so it proves both directions. A slow path passes, because the test goes on
 * for as long as bytes arrive.
 */
import type { Timer, Timers } from "../../platform/platform.ts";
import type { MessageChannel } from "../../transport/message-channel.ts";
import type { Message } from "../../wire/messages.ts";
import type { LinkChannel } from "./peer-link.ts";

/** More than a jumbo frame holds, and less than TCP sends without waiting for an acknowledgment. */
const padding = new Uint8Array(10 * 1024);
const lookMs = 1_000;
/**
 * The test fails after this many looks in a row at which no byte has arrived. That is sooner than a
 * dial ends, so the accepting end reports the failure even if its welcome was lost with its padding.
 */
const quietLooksMax = 4;

export interface PathTestOptions {
  readonly timers: Pick<Timers, "after">;
  passed(): void;
  /** Called when the time is up. The channel is then dropped. */
  failed(): void;
}

export class PathTest {
  readonly #channel: MessageChannel;
  readonly #options: PathTestOptions;
  #timer: Timer;
  #hasPadding = false;

  /** Starts the test on a channel that has just been welcomed, if that channel needs one. */
  static start(
    channel: MessageChannel,
    kind: LinkChannel,
    options: PathTestOptions,
  ): PathTest | undefined {
    if (kind === "control") return new PathTest(channel, options);
    options.passed();
    return undefined;
  }

  private constructor(channel: MessageChannel, options: PathTestOptions) {
    this.#channel = channel;
    this.#options = options;
    // The welcome leaves in a frame of its own, so that it is not lost with the padding.
    channel.flush();
    channel.send({ type: "padding", bytes: padding });
    this.#timer = this.#lookSoon(0);
  }

  #lookSoon(quietLooks: number): Timer {
    const channel = this.#channel;
    const { receivedBytes } = channel;
    return this.#options.timers.after(lookMs, () => {
      if (channel.receivedBytes !== receivedBytes) {
        // The other end cannot see that its padding is still arriving, so it is sent a sign.
        if (!this.#hasPadding) channel.send({ type: "echo", reply: false });
        this.#timer = this.#lookSoon(0);
      } else if (quietLooks + 1 < quietLooksMax) this.#timer = this.#lookSoon(quietLooks + 1);
      else {
        this.#options.failed();
        channel.terminate();
      }
    });
  }

  /** Takes the channel's messages until the test has passed. */
  receive(message: Message): void {
    if (message.type === "padding") {
      this.#hasPadding = true;
      this.#channel.send({ type: "echo", reply: true });
    } else if (message.type === "echo" && message.reply) {
      this.cancel();
      this.#options.passed();
    }
  }

  /** Ends the test without a result, because the channel has closed. */
  cancel(): void {
    this.#timer.cancel();
  }
}
