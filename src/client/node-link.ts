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
import { withoutLogin } from "../model/address-login.ts";
import type { LatticeError } from "../model/error.ts";
import { clientLimits } from "../model/client-limits.ts";
import type { NodeId } from "../model/ids.ts";
import { protocol } from "../model/version.ts";
import type { Timer } from "../platform/platform.ts";
import { clientDialBackOff, fullJitterMs } from "../model/back-off.ts";
import { standings } from "../routing/target.ts";
import { MessageChannel } from "../transport/message-channel.ts";
import { highWaterBytes, type CloseReason } from "../transport/transport.ts";
import { closeCodes } from "../wire/close-codes.ts";
import { clientFrameLimits } from "../wire/codecs/client-codecs.ts";
import {
  callerFeature,
  credentialsFeature,
  type HelloMessage,
  type Message,
  type RefusedMessage,
  type WelcomeMessage,
} from "../wire/messages.ts";
import { tokenOf, type Credentials } from "./credentials.ts";
import { LivenessProbe, type World } from "./liveness-probe.ts";

/** The time limit for connecting to a node and receiving its welcome. */
const dialTimeoutMs = 5_000;
/** The longest back-off before redialling a node while calls are waiting for a connection. */
const awaitedRestMs = 1_000;
/** How long calls wait for a link to open before another node may forward them. */
const patienceMs = 500;
/** How many bytes of call input are written between checks for a full send buffer. */
const bytesBetweenChecks = 64 * 1024;
/** The smallest batch of calls that is worth flushing before the end of the event loop's turn. */
const smallestSplit = 32;
/** The overhead of a credentials message beyond the token: its type and two length fields. */
const credentialsEnvelopeBytes = 5;

/** The problem of a link that is given up for its silence. */
export const noAnswer = "the node does not answer";

/** Why a link was not admitted. `error` is what the client's own `auth` has failed with. */
export type Refusal = Pick<RefusedMessage, "code" | "message"> & { readonly error?: LatticeError };

export interface LinkOwner extends World {
  /** The caller id that the client puts on its calls. */
  readonly caller: string;
  readonly cluster: string;
  readonly auth: Credentials | undefined;
  /**
   * Called when the node's welcome completes the handshake, so the link can carry calls. Throw to
   * reject the node, or return false to connect again at once.
   */
  welcomed(link: NodeLink, welcome: WelcomeMessage): boolean;
  message(link: NodeLink, message: Message): void;
  /**
   * Called when a link changes in a way that affects routing: it became ready, it is slow to open,
   * its node is leaving, or its back-off ended. While its node stalls, this is called every second.
   */
  changed(link: NodeLink): void;
  /** Called when a link that was full can take calls again. */
  drained(link: NodeLink): void;
  ended(link: NodeLink, refused: Refusal | undefined): void;
}

type State = "idle" | "opening" | "ready" | "resting" | "closed";

export class NodeLink {
  readonly address: string;
  readonly #owner: LinkOwner;
  #state: State = "idle";
  #node: NodeId = "";
  #channel: MessageChannel | undefined;
  #timer: Timer | undefined;
  #liveness: LivenessProbe | undefined;
  /** End of the back-off, while `resting`. */
  #restsUntil = 0;
  #failures = 0;
  #isLate = false;
  #isLeaving = false;
  #isBlocked = false;
  #uncheckedBytes = 0;
  #refused: Refusal | undefined;
  /** The token that `auth` last gave for this link. */
  token: string | undefined;
  /** The link's latest connection problem, for error messages; "" for none. */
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

  get isReady(): boolean {
    return this.#state === "ready";
  }

  /** Whether the link is ready, and its node is neither leaving nor stalled. */
  get isHealthy(): boolean {
    return this.isReady && !this.#isLeaving && !this.isStalled;
  }

  get isStalled(): boolean {
    return this.#liveness?.isStalled === true;
  }

  /** Whether the node has announced a large frame, which may be the cause of a stall. */
  get isDownloading(): boolean {
    return this.#liveness?.isDownloading === true;
  }

  /** Whether the link is silent although nothing large is on its way. */
  get isLost(): boolean {
    return this.#liveness?.isSilent === true;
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
        if (this.#liveness?.isSilent) return standings.down;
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
   * @param lateCount how many links to other nodes are slow to open. Each doubles how long calls
   *   wait for this link: several slow links suggest a rush of clients, which more dials would make
   *   worse.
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
   * Aborts a connection attempt that is no longer needed, without counting it as a failure of the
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

  /** Ends the connection or the attempt at one, so that it carries nothing from now on. */
  drop(why: string): void {
    this.abandon();
    if (this.#state !== "ready") return;
    const channel = this.#channel;
    this.problem = why;
    this.#ended(closeCodes.normal, { type: "lost", message: why });
    channel?.terminate();
  }

  /** Resets the reconnection back-off. Called when the node is known to be up again. */
  forgive(): void {
    this.#failures = 0;
    if (this.#state !== "resting") return;
    this.#timer?.cancel();
    this.#state = "idle";
    this.#owner.changed(this);
  }

  /**
   * Shortens a long reconnection back-off because calls are waiting. Jitter keeps clients from all
   * dialling at once.
   */
  hurry(): void {
    const { clock, random } = this.#owner.platform;
    if (this.#state !== "resting" || this.#restsUntil <= clock.now() + awaitedRestMs) return;
    this.#timer?.cancel();
    this.#restFor(random() * awaitedRestMs);
  }

  /**
   * Probes the node, because the connection may be dead.
   * @param isUrgent whether a call has missed its deadline
   */
  doubt(isUrgent = false): void {
    this.#liveness?.doubt(isUrgent);
  }

  /** Probes the node if nothing has arrived since the last check. */
  checkQuiet(): void {
    this.#liveness?.checkQuiet();
  }

  /** Sends a message in the frame of the current event loop turn. The link must be ready. */
  send(message: Message): void {
    this.#channel?.send(message);
  }

  /** Whether a call would be sent at once. */
  get hasRoom(): boolean {
    return (
      this.#state === "ready" &&
      !this.#isBlocked &&
      this.inFlightCount < clientLimits.callsPerConnectionMax
    );
  }

  /** Counts a sent call as in flight. */
  noteSent(bytes: number): void {
    this.inFlightCount += 1;
    const channel = this.#channel;
    if (channel === undefined) return;
    if (this.#isHalf(channel.batchedCount)) channel.flush();
    this.noteInput(bytes);
  }

  /**
   * Counts the input of a call or watch that was sent. Once enough bytes have been written, it
   * flushes the link, and pauses further calls if the send buffer is full.
   */
  noteInput(bytes: number): void {
    const channel = this.#channel;
    this.#uncheckedBytes += bytes;
    if (channel === undefined || this.#uncheckedBytes < bytesBetweenChecks) return;
    this.#liveness?.probe(this.#uncheckedBytes);
    this.#uncheckedBytes = 0;
    // `drained` is only called for bytes that are in the connection itself.
    channel.flush();
    if (channel.bufferedBytes > highWaterBytes) this.#isBlocked = true;
  }

  /**
   * Whether the unsent batch makes up half of all calls in flight. If so, it is sent before the
   * turn of the event loop ends. The node then works on one half while the client prepares the
   * other, which keeps both busy with the fewest frames. The calls stay split in two, because the
   * answers to one half trigger the next batch.
   */
  #isHalf(batchedCount: number): boolean {
    return batchedCount >= smallestSplit && 2 * batchedCount >= this.inFlightCount;
  }

  /** Closes the link permanently, with a goodbye if it is ready. */
  close(): void {
    this.#timer?.cancel();
    this.#liveness?.stop();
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
    const { auth, cluster, caller } = this.#owner;
    const features = [callerFeature + caller];
    const hello = {
      type: "hello",
      protocol,
      channel: "data",
      cluster,
      features,
    } as const;
    if (auth === undefined) this.#channel?.send(hello);
    else this.#identify(auth, hello);
  }

  /** Obtains a token from `auth` and sends it to the node, preceded by `hello` if given. */
  #identify(auth: Credentials, hello?: HelloMessage): void {
    const channel = this.#channel;
    tokenOf(auth)
      .then((token) => {
        if (channel === undefined || channel !== this.#channel) return;
        this.token = token;
        // A connection keeps its user for life, so a sign-out ends it.
        if (token === undefined) return hello ? channel.send(hello) : channel.terminate();
        if (hello) channel.send({ ...hello, features: [credentialsFeature, ...hello.features] });
        const bytes = utf8Length(token);
        const takenBytes = hello === undefined ? 0 : channel.bufferedBytes;
        const bytesMax = clientLimits.helloFrameBytesMax - takenBytes - credentialsEnvelopeBytes;
        if (bytes <= bytesMax) channel.send({ type: "credentials", token });
        else this.#refuseToken(bytes, bytesMax);
      })
      .catch((thrown: unknown) => {
        if (channel !== this.#channel) return;
        const error = Object(thrown) as LatticeError;
        const message = `the option auth failed: ${String(thrown)}`;
        // Anything else that `auth` throws, such as a failed `fetch`, may pass.
        const code = error.code === "invalid_argument" ? "unauthenticated" : "not_ready";
        this.#refuse({ code, message, error });
      });
  }

  /**
   * Refuses an oversized token locally. Nodes would just close the connection, which looks like an
   * outage.
   */
  #refuseToken(bytes: number, bytesMax: number): void {
    const message =
      `the token is too long: it has ${bytes} bytes, and ${bytesMax} fit; ` +
      "leave claims such as groups out of it, or use a cookie";
    this.#refuse({ code: "unauthenticated", message });
  }

  #refuse(refusal: Refusal): void {
    this.#refused = refusal;
    this.problem = refusal.message;
    this.#channel?.terminate();
  }

  #receive(message: Message): void {
    if (this.#state === "ready") {
      this.#liveness?.heard(message, this.inFlightCount > 0);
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
        if (!this.#owner.welcomed(this, message)) {
          this.abandon();
          this.dial();
          return;
        }
      } catch (error) {
        this.problem = error instanceof Error ? error.message : String(error);
        this.#channel?.close(closeCodes.handshake, "refused by the client");
        return;
      }
      this.#timer?.cancel();
      this.#watchLiveness();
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

  #watchLiveness(): void {
    const channel = this.#channel;
    if (channel === undefined) return;
    this.#liveness = new LivenessProbe(this.#owner, this.address, channel, (isDead) => {
      if (isDead) this.drop(noAnswer);
      else this.#owner.changed(this);
    });
  }

  #ended(code: number, reason: CloseReason): void {
    this.#timer?.cancel();
    this.#liveness?.stop();
    this.#liveness = undefined;
    this.#channel = undefined;
    if (this.#state === "closed") {
      this.#owner.ended(this, undefined);
      return;
    }
    const refused = this.#refused;
    if (this.problem === "") this.problem = `${reason.type} (${describe(code, reason)})`;
    this.#refused = undefined;
    this.#isLeaving = false;
    this.#isBlocked = false;
    this.inFlightCount = 0;
    this.#rest();
    this.#owner.ended(this, refused);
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
  return reason.message === "" ? `code ${code}` : withoutLogin(reason.message);
}
