/**
 * Handles incoming connections until their handshake is complete. Peers that stay silent, begin
 * with another message than hello, or are incompatible are refused here. Their number is bounded,
 * so that unauthenticated connections cost little.
 *
 *   connection ─▶ hello ─▶ agree? ─▶ a client ─────────────────────▶ sessions
 *                                 └▶ a node ─▶ its id free? ─▶ welcome ─▶ path test ─▶ links
 *                                              └▶ wait: is its earlier process still running?
 */
import type { HelloJudgement } from "../../membership/duplicate-id-guard.ts";
import { noop } from "../../model/empty.ts";
import type { NodeId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { Platform, Timer, Timers } from "../../platform/platform.ts";
import { MessageChannel, type MessageHandlers } from "../../transport/message-channel.ts";
import type { Connection, ConnectionHandlers } from "../../transport/transport.ts";
import { closeCodes } from "../../wire/close-codes.ts";
import { isSecretProblem, secretMissingText } from "../../wire/link-secret-texts.ts";
import { nodeFrameLimits } from "../../wire/codecs/node-codecs.ts";
import type { HelloMessage, Message, NodeIdentity, RefusedMessage } from "../../wire/messages.ts";
import { refusal, refusalOf, refuseMismatch, welcomeFor, type LocalIdentity } from "./handshake.ts";
import type { DuplicateNode } from "./link-events.ts";
import { isMismatch, type Mismatch } from "./mismatched-peers.ts";
import { PathTest } from "./path-test.ts";
import type { LinkChannel } from "./peer-link.ts";

export interface AcceptorOptions {
  readonly platform: Platform;
  /** Timers that are cancelled when the node stops. */
  readonly timers: Timers;
  /** Whether nodes have to prove that they know the cluster's secret. */
  readonly hasSecret: boolean;
  local(): LocalIdentity;
  /** Called when a node is refused because its settings, its protocol or its cluster differ. */
  mismatch(refused: Mismatch): void;
  /**
   * Returns a refusal if the peer belongs to another cluster of the same name. This check comes
   * before that of the node id. Both clusters may use the same ids, so the peer could otherwise be
   * refused as a duplicate, which would make it exit.
   */
  refuseOrigin(peer: NodeIdentity, features: readonly string[]): RefusedMessage | undefined;
  /** Decides whether a connecting node may use the node id in its hello. */
  judgeHello(peer: NodeIdentity): HelloJudgement;
  /** Makes the final check of a node's hello or welcome. */
  admit(peer: NodeIdentity, features: readonly string[]): RefusedMessage | undefined;
  /**
   * Takes over a client's channel after its hello. Returns the handlers for its messages, or
   * `undefined` if it was refused.
   * @param known to be called once the client is authenticated
   */
  acceptClient(
    channel: MessageChannel,
    hello: HelloMessage,
    known: () => void,
  ): MessageHandlers | undefined;
  /** Returns the message handlers for a node's channel, which may still be awaiting its welcome. */
  handlersFor(peer: NodeIdentity, kind: LinkChannel, channel: MessageChannel): MessageHandlers;
  /** Called when a node's channel has completed the handshake. */
  admitted(peer: NodeIdentity, kind: LinkChannel, channel: MessageChannel): void;
  /** Called when a node has been welcomed, but the path to it has failed its test. */
  pathFailed(node: NodeId): void;
  /** Called when a peer claims to be a node but cannot prove the cluster's secret. */
  unproven(remoteAddress: string, message: string): void;
  /** Called when a process was refused because it uses the id of a running node. */
  duplicateNode(refused: DuplicateNode): void;
}

/**
 * A joining node that waits while the cluster checks whether an earlier process still uses its id.
 */
interface Waiting {
  readonly peer: NodeIdentity;
  readonly judge: () => void;
  timer: Timer;
}

export class Acceptor {
  readonly #options: AcceptorOptions;
  readonly #timers: Timers;
  readonly #waiting = new Set<Waiting>();
  /** Connections that have not finished the handshake, oldest first. */
  readonly #greeting = new Set<Connection>();
  #closed = false;

  constructor(options: AcceptorOptions) {
    this.#options = options;
    this.#timers = options.timers;
  }

  /** The number of connections that have not finished the handshake. */
  get greetingCount(): number {
    return this.#greeting.size;
  }

  /** Takes an incoming connection from the transport. */
  accept(connection: Connection): ConnectionHandlers {
    let next: MessageHandlers | undefined;
    const leave = (): void => {
      this.#greeting.delete(connection);
    };
    const { channel, events } = MessageChannel.accept(connection, {
      timers: this.#options.platform.timers,
      limits: nodeFrameLimits,
      handlers: {
        message: (message) => {
          if (next !== undefined) {
            next.message(message);
            return;
          }
          next = this.#first(channel, message, leave);
        },
        calls: (calls) => {
          if (next?.calls !== undefined) next.calls(calls);
          else for (const call of calls) next?.message(call);
        },
        closed: (code, reason) => {
          deadline.cancel();
          leave();
          if (isSecretProblem(code, reason.message)) {
            this.#options.unproven(connection.remoteAddress, reason.message);
          }
          next?.closed(code, reason);
        },
        drain: () => next?.drain?.(),
      },
    });
    const deadline = this.#timers.after(limits.helloDeadlineMs, () => {
      if (next === undefined) channel.close(closeCodes.handshake, "no hello within 5 s");
    });
    this.#enter(connection);
    return events;
  }

  /**
   * Rechecks the connecting peers that are waiting for this node id. Call it when the link to the
   * id's holder breaks, since the id may now be free.
   */
  judgeAgain(node: NodeId): void {
    for (const waiting of [...this.#waiting]) if (waiting.peer.id === node) waiting.judge();
  }

  close(): void {
    this.#closed = true;
    this.#waiting.clear();
  }

  /**
   * Registers a connection that is in its handshake, and closes the oldest if there are too many.
   * There is no limit per IP address, because a whole office may share one.
   */
  #enter(connection: Connection): void {
    for (const oldest of this.#greeting) {
      if (this.#greeting.size < limits.greetingConnectionsMax) break;
      this.#greeting.delete(oldest);
      // A closing handshake would keep the connection open for seconds.
      oldest.terminate();
    }
    this.#greeting.add(connection);
  }

  #first(
    channel: MessageChannel,
    message: Message,
    leave: () => void,
  ): MessageHandlers | undefined {
    if (message.type !== "hello") {
      channel.close(closeCodes.handshake, "the first message must be hello");
      return undefined;
    }
    const { isRelayed = false, isProven = false, remoteAddress } = channel.origin;
    if (message.node !== undefined && (this.#options.hasSecret || isRelayed)) {
      if (!isProven) {
        channel.close(closeCodes.unauthenticated, secretMissingText);
        return undefined;
      }
      leave();
    }
    const local = this.#options.local();
    const refused = this.#closed
      ? refusal("leaving", "this node is leaving")
      : refuseMismatch(local, message, remoteAddress);
    if (refused !== undefined) {
      this.#refuse(channel, this.#originFirst(refused, message), message.node);
      return undefined;
    }
    const peer = message.node;
    if (peer === undefined) {
      return this.#options.acceptClient(channel, message, leave);
    }
    if (message.channel === "bulk") {
      channel.close(closeCodes.handshake, "bulk channels are not in this protocol version");
      return undefined;
    }
    return this.#greetNode(channel, message, { peer, kind: message.channel }, leave);
  }

  /** A node that gives up its own cluster can take another number of partitions, so that is settled first. */
  #originFirst(refused: RefusedMessage, { node, features }: HelloMessage): RefusedMessage {
    const ofOrigin =
      refused.hint === undefined ? undefined : this.#options.refuseOrigin(node!, features);
    return ofOrigin === undefined || ofOrigin.code === "other_cluster" ? refused : ofOrigin;
  }

  /** Completes a node's handshake, and returns the handlers for the channel's further messages. */
  #greetNode(
    channel: MessageChannel,
    hello: HelloMessage,
    { peer, kind }: { readonly peer: NodeIdentity; readonly kind: LinkChannel },
    leave: () => void,
  ): MessageHandlers {
    const options = this.#options;
    const linked = options.handlersFor(peer, kind, channel);
    let test: PathTest | undefined;
    this.#admit(channel, hello, peer, () => {
      leave();
      channel.become({ incoming: kind, outgoing: kind });
      test = PathTest.start(channel, kind, {
        timers: this.#timers,
        passed: () => {
          test = undefined;
          if (this.#closed) channel.terminate();
          else options.admitted(peer, kind, channel);
        },
        failed: () => options.pathFailed(peer.id),
      });
    });
    return {
      ...linked,
      message: (message) => {
        if (test === undefined) linked.message(message);
        else test.receive(message);
      },
      closed: (code, reason) => {
        test?.cancel();
        linked.closed(code, reason);
      },
    };
  }

  /**
   * Welcomes or refuses a connecting node. If an earlier process with its id may still be running,
   * waits until that is clear.
   */
  #admit(
    channel: MessageChannel,
    hello: HelloMessage,
    peer: NodeIdentity,
    welcomed: () => void,
  ): void {
    const options = this.#options;
    const waiting: Waiting = {
      peer,
      timer: noTimer,
      judge: () => {
        waiting.timer.cancel();
        this.#waiting.delete(waiting);
        if (!channel.isOpen || this.#closed) return;
        const judgement = options.judgeHello(peer);
        switch (judgement.type) {
          case "accept": {
            const welcome = welcomeFor(options.local(), hello);
            const refused = options.admit(peer, hello.features);
            if (refused !== undefined) {
              this.#refuse(channel, refused);
              return;
            }
            channel.send(welcome);
            welcomed();
            return;
          }
          case "refuse":
            this.#refuse(channel, refusalOf(judgement, options.local().node, peer), peer);
            return;
          case "wait": {
            const delayMs = Math.max(0, judgement.untilAt - options.platform.clock.now());
            waiting.timer = this.#timers.after(delayMs, waiting.judge);
            this.#waiting.add(waiting);
          }
        }
      },
    };
    const refused = options.refuseOrigin(peer, hello.features);
    if (refused === undefined) waiting.judge();
    else this.#refuse(channel, refused, peer);
  }

  #refuse(channel: MessageChannel, refused: RefusedMessage, peer?: NodeIdentity): void {
    channel.send(refused);
    channel.close(closeCodes.refused, refused.code);
    if (peer === undefined) return;
    const about = { node: peer.id, address: peer.address, message: refused.message };
    if (refused.code === "duplicate_node") this.#options.duplicateNode(about);
    else if (isMismatch(refused)) this.#options.mismatch(about);
  }
}

const noTimer: Timer = Object.freeze({ cancel: noop });
