/**
 * A client's link to one node: dials, says hello, then carries calls. It does not know why a call
 * is sent here; its owner is told what arrives and how the link ended.
 *
 * ```
 * idle ─dial─▶ opening ─welcome─▶ ready ─close─▶ resting ─back-off over─▶ idle
 *                 └───────refused, failed, silent──▲
 * ```
 */
import { utf8Length } from "../codec/utf8.ts";
import { limits } from "../model/limits.ts";
import type { NodeId } from "../model/ids.ts";
import type { Platform, Timer } from "../platform/platform.ts";
import { clientDialBackOff, fullJitterMs } from "../model/back-off.ts";
import { standings } from "../routing/target.ts";
import { MessageChannel } from "../transport/message-channel.ts";
import { highWaterBytes, type CloseReason, type Transport } from "../transport/transport.ts";
import { protocolMax, protocolMin } from "../wire/agreement.ts";
import { closeCodes } from "../wire/close-codes.ts";
import { clientFrameLimits } from "../wire/codecs/client-codecs.ts";
import {
  callerFeature,
  credentialsFeature,
  stayingFeature,
  type HelloMessage,
  type Message,
  type RefusedMessage,
  type WelcomeMessage,
} from "../wire/messages.ts";
import type { Credentials } from "./connect-options.ts";
import { Pulse } from "./pulse.ts";

/** The time limit for connecting to a node and receiving its welcome. */
const dialTimeoutMs = 5_000;
/** A node that calls wait for is dialled within this time, whatever the back-off. */
const awaitedRestMs = 1_000;
/**
 * Calls wait no longer than this for a link that is being opened, if another one can forward them.
 */
const patienceMs = 500;
/** Bytes of call input written between two checks of the buffers. */
const bytesBetweenChecks = 64 * 1024;
/** The smallest batch of calls that is worth flushing before the end of the event loop's turn. */
const smallestSplit = 32;
/** What a message with credentials takes beside the token: its type and two lengths. */
const credentialsEnvelopeBytes = 5;

export interface LinkOwner {
  /** The caller id that the client puts on its calls. */
  readonly caller: string;
  readonly platform: Platform;
  readonly transport: Transport;
  readonly cluster: string;
  readonly auth: Credentials | undefined;
  /** Whether the client calls every node directly, instead of staying with one. */
  readonly direct: boolean;
  /** The link can carry calls from now on. Throw to refuse the node. */
  welcomed(link: NodeLink, welcome: WelcomeMessage): void;
  message(link: NodeLink, message: Message): void;
  /**
   * Something that routing depends on changed: the link is late, was demoted, or its back-off
   * ended.
   */
  changed(link: NodeLink): void;
  /** Called when a link that was full can take calls again. */
  drained(link: NodeLink): void;
  ended(link: NodeLink, end: LinkEnd): void;
}

export interface LinkEnd {
  /** Whether the link had completed its handshake before it ended. */
  readonly wasReady: boolean;
  readonly refused: RefusedMessage | undefined;
}

type State = "idle" | "opening" | "ready" | "resting" | "closed";

export class NodeLink {
  readonly address: string;
  readonly #owner: LinkOwner;
  #state: State = "idle";
  #node: NodeId = "";
  #channel: MessageChannel | undefined;
  #timer: Timer | undefined;
  #pulse: Pulse | undefined;
  /** End of the back-off, while `resting`. */
  #restsUntil = 0;
  #failures = 0;
  #isLate = false;
  #isLeaving = false;
  #isBlocked = false;
  #uncheckedBytes = 0;
  #refused: RefusedMessage | undefined;
  /** The last problem, for error messages; "" for none. */
  problem = "";
  /** Calls sent and not answered. */
  inFlightCount = 0;

  constructor(owner: LinkOwner, address: string) {
    this.#owner = owner;
    this.address = address;
  }

  /** The id of the node at the other end; "" before the first welcome. */
  get node(): NodeId {
    return this.#node;
  }

  /** The version agreed with the node; 0 without a connection. */
  get protocol(): number {
    return this.#channel?.protocol ?? 0;
  }

  get isReady(): boolean {
    return this.#state === "ready";
  }

  /** Whether the link is being opened and is still worth waiting for. */
  get isPromising(): boolean {
    return this.#state === "opening" && !this.#isLate;
  }

  /** Whether the link has been opening for longer than calls will wait. */
  get isLate(): boolean {
    return this.#state === "opening" && this.#isLate;
  }

  get isIdle(): boolean {
    return this.#state === "idle";
  }

  get isOpenOrOpening(): boolean {
    return this.#state === "opening" || this.#state === "ready";
  }

  /** The link's health as one of `standings`, by which `chooseTarget` ranks nodes. */
  get standing(): number {
    switch (this.#state) {
      case "ready":
        return this.#isLeaving ? standings.demoted : standings.linked;
      case "opening":
        return this.#isLate ? standings.down : standings.unknown;
      case "idle":
        return standings.unknown;
      case "resting":
      case "closed":
        return standings.down;
    }
  }

  /**
   * Opens the link, unless it is open, being opened, backing off or permanently closed.
   * @param lateCount number of late attempts at other nodes: if there are several, the cause is
   *   probably a rush of clients, which further attempts would make worse
   */
  dial(lateCount = 0): void {
    if (this.#state !== "idle") return;
    const { platform, transport } = this.#owner;
    this.#state = "opening";
    this.#isLate = false;
    this.#timer = platform.timers.after(patienceMs * 2 ** lateCount, this.#patienceOver);
    const channel: MessageChannel = MessageChannel.dial(transport, this.address, {
      timers: platform.timers,
      limits: clientFrameLimits,
      timeoutMs: dialTimeoutMs,
      handlers: {
        open: () => {
          if (channel === this.#channel) this.#hello();
        },
        message: (message) => {
          if (channel === this.#channel) this.#receive(message);
        },
        closed: (code, reason) => {
          if (channel === this.#channel) this.#ended(code, reason);
        },
        drain: () => {
          this.#isBlocked = false;
          this.#owner.drained(this);
        },
      },
    });
    this.#channel = channel;
  }

  /**
   * Abandons an attempt that nobody waits for any more, without counting it as a failure of the
   * node.
   */
  abandon(): void {
    if (this.#state !== "opening") return;
    const channel = this.#channel;
    this.#timer?.cancel();
    this.#channel = undefined;
    this.#state = "idle";
    channel?.terminate();
  }

  /** The node is known to be back: the next dial ignores the back-off. */
  forgive(): void {
    this.#failures = 0;
    if (this.#state !== "resting") return;
    this.#timer?.cancel();
    this.#state = "idle";
    this.#owner.changed(this);
  }

  /**
   * Calls are waiting for a node: shortens a long back-off. Jitter spreads the dials of many
   * clients.
   */
  hurry(): void {
    const { clock, random } = this.#owner.platform;
    if (this.#state !== "resting" || this.#restsUntil <= clock.now() + awaitedRestMs) return;
    this.#timer?.cancel();
    this.#restFor(random() * awaitedRestMs);
  }

  /** Probes the node, because the connection may be dead. */
  doubt(): void {
    this.#pulse?.doubt();
  }

  /** Sends a message now, in this turn's frame. Only when ready. */
  send(message: Message): void {
    this.#channel?.send(message);
  }

  /** Whether a call would be sent at once. */
  get hasRoom(): boolean {
    return (
      this.#state === "ready" &&
      !this.#isBlocked &&
      this.inFlightCount < limits.callsPerConnectionMax
    );
  }

  /** Notes the size of a call that was sent; large ones trigger a check of the buffers. */
  noteSent(bytes: number): void {
    this.inFlightCount += 1;
    const channel = this.#channel;
    if (channel === undefined) return;
    if (this.#isHalf(channel.batchedCount)) channel.flush();
    this.#uncheckedBytes += bytes;
    if (this.#uncheckedBytes < bytesBetweenChecks) return;
    this.#uncheckedBytes = 0;
    // `drained` is only called for bytes that are in the connection itself.
    channel.flush();
    if (channel.bufferedBytes > highWaterBytes) this.#isBlocked = true;
  }

  /**
   * Whether the batch makes up half of all calls in flight. Then it is sent before the turn of the
   * event loop ends: the node works on one half of the calls while the client makes the other, so
   * neither waits, with as few frames as possible. The calls stay split in two, because each
   * answered half becomes the next batch.
   */
  #isHalf(batchedCount: number): boolean {
    return batchedCount >= smallestSplit && 2 * batchedCount >= this.inFlightCount;
  }

  /** Closes the link permanently, with a goodbye if it is ready. */
  close(): void {
    this.#timer?.cancel();
    this.#pulse?.stop();
    const wasReady = this.#state === "ready";
    const isOpen = this.isOpenOrOpening;
    this.#state = "closed";
    if (!isOpen) return;
    if (wasReady) {
      this.#channel?.send({ type: "goodbye", reason: "closed" });
      this.#channel?.close(closeCodes.normal, "closed");
    } else {
      this.#channel?.terminate();
    }
  }

  /** Drops the connection of a closed link that does not answer the closing handshake. */
  terminate(): void {
    this.#channel?.terminate();
  }

  /** True until the connection of a closed link is gone. */
  get isClosing(): boolean {
    return this.#state === "closed" && this.#channel !== undefined;
  }

  readonly #patienceOver = (): void => {
    this.#isLate = true;
    this.#timer = this.#owner.platform.timers.after(dialTimeoutMs - patienceMs, () => {
      this.problem = `no answer in ${dialTimeoutMs / 1000} s`;
      this.#channel?.terminate();
    });
    this.#owner.changed(this);
  };

  #hello(): void {
    const { auth, cluster, direct, caller } = this.#owner;
    const features = [callerFeature + caller, ...(direct ? [] : [stayingFeature])];
    const hello = { type: "hello", protocolMin, protocolMax, channel: "data", cluster } as const;
    if (auth === undefined) this.#channel?.send({ ...hello, features });
    else this.#identify(auth, { ...hello, features: [credentialsFeature, ...features] });
  }

  /** Gets the credentials, and sends them, after the hello if there is one. */
  #identify(auth: Credentials, hello?: HelloMessage): void {
    const channel = this.#channel;
    Promise.resolve()
      .then(auth)
      .then((token) => {
        if (channel === undefined || channel !== this.#channel) return;
        if (hello !== undefined) channel.send(hello);
        const bytes = utf8Length(token);
        const takenBytes = hello === undefined ? 0 : channel.bufferedBytes;
        const bytesMax = limits.helloFrameBytesMax - takenBytes - credentialsEnvelopeBytes;
        if (bytes <= bytesMax) channel.send({ type: "credentials", token });
        else this.#refuseToken(bytes, bytesMax);
      })
      .catch((error: unknown) => {
        this.problem = `the option auth failed: ${String(error)}`;
        channel?.terminate();
      });
  }

  /**
   * Refuses an oversized token locally. Nodes would just close the connection, which looks like an
   * outage.
   */
  #refuseToken(bytes: number, bytesMax: number): void {
    this.problem =
      `the token is too long: it has ${bytes} bytes, and ${bytesMax} fit; ` +
      "leave claims such as groups out of it, or use a cookie";
    this.#refused = { type: "refused", code: "unauthenticated", message: this.problem };
    this.#channel?.terminate();
  }

  #receive(message: Message): void {
    this.#pulse?.heard();
    if (this.#state === "ready") {
      if (message.type === "goodbye") this.#leaving();
      else if (message.type === "renew") this.#renew();
      else if (message.type === "refused") this.#refusedBy(message);
      else this.#owner.message(this, message);
    } else if (this.#state === "opening" && this.#channel?.isOpen === true) {
      this.#greeted(message);
    }
    // Closed: messages that still arrive are ignored.
  }

  #leaving(): void {
    this.#isLeaving = true;
    this.problem = "the node is leaving";
    this.#owner.changed(this);
  }

  #greeted(message: Message): void {
    if (message.type === "welcome") {
      try {
        this.#owner.welcomed(this, message);
      } catch (error) {
        this.problem = error instanceof Error ? error.message : String(error);
        this.#channel?.close(closeCodes.handshake, "refused by the client");
        return;
      }
      this.#timer?.cancel();
      this.#watchPulse();
      this.#node = message.node.id;
      this.#state = "ready";
      this.#failures = 0;
      this.problem = "";
      this.#owner.changed(this);
    } else if (message.type === "refused") {
      this.#refusedBy(message);
    } else {
      this.problem = `answered hello with ${message.type}`;
      this.#channel?.close(closeCodes.handshake, "expected welcome");
    }
  }

  #renew(): void {
    const { auth } = this.#owner;
    if (auth !== undefined) this.#identify(auth);
  }

  #refusedBy(message: RefusedMessage): void {
    this.#refused = message;
    this.problem = message.message;
    this.#channel?.close(closeCodes.normal, "refused");
  }

  #watchPulse(): void {
    const channel = this.#channel;
    if (channel === undefined) return;
    this.#pulse = new Pulse(this.#owner.platform.timers, channel, () => {
      this.problem = "the node does not answer";
      channel.terminate();
    });
  }

  #ended(code: number, reason: CloseReason): void {
    this.#timer?.cancel();
    this.#pulse?.stop();
    this.#pulse = undefined;
    this.#channel = undefined;
    if (this.#state === "closed") {
      this.#owner.ended(this, { wasReady: false, refused: undefined });
      return;
    }
    const end: LinkEnd = { wasReady: this.#state === "ready", refused: this.#refused };
    if (this.problem === "") this.problem = `${reason.type} (${describe(code, reason)})`;
    this.#refused = undefined;
    this.#isLeaving = false;
    this.#isBlocked = false;
    this.inFlightCount = 0;
    this.#rest();
    this.#owner.ended(this, end);
  }

  #rest(): void {
    const delayMs = fullJitterMs(clientDialBackOff, this.#failures, this.#owner.platform.random);
    this.#failures += 1;
    this.#state = "resting";
    this.#restFor(delayMs);
  }

  #restFor(delayMs: number): void {
    const { clock, timers } = this.#owner.platform;
    this.#restsUntil = clock.now() + delayMs;
    this.#timer = timers.after(delayMs, () => {
      this.#state = "idle";
      this.#owner.changed(this);
    });
  }
}

function describe(code: number, reason: CloseReason): string {
  return reason.message === "" ? `code ${code}` : reason.message;
}
