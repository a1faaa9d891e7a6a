/**
 * Manages a client's links to its join addresses and to the members in its routing table. Keeps one
 * link open at all times, and opens others on demand. Tracks each node's reachability for routing.
 */
import { withoutLogin } from "../model/address-login.ts";
import type { PartitionId } from "../model/ids.ts";
import { randomBelow, type Random } from "../model/random.ts";
import type { Platform } from "../platform/platform.ts";
import { maxAttemptsAtOnce } from "../routing/retry-policy.ts";
import type { RoutingTable } from "../routing/routing-table.ts";
import { chooseReader, chooseTarget, standings } from "../routing/target.ts";
import type { Transport } from "../transport/transport.ts";
import type { Message, WelcomeMessage } from "../wire/messages.ts";
import type { Credentials } from "./credentials.ts";
import { NodeLink, type LinkOwner, type Refusal } from "./node-link.ts";
import { downloadRoundsAtFirst } from "./liveness-probe.ts";

/** The maximum number of links per client. Calls to further nodes are forwarded. */
const maxLinks = 128;
/** The maximum number of connection problems listed in an error message. */
const maxProblemsTold = 4;

export interface NodeLinksOptions {
  readonly caller: string;
  readonly platform: Platform;
  readonly transport: Transport;
  readonly table: RoutingTable;
  readonly nodes: readonly string[];
  readonly cluster: string;
  readonly auth: Credentials | undefined;
  readonly direct: boolean;
  readonly isOfNode: boolean;
  readonly events: NodeLinksEvents;
}

export interface NodeLinksEvents {
  /** Called when a node has answered the hello. It refuses the node as `LinkOwner` says. */
  welcomed(link: NodeLink, welcome: WelcomeMessage): boolean;
  message(link: NodeLink, message: Message): void;
  /** Called when the available routes have changed, so that waiting calls can be routed again. */
  routesChanged(): void;
  /** Called every second while a link is lost and another is healthy. */
  lost(link: NodeLink): void;
  drained(link: NodeLink): void;
  ended(link: NodeLink, refused: Refusal | undefined): void;
}

export class NodeLinks implements LinkOwner {
  readonly caller: string;
  readonly platform: Platform;
  readonly transport: Transport;
  readonly cluster: string;
  readonly auth: Credentials | undefined;
  readonly direct: boolean;
  /** Whether the client is a node's own. Its watches are not forwarded, as they could go in a circle. */
  readonly isOfNode: boolean;
  downloadRoundsMax = downloadRoundsAtFirst;
  readonly #options: NodeLinksOptions;
  readonly #byAddress = new Map<string, NodeLink>();
  /** The link to each member of the routing table. The slot -1, for no member, has none. */
  #bySlot: (NodeLink | undefined)[] = [];
  #standing = new Uint8Array(0);
  #boots: ReadonlyMap<string, number> = new Map();
  /** The round-robin counter that spreads stateless calls over the open links. */
  #turn = 0;
  #isClosed = false;
  #whenClosed: (() => void) | undefined;

  constructor(options: NodeLinksOptions) {
    this.#options = options;
    this.caller = options.caller;
    this.platform = options.platform;
    this.transport = options.transport;
    this.cluster = options.cluster;
    this.auth = options.auth;
    this.direct = options.direct;
    this.isOfNode = options.isOfNode;
    for (const address of options.nodes) {
      this.#byAddress.set(address, new NodeLink(this, address));
    }
  }

  /** Whether any node can be called now. */
  get isConnected(): boolean {
    return this.anyReady([]) !== undefined;
  }

  start(): void {
    this.#keepOneOpen();
  }

  /**
   * Shortens the reconnection back-off of all links. Called when calls are waiting and no node is
   * reachable.
   */
  hurry(): void {
    for (const link of this.#byAddress.values()) link.hurry();
  }

  /** The network may have changed: checks all links, and soon redials those that are down. */
  look(): void {
    for (const link of this.#byAddress.values()) link.doubt();
    this.hurry();
  }

  /** Looks for stalled nodes, which cannot report their own replacement, if there is another to turn to. */
  checkQuiet(): void {
    if (this.#byAddress.size > 1) for (const link of this.#byAddress.values()) link.checkQuiet();
  }

  /**
   * The link for a call to a partition, dialled if necessary: to its best owner that was not tried
   * yet, otherwise to any node, which forwards. `undefined` if no node can be reached now.
   */
  route(partition: PartitionId, tried: readonly number[]): NodeLink | undefined {
    const link = this.direct
      ? this.#bySlot[chooseTarget(this.#options.table, partition, this.#standing, tried)]
      : undefined;
    // The table may come from the small side of a split, so the last attempt before a back-off looks beyond it.
    const isLast = tried.length >= (link === undefined ? 1 : maxAttemptsAtOnce);
    const chosen = (isLast ? this.unlisted(tried) : undefined) ?? link;
    if (chosen?.isIdle === true) chosen.dial();
    return chosen ?? this.anyReady(tried) ?? this.anyReady([]);
  }

  /** The link to a random owner, dialled if necessary; `undefined` if none is healthy. */
  routeToAny(partition: PartitionId, random: Random): NodeLink | undefined {
    if (!this.direct) return undefined;
    const link = this.#bySlot[chooseReader(this.#options.table, partition, this.#standing, random)];
    if (link?.isIdle === true) link.dial();
    return link;
  }

  /** Whether `route` would find an owner that was not tried yet and is not known to be down. */
  hasOther(partition: PartitionId, tried: readonly number[]): boolean {
    if (!this.direct) return this.anyReady(tried) !== undefined;
    return chooseTarget(this.#options.table, partition, this.#standing, tried) >= 0;
  }

  /**
   * A healthy link to a node that the last full table lacked, and that may be across a split. In
   * `tried`, all nodes without a slot count as one, which bounds the attempts at them.
   */
  unlisted(tried: readonly number[]): NodeLink | undefined {
    const { listed } = this.#options.table;
    return [...this.#byAddress.values()].find(
      (link) => link.isHealthy && !listed.has(link.node) && !tried.includes(this.slotOf(link)),
    );
  }

  /**
   * Dials the join addresses that the routing table lacks. Called when no owner could serve a call,
   * because the table may come from a node that is cut off from the majority. If the client is
   * linked only to nodes that the table lacks, they may be the ones cut off, so it dials all.
   */
  dialUnlisted(): void {
    const links = [...this.#byAddress.values()];
    const { listed } = this.#options.table;
    const dialsAll = !this.direct && !links.some((link) => link.isHealthy && listed.has(link.node));
    for (const link of links) if (dialsAll || !this.#boots.has(link.address)) link.dial();
  }

  slotOf(link: NodeLink): number {
    return link.node === "" ? -1 : this.#options.table.slotOf(link.node);
  }

  /** Whether the link leads to the primary, as far as this client knows. */
  isPrimary(partition: PartitionId, link: NodeLink): boolean {
    const slot = this.#options.table.ownerSlot(partition, 0);
    return slot >= 0 && this.#options.table.member(slot)?.id === link.node;
  }

  anyReady(tried: readonly number[]): NodeLink | undefined {
    let fallback: NodeLink | undefined;
    for (const link of this.#byAddress.values()) {
      if (!link.isReady || (tried.length > 0 && tried.includes(this.slotOf(link)))) continue;
      if (link.isHealthy) return link;
      fallback = link;
    }
    return fallback;
  }

  /** Picks an open link round-robin, for a call that any node can run. */
  nextReady(tried: readonly number[]): NodeLink | undefined {
    const usable: NodeLink[] = [];
    for (const link of this.#byAddress.values())
      if (link.isHealthy && !tried.includes(this.slotOf(link))) usable.push(link);
    if (usable.length === 0) return this.anyReady(tried) ?? this.anyReady([]);
    return usable[this.#turn++ % usable.length];
  }

  /** Describes why no node can be reached, for error messages. */
  problem(): string {
    return [...this.#byAddress.values()]
      .filter((link) => link.problem !== "")
      .map((link) => `${withoutLogin(link.address)}: ${link.problem}`)
      .slice(0, maxProblemsTold)
      .join("; ");
  }

  /** Updates the links after members of the routing table joined, left, moved or restarted. */
  membersChanged(): void {
    const { table, nodes } = this.#options;
    const wanted = new Set(nodes);
    for (const { address, boot } of table.members()) {
      wanted.add(address);
      const link = this.#byAddress.get(address);
      // The node was restarted, or is listed again: the failures until now no longer count.
      if (this.#boots.size > 0 && (this.#boots.get(address) ?? 0) < boot) link?.forgive();
      if (link === undefined && this.direct && this.#byAddress.size < maxLinks) {
        this.#byAddress.set(address, new NodeLink(this, address));
      }
    }
    this.#boots = new Map(table.members().map(({ address, boot }) => [address, boot]));
    for (const link of [...this.#byAddress.values()]) {
      if (wanted.has(link.address) || link.isOpenOrOpening) continue;
      this.#byAddress.delete(link.address);
      link.close();
    }
    this.#remap();
  }

  /** Ends all links; calls `done` when their connections are gone. */
  close(done: () => void): void {
    this.#isClosed = true;
    for (const link of this.#byAddress.values()) link.close();
    this.#whenClosed = done;
    this.#settleClose();
  }

  terminate(): void {
    for (const link of this.#byAddress.values()) link.terminate();
  }

  /** Ends the connections of all links but one, because they are those of a former user. */
  dropOthers(kept: NodeLink): void {
    for (const link of this.#byAddress.values())
      if (link !== kept) link.drop("the user has changed");
  }

  welcomed(link: NodeLink, welcome: WelcomeMessage): boolean {
    return this.#options.events.welcomed(link, welcome);
  }

  message(link: NodeLink, message: Message): void {
    this.#options.events.message(link, message);
  }

  drained(link: NodeLink): void {
    this.#options.events.drained(link);
  }

  changed(link: NodeLink): void {
    if (this.#isClosed) return;
    // A client that needs only one link gives up its other dials.
    if (link.isHealthy && !this.direct)
      for (const other of this.#byAddress.values()) other.abandon();
    this.#remap();
    this.#keepOneOpen();
    if (link.isLost && this.anyReady([])?.isHealthy) this.#options.events.lost(link);
    this.#options.events.routesChanged();
  }

  ended(link: NodeLink, refused: Refusal | undefined): void {
    if (this.#isClosed) {
      this.#settleClose();
      return;
    }
    this.#remap();
    this.#options.events.ended(link, refused);
    this.#keepOneOpen();
    this.#options.events.routesChanged();
  }

  /** Dials a random known node, unless a healthy link is open or about to open. */
  #keepOneOpen(): void {
    if (this.#isClosed) return;
    const idle: NodeLink[] = [];
    let lateCount = 0;
    for (const link of this.#byAddress.values()) {
      if (link.isPromising || link.isHealthy) return;
      if (link.isIdle) idle.push(link);
      if (link.isLate) lateCount += 1;
    }
    idle[randomBelow(this.platform.random, idle.length)]?.dial(lateCount);
  }

  #remap(): void {
    const { table } = this.#options;
    const count = table.slotCount;
    if (this.#standing.length !== count) this.#standing = new Uint8Array(count);
    this.#bySlot = new Array<NodeLink | undefined>(count).fill(undefined);
    // A join address may be another name of a member, so open links are checked first.
    for (const link of this.#byAddress.values()) {
      const slot = this.slotOf(link);
      if (slot >= 0 && link.isReady) this.#bySlot[slot] = link;
    }
    for (let slot = 0; slot < count; slot++) {
      const member = table.member(slot);
      if (member === undefined) continue;
      if (this.direct) this.#bySlot[slot] ??= this.#byAddress.get(member.address);
      this.#standing[slot] = this.#bySlot[slot]?.standing ?? standings.down;
    }
  }

  #settleClose(): void {
    for (const link of this.#byAddress.values()) if (link.isClosing) return;
    this.#whenClosed?.();
    this.#whenClosed = undefined;
  }
}
