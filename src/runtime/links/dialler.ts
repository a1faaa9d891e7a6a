/**
 * Dials addresses and completes the handshake. At most one attempt per address and channel is
 * running; failed ones are retried with full-jitter exponential back-off (Brooker 2015).
 */
import { fullJitterMs, type BackOff } from "../../model/back-off.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Platform, Timer } from "../../platform/platform.ts";
import { MessageChannel, type MessageHandlers } from "../../transport/message-channel.ts";
import type { CloseReason, Transport } from "../../transport/transport.ts";
import { closeCodes } from "../../wire/close-codes.ts";
import { nodeFrameLimits } from "../../wire/codecs/node-codecs.ts";
import type { Message, NodeIdentity, RefusedMessage, WelcomeMessage } from "../../wire/messages.ts";
import { helloFor, type LocalIdentity } from "./handshake.ts";
import { PathTest } from "./path-test.ts";
import type { LinkChannel } from "./peer-link.ts";

const dialBackOff: BackOff = { baseMs: 100, maxMs: 10_000 };
/** The short first back-off for a peer that accepted the connection and then hung up. */
const hungUpBackOff: BackOff = { baseMs: 10, maxMs: 10 };
/** The time limit for connecting and receiving the answer to hello. */
const dialTimeoutMs = 5_000;

export type DialOutcome =
  | {
      readonly type: "welcomed";
      readonly kind: LinkChannel;
      readonly peer: NodeIdentity;
      readonly features: readonly string[];
      readonly channel: MessageChannel;
      /** Sets the handlers that receive the channel's messages from now on. */
      adopt(handlers: MessageHandlers): void;
    }
  | { readonly type: "refused-hello"; readonly refused: RefusedMessage }
  /** Authentication failed: the two nodes do not share a cluster secret. */
  | { readonly type: "unproven"; readonly message: string }
  /** The host answers, but nobody listens on the port. */
  | { readonly type: "nobody" }
  /** The peer accepted the connection and then broke it, as a process does while it shuts down. */
  | { readonly type: "hung-up"; readonly message: string }
  | { readonly type: "unreachable"; readonly message: string };

export interface DiallerOptions {
  readonly platform: Platform;
  readonly transport: Transport;
  local(): LocalIdentity;
  /** Called when a node has welcomed this one, but the path to it has failed its test. */
  pathFailed(node: NodeId): void;
  done(
    attempt: { readonly address: string; readonly kind: LinkChannel },
    outcome: DialOutcome,
  ): void;
}

export class Dialler {
  readonly #options: DiallerOptions;
  readonly #underWay = new Map<string, MessageChannel>();
  readonly #later = new Map<string, Timer>();
  /** The number of failed dials since the last success, by address. */
  readonly #failures = new Map<string, number>();
  #closed = false;

  constructor(options: DiallerOptions) {
    this.#options = options;
  }

  /** Whether a dialled peer has accepted the connection but not yet answered the hello. */
  get isGreeting(): boolean {
    for (const channel of this.#underWay.values()) if (channel.isOpen) return true;
    return false;
  }

  /** Dials now, regardless of any back-off, unless an attempt is running. */
  dial(address: string, kind: LinkChannel): void {
    const name = `${kind} ${address}`;
    if (this.#closed || this.#underWay.has(name)) return;
    this.#later.get(address)?.cancel();
    this.#later.delete(address);
    new DialAttempt(this.#options, address, kind, {
      started: (channel) => this.#underWay.set(name, channel),
      done: (outcome) => {
        this.#underWay.delete(name);
        if (!this.#closed) this.#options.done({ address, kind }, outcome);
        else if (outcome.type === "welcomed") outcome.channel.terminate();
      },
    }).start();
  }

  /** Dials, unless a later attempt is already scheduled. */
  dialSoon(address: string): void {
    if (!this.#later.has(address)) this.dial(address, "control");
  }

  /** Resets the back-off for an address, once its link is stable. */
  forgive(address: string): void {
    this.#failures.delete(address);
  }

  /** Resets the back-off for all addresses except these. */
  keep(addresses: ReadonlySet<string>): void {
    for (const address of this.#failures.keys()) {
      if (!addresses.has(address)) this.#failures.delete(address);
    }
  }

  /**
   * Dials again after the back-off for this address.
   * @param isEnding whether the peer seems to be shutting down, which shortens the first back-off
   */
  dialLater(address: string, isEnding = false): void {
    if (this.#closed || this.#later.has(address)) return;
    const failures = (this.#failures.get(address) ?? 0) + 1;
    this.#failures.set(address, failures);
    const { timers, random } = this.#options.platform;
    const backOff = isEnding && failures === 1 ? hungUpBackOff : dialBackOff;
    const timer = timers.after(fullJitterMs(backOff, failures, random), () => {
      this.#later.delete(address);
      this.dial(address, "control");
    });
    this.#later.set(address, timer);
  }

  close(): void {
    this.#closed = true;
    for (const timer of this.#later.values()) timer.cancel();
    for (const channel of [...this.#underWay.values()]) channel.terminate();
  }
}

interface AttemptReport {
  started(channel: MessageChannel): void;
  done(outcome: DialOutcome): void;
}

/** One attempt to dial a node: connects, sends the hello, and reports exactly one outcome. */
class DialAttempt {
  readonly #options: DiallerOptions;
  readonly #address: string;
  readonly #kind: LinkChannel;
  readonly #report: AttemptReport;
  #channel!: MessageChannel;
  #deadline: Timer | undefined;
  #test: PathTest | undefined;
  #next: MessageHandlers | undefined;
  #ended = false;

  constructor(options: DiallerOptions, address: string, kind: LinkChannel, report: AttemptReport) {
    this.#options = options;
    this.#address = address;
    this.#kind = kind;
    this.#report = report;
  }

  start(): void {
    const { platform, transport } = this.#options;
    this.#channel = MessageChannel.dial(transport, this.#address, {
      timers: platform.timers,
      limits: nodeFrameLimits,
      timeoutMs: dialTimeoutMs,
      handlers: {
        open: () => {
          this.#channel.send(helloFor(this.#options.local(), this.#kind));
        },
        message: (message) => {
          if (this.#ended) this.#next?.message(message);
          else if (this.#test === undefined) this.#answered(message);
          else this.#test.receive(message);
        },
        closed: (code, reason) => {
          this.#closed(code, reason);
        },
        drain: () => this.#next?.drain?.(),
      },
    });
    this.#report.started(this.#channel);
    this.#deadline = platform.timers.after(dialTimeoutMs, () => {
      this.#end({ type: "unreachable", message: "no answer to hello within 5 s" });
      this.#channel.terminate();
    });
  }

  #answered(message: Message): void {
    if (message.type === "welcome") {
      this.#welcomed(message);
    } else if (message.type === "refused") {
      this.#end({ type: "refused-hello", refused: message });
      this.#channel.close(closeCodes.normal, "refused");
    } else {
      this.#end({ type: "unreachable", message: `answered hello with ${message.type}` });
      this.#channel.close(closeCodes.handshake, "expected welcome");
    }
  }

  #welcomed({ node: peer, features }: WelcomeMessage): void {
    const [channel, kind] = [this.#channel, this.#kind];
    this.#deadline?.cancel();
    channel.become({ incoming: kind, outgoing: kind });
    const adopt = (handlers: MessageHandlers): void => {
      this.#next = handlers;
    };
    this.#test = PathTest.start(channel, kind, {
      timers: this.#options.platform.timers,
      passed: () => this.#end({ type: "welcomed", kind, peer, features, channel, adopt }),
      failed: () => {
        this.#options.pathFailed(peer.id);
        this.#end({ type: "unreachable", message: "a large message has not got through" });
      },
    });
  }

  #closed(code: number, reason: CloseReason): void {
    if (this.#ended) {
      this.#next?.closed(code, reason);
      return;
    }
    this.#test?.cancel();
    const { type, message } = reason;
    if (type === "refused") this.#end({ type: "nobody" });
    else if (code === closeCodes.unauthenticated) this.#end({ type: "unproven", message });
    else this.#end({ type: type === "lost" ? "hung-up" : "unreachable", message });
  }

  #end(outcome: DialOutcome): void {
    if (this.#ended) return;
    this.#ended = true;
    this.#deadline?.cancel();
    this.#report.done(outcome);
  }
}
