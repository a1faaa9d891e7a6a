/**
 * This node's links to all others, and the entrance for clients.
 *
 * Of two nodes the one with the lower id dials; the other waits two seconds before it dials itself.
 * If both dial at once, both sides keep the connection dialled by the lower id; the other one is
 * read for a little longer, because the two ends do not learn of it at the same time. After a link
 * breaks without a goodbye, both dial again at once: the answer (refused, another boot, nobody) is
 * the best evidence about what happened to the peer.
 *
 *   dial ─▶ hello ─▶ welcome ─▶ path test ─▶ control channel
 *   dial ─▶ hello ─▶ welcome ─▶ data channel ─▶ up
 */
import type { LinkEvidence } from "../../membership/detection/hard-evidence.ts";
import type { NodeId } from "../../model/ids.ts";
import { LatticeError } from "../../model/error.ts";
import type { Timer, Timers } from "../../platform/platform.ts";
import type { MessageChannel, MessageHandlers } from "../../transport/message-channel.ts";
import type {
  CloseReason,
  Connection,
  ConnectionHandlers,
  Transport,
} from "../../transport/transport.ts";
import { closeCodes } from "../../wire/close-codes.ts";
import type { Message, NodeIdentity } from "../../wire/messages.ts";
import type { LinkRoom } from "../partitions/replication-sender.ts";
import { Dialler, type DialOutcome } from "./dialler.ts";
import { Acceptor, type AcceptorOptions } from "./acceptor.ts";
import type { LinkEvents } from "./link-events.ts";
import { LostLinks } from "./lost-links.ts";
import { isMismatch, MismatchedPeers } from "./mismatched-peers.ts";
import { PeerLink, type LinkChannel } from "./peer-link.ts";
import type { WantedPeer } from "./wanted-peer.ts";

/**
 * How long the node with the higher id waits for the other node to dial, before it dials itself.
 */
const politeWaitMs = 2_000;
/** How long messages are still read from a channel after another has replaced it. */
const lingerMs = 2_000;
/** A link that still has only one of its two channels after this long is dropped. */
const halfLinkMs = 10_000;
/**
 * How long this node still counts as awaiting admission after a peer has refused its handshake.
 * This covers the pause until it dials again.
 */
const judgedMs = 2_000;
/**
 * A link that breaks within this time of opening is redialled only after a back-off, to avoid a
 * tight loop.
 */
const soundLinkMs = 1_000;
const aliasesMax = 4_096;

export interface LinksOptions extends Pick<
  AcceptorOptions,
  | "platform"
  | "timers"
  | "hasSecret"
  | "local"
  | "refuseOrigin"
  | "judgeHello"
  | "admit"
  | "acceptClient"
> {
  readonly self: NodeIdentity;
  readonly transport: Transport;
  readonly events: LinkEvents;
}

export class Links {
  readonly mismatchedPeers: MismatchedPeers;
  readonly #options: LinksOptions;
  readonly #links = new Map<NodeId, PeerLink>();
  /** The members to which this node tries to keep a link. */
  readonly #wanted = new Map<NodeId, WantedPeer>();
  readonly #lost = new LostLinks();
  /** The node that last answered at each address that is not the one it advertises. */
  readonly #aliases = new Map<string, NodeId>();
  readonly #politeWaits = new Map<NodeId, Timer>();
  readonly #timers: Timers;
  readonly #dialler: Dialler;
  #judgedUntil = 0;
  readonly #acceptor: Acceptor;
  #closed = false;

  constructor(options: LinksOptions) {
    this.#options = options;
    this.#timers = options.timers;
    this.mismatchedPeers = new MismatchedPeers(options.platform.clock);
    this.#dialler = new Dialler({
      platform: options.platform,
      transport: options.transport,
      local: () => options.local(),
      pathFailed: (node) => options.events.pathFailed(node),
      done: (attempt, outcome) => {
        this.#dialled(attempt.address, attempt.kind, outcome);
      },
    });
    this.#acceptor = new Acceptor({
      ...options,
      handlersFor: (peer, kind, channel) => this.#handlersFor(peer, kind, channel),
      admitted: (peer, kind, channel) => {
        this.#attach(peer, kind, channel, false);
      },
      unproven: (remoteAddress, message) => {
        options.events.strangerRefused(remoteAddress, message);
      },
      pathFailed: (node) => options.events.pathFailed(node),
      mismatch: (refused) => this.mismatchedPeers.note(refused),
      duplicateNode: (refused) => {
        options.events.duplicateNode(refused);
      },
    });
  }

  link(node: NodeId): PeerLink | undefined {
    const link = this.#links.get(node);
    return link?.isUp === true ? link : undefined;
  }

  *upLinks(): IterableIterator<PeerLink> {
    for (const link of this.#links.values()) if (link.isUp) yield link;
  }

  /** The node that advertises this address, if it is this node or a linked one. */
  advertiserOf(address: string): NodeId | undefined {
    if (address === this.#options.self.address) return this.#options.self.id;
    const link = this.#linkTo(address);
    return link?.isUp === true ? link.identity.id : undefined;
  }

  /** Like `advertiserOf`, but also knows other addresses at which a dial has found such a node. */
  nodeAt(address: string): NodeId | undefined {
    const node = this.advertiserOf(address) ?? this.#aliases.get(address) ?? "";
    return node === this.#options.self.id || this.link(node) !== undefined ? node : undefined;
  }

  /** Breaks the link to a node. Nothing more is read from it, not even what has already arrived. */
  drop(node: NodeId): void {
    const link = this.#links.get(node);
    link?.terminate();
    for (const kind of ["control", "data"] as const) {
      const channel = link?.slot(kind)?.channel;
      if (link === undefined || channel === undefined) continue;
      this.#lostChannel(link.identity, kind, channel, { type: "lost", message: "dropped" });
    }
  }

  /**
   * Whether this node is waiting to be admitted by a peer that it dialled. The peer has either not
   * answered the handshake yet, or has just refused it.
   */
  get isBeingJudged(): boolean {
    return this.#dialler.isGreeting || this.#options.platform.clock.now() < this.#judgedUntil;
  }

  /** The number of incoming connections that have not finished the handshake. */
  get greetingCount(): number {
    return this.#acceptor.greetingCount;
  }

  /**
   * Sends a message to a node, or drops it when there is no link.
   * @returns an error if the message cannot be encoded: `too_large`, `invalid_argument`
   */
  send(node: NodeId, channel: LinkChannel, message: Message): LatticeError | undefined {
    const link = this.#links.get(node);
    // The control channel opens first, and its messages must be answered. If a digest went
    // unanswered, two nodes that consider each other dead would do so forever.
    if (link === undefined || (channel === "data" && !link.isUp)) return undefined;
    try {
      link.send(channel, message);
      return undefined;
    } catch (error) {
      if (error instanceof LatticeError) return error;
      throw error;
    }
  }

  /**
   * Whether the data channel to a node has room for messages, is full or is gone. If it is full,
   * `drained` is called once it has room.
   */
  roomFor(node: NodeId): LinkRoom {
    const channel = this.link(node)?.data;
    if (channel === undefined) return "gone";
    return channel.hasRoom() ? "room" : "full";
  }

  /**
   * Sets the members to keep links to, and dials them. Links to other nodes stay until they break.
   */
  setWanted(members: Iterable<WantedPeer>): void {
    this.#wanted.clear();
    for (const member of members) this.#wanted.set(member.id, member);
    for (const [id, wait] of this.#politeWaits) {
      if (this.#wanted.has(id)) continue;
      wait.cancel();
      this.#politeWaits.delete(id);
    }
    for (const { id, boot } of this.#lost.takeUnwanted(this.#wanted)) {
      // The peer will not be dialled again, so it has to count as unreachable.
      this.#options.platform.timers.defer(() => {
        if (!this.#closed) this.#evidence(id, boot, "unreachable");
      });
    }
    this.#dialler.keep(new Set([...this.#wanted.values()].map(({ address }) => address)));
    for (const id of this.#wanted.keys()) this.#seek(id);
  }

  /**
   * Dials an address without knowing which node is there, in order to join a cluster or heal a
   * split.
   */
  dial(address: string): void {
    const { transport } = this.#options;
    if (transport.resolve === undefined) this.#dialUnknown(address);
    else {
      void transport.resolve(address).then((addresses) => {
        for (const each of addresses) this.#dialUnknown(each);
      });
    }
  }

  #dialUnknown(address: string): void {
    const isOwn = this.#options.self.address === address;
    if (this.#closed || isOwn || this.#linkTo(address) !== undefined) return;
    this.#dialler.dial(address, "control");
  }

  /** Takes an incoming connection from the transport. */
  accept(connection: Connection): ConnectionHandlers {
    return this.#acceptor.accept(connection);
  }

  /** Sends `goodbye` to all peers and closes their links. */
  close(): void {
    this.#closed = true;
    this.#acceptor.close();
    this.#dialler.close();
    for (const wait of this.#politeWaits.values()) wait.cancel();
    for (const link of this.#links.values()) {
      link.send("control", { type: "goodbye", reason: "leaving" });
      link.send("data", { type: "goodbye", reason: "leaving" });
      link.close(closeCodes.goingAway, "leaving");
    }
  }

  #handlersFor(peer: NodeIdentity, kind: LinkChannel, channel: MessageChannel): MessageHandlers {
    return {
      message: (message) => {
        this.#received(peer, kind, channel, message);
      },
      closed: (_code, reason) => {
        this.#lostChannel(peer, kind, channel, reason);
      },
      drain: () => {
        if (kind === "data") this.#options.events.drained(peer.id);
      },
    };
  }

  #received(
    peer: NodeIdentity,
    kind: LinkChannel,
    channel: MessageChannel,
    message: Message,
  ): void {
    const link = this.#links.get(peer.id);
    if (link?.reads(kind, channel) !== true) return;
    if (kind === "data") link.dataHeardAt = this.#options.platform.clock.now();
    else link.hasHeardControl = true;
    if (message.type === "echo" && !message.reply) link.echo(kind);
    if (message.type === "goodbye") link.goodbye ||= message.reason === "leaving";
    else if (kind === "data" && !link.isUp) link.early.push(message);
    else this.#options.events.message(peer, message);
  }

  #attach(
    peer: NodeIdentity,
    kind: LinkChannel,
    channel: MessageChannel,
    dialledByUs: boolean,
  ): void {
    const link = this.#linkFor(peer, !dialledByUs);
    const old = link.slot(kind);
    if (old !== undefined) {
      const lowerDials = this.#options.self.id < peer.id;
      if (old.dialledByUs !== dialledByUs && dialledByUs !== lowerDials) {
        this.#linger(link, channel);
        return;
      }
      this.#linger(link, old.channel);
    }
    link.set(kind, channel, dialledByUs);
    const lacksData = link.slot("data") === undefined;
    if (dialledByUs && kind === "control" && lacksData) this.#dialler.dial(peer.address, "data");
    if (!link.isUp || link.announced) return;
    link.announced = true;
    this.mismatchedPeers.linked(peer);
    link.dataHeardAt = this.#options.platform.clock.now();
    this.#endPoliteWait(peer.id);
    this.#timers.after(soundLinkMs, () => {
      if (this.#links.get(peer.id) === link) this.#dialler.forgive(peer.address);
    });
    this.#options.events.linkUp(peer);
    for (const message of link.early.splice(0))
      if (this.link(peer.id) === link) this.#options.events.message(peer, message);
  }

  /** Keeps reading a superseded channel for a short time, then closes it. */
  #linger(link: PeerLink, channel: MessageChannel): void {
    link.linger(channel);
    this.#timers.after(lingerMs, () => {
      channel.send({ type: "goodbye", reason: "duplicate_link" });
      channel.close(closeCodes.normal, "duplicate_link");
    });
  }

  /**
   * Finds or creates the link to a peer's process. An existing link is replaced if the peer has
   * restarted, or if a new dial from the peer shows that it has lost that link.
   */
  #linkFor(peer: NodeIdentity, isDialledByPeer: boolean): PeerLink {
    const known = this.#links.get(peer.id);
    const now = this.#options.platform.clock.now();
    const isSame = known?.identity.boot === peer.boot;
    // A peer that dials again has lost the old link, and everything sent over it since, without an
    // error here.
    if (isSame && !(isDialledByPeer && known.isOld(now))) return known;
    const link = new PeerLink(peer, now);
    this.#links.set(peer.id, link);
    // A new boot proves that earlier boots whose links broke are gone.
    for (const { id, boot } of this.#lost.takeEarlierLives(peer)) {
      this.#evidence(id, boot, "replaced");
    }
    this.#timers.after(halfLinkMs, () => {
      if (this.#links.get(peer.id) === link && !link.isUp) link.terminate();
    });
    if (known !== undefined) {
      if (known.announced) this.#options.events.linkDown(known.identity);
      known.terminate();
      if (!isSame) this.#evidence(peer.id, known.identity.boot, "replaced");
    }
    return link;
  }

  #lostChannel(
    peer: NodeIdentity,
    kind: LinkChannel,
    channel: MessageChannel,
    reason: CloseReason,
  ): void {
    const link = this.#links.get(peer.id);
    const was = link?.clear(kind, channel);
    if (link === undefined || was === "unknown") return;
    if (was === "lingering") {
      // The superseded channel broke instead of closing cleanly, so messages may be lost, and the
      // link must end too.
      if (reason.type === "lost") link.terminate();
      return;
    }
    this.#links.delete(peer.id);
    const wasUp = link.announced;
    link.announced = false;
    link.terminate();
    if (wasUp) this.#options.events.linkDown(link.identity);
    if (this.#closed) return;
    if (link.goodbye) {
      this.#evidence(peer.id, peer.boot, "goodbye");
      return;
    }
    const { logger, clock } = this.#options.platform;
    logger.debug("link lost", { peer: peer.id, why: reason.message });
    if (wasUp) this.#lost.add(peer.address, link.identity);
    if (wasUp && clock.now() - link.openedAt >= soundLinkMs) {
      this.#dialler.dial(peer.address, "control");
    } else {
      this.#dialler.dialLater(peer.address);
    }
  }

  #dialled(address: string, kind: LinkChannel, outcome: DialOutcome): void {
    const { events } = this.#options;
    if (outcome.type !== "refused-hello") events.notRefused(address);
    if (outcome.type === "welcomed") {
      this.#welcomed(address, kind, outcome);
      return;
    }
    if (outcome.type === "refused-hello") {
      this.#refused(address, outcome);
    } else {
      if (outcome.type === "unproven") events.unproven(address, outcome.message);
      this.#tellAbout(address, outcome.type === "nobody" ? "refused" : "unreachable");
    }
    // One channel alone is no link, and would stay open forever.
    if (kind === "data") this.#linkTo(address)?.terminate();
    if (this.#isSought(address)) this.#dialler.dialLater(address, outcome.type === "hung-up");
  }

  #refused(address: string, outcome: DialOutcome & { readonly type: "refused-hello" }): void {
    const { events } = this.#options;
    const { code, message, hint } = outcome.refused;
    if (code === "settings_mismatch" && hint !== undefined && events.takesCount(hint)) return;
    if (code === "same_node") {
      this.#noteAlias(address, this.#options.self);
      // The previous process is gone, because this node now has its address.
      this.#tellAbout(address, "replaced");
    } else {
      this.#judgedUntil = this.#options.platform.clock.now() + judgedMs;
      // The previous process is gone, because a node of another cluster has its address.
      if (code === "cluster_mismatch" || code === "other_cluster")
        this.#tellAbout(address, "replaced");
    }
    if (isMismatch(outcome.refused)) this.mismatchedPeers.note({ address, message });
    if (code === "boot_too_low" && hint !== undefined) events.bootTooLow(hint);
    else events.refused(address, code, message);
  }

  #welcomed(
    address: string,
    kind: LinkChannel,
    outcome: DialOutcome & { readonly type: "welcomed" },
  ): void {
    const { peer, channel, features } = outcome;
    this.#noteAlias(address, peer);
    this.#tellAbout(address, "replaced", peer);
    // Another process may have that id, or is being tested: the next dial may find it gone.
    const isFree = this.#options.judgeHello(peer).type === "accept";
    if (!isFree || this.#options.admit(peer, features) !== undefined) {
      const why = isFree ? "the link is not admitted" : "another process has this node id";
      channel.close(closeCodes.normal, why);
      if (this.#isSought(address)) this.#dialler.dialLater(address);
      return;
    }
    outcome.adopt(this.#handlersFor(peer, kind, channel));
    this.#attach(peer, kind, channel, true);
  }

  #noteAlias(address: string, node: NodeIdentity): void {
    this.#aliases.delete(address);
    if (address !== node.address) this.#aliases.set(address, node.id);
    if (this.#aliases.size > aliasesMax) this.#aliases.delete(this.#aliases.keys().next().value!);
  }

  /**
   * Reports the result of a dial as evidence that the processes last seen at that address may be
   * gone.
   */
  #tellAbout(address: string, evidence: LinkEvidence, answered?: NodeIdentity): void {
    const about = new Map<NodeId, WantedPeer>();
    for (const peer of this.#wanted.values())
      if (peer.address === address) about.set(peer.id, peer);
    const lost = this.#lost.at(address);
    if (lost !== undefined) about.set(lost.id, lost);
    for (const { id, boot } of about.values()) {
      const isSame = answered?.id === id && answered.boot <= boot;
      if (!isSame && this.link(id) === undefined) this.#evidence(id, boot, evidence);
    }
    if (evidence !== "unreachable") this.#lost.delete(address);
  }

  #evidence(node: NodeId, boot: number, evidence: LinkEvidence): void {
    this.#options.events.evidence(node, boot, evidence);
    this.#acceptor.judgeAgain(node);
  }

  /**
   * Dials a member that this node should be linked to: immediately if this node has the lower id,
   * otherwise after `politeWaitMs`.
   */
  #seek(id: NodeId): void {
    const peer = this.#wanted.get(id);
    if (peer === undefined || this.#closed || this.#links.has(id)) return;
    if (this.#options.self.id < id) {
      this.#dialler.dialSoon(peer.address);
      return;
    }
    if (this.#politeWaits.has(id)) return;
    const wait = this.#options.platform.timers.after(politeWaitMs, () => {
      this.#politeWaits.delete(id);
      const still = this.#wanted.get(id);
      if (still !== undefined && !this.#links.has(id)) this.#dialler.dialSoon(still.address);
    });
    this.#politeWaits.set(id, wait);
  }

  #endPoliteWait(id: NodeId): void {
    this.#politeWaits.get(id)?.cancel();
    this.#politeWaits.delete(id);
  }

  #linkTo(address: string): PeerLink | undefined {
    for (const link of this.#links.values()) if (link.identity.address === address) return link;
    return undefined;
  }

  #isSought(address: string): boolean {
    if (this.#closed || this.#linkTo(address) !== undefined) return false;
    for (const peer of this.#wanted.values()) if (peer.address === address) return true;
    return false;
  }
}
