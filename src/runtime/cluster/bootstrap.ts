/**
 * Decides which node creates the cluster (rule 19 of `replication/README.md`). A node is a
 * _candidate_ if it knows of no cluster, `minNodes` nodes are linked, and one of these holds:
 *
 * - it has no join addresses;
 * - they lead to itself too, and more than half of the nodes that they stand for are linked;
 * - it has a bucket, which it must claim and load first (`../keeper.ts`).
 *
 * The candidate with the lowest id creates the cluster. All other nodes wait, however long it takes,
 * until they are given partitions.
 *
 * A node that is refused for a mismatch creates no cluster: it gives up, unless another of its join
 * addresses admits it.
 *
 * A refusal for other settings comes from a cluster of the same name, or from a node that is starting
 * too, and does not say which. So nobody creates a cluster while such a refusal stands. The smaller
 * side gives up first. The other then finds those addresses silent, or gives up after `outlastMs`.
 */
import { majority } from "../../model/acks.ts";
import type { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Platform, Timer } from "../../platform/platform.ts";
import type { CandidacyMessage } from "../../wire/messages.ts";
import type { Links } from "../links/links.ts";
import { JoinList, type Attendance, type JoinListOptions } from "./join-list.ts";

const recheckMs = 100;
/** How often the join addresses are looked up, and those that have not answered are dialled. */
const seekMs = 1_000;
/**
 * The longest time that a starting node waits to be admitted by a server that answered at a join
 * address. A server that takes longer is assumed not to be a cluster node.
 */
const judgementMsMax = 10_000;
/** How long a node outlasts one with other settings, which gives up well before if it is only starting. */
const outlastMs = 10_000;
/** How often a node with other settings is dialled, to see whether it is still there. */
const redialMs = 500;
/** How often a node logs that it is still waiting for a cluster. */
const sayEveryMs = 10_000;
/**
 * How long a node that has company must be a candidate before it creates a cluster, so that the
 * others have time to hear of that, and to report an existing cluster.
 */
const quorumSettleMs = 300;

export interface BootstrapOptions {
  readonly platform: Platform;
  readonly self: NodeId;
  readonly joinAddresses: readonly string[];
  readonly resolve: JoinListOptions["resolve"];
  readonly joinWaitMs: number;
  readonly minNodes: number;
  readonly links: Pick<
    Links,
    "advertiserOf" | "nodeAt" | "dial" | "send" | "upLinks" | "isBeingJudged"
  >;
  /** The members that are considered alive, including this node. */
  aliveNodes(): readonly NodeId[];
  isLinked(node: NodeId): boolean;
  /** Whether another node has named a cluster to this one, which may have heard nothing else of it. */
  knowsCluster(): boolean;
  /** Whether `prepare` claims a bucket, which rules out a second cluster. */
  claimsBucket(): boolean;
  /**
   * Prepares the cluster with the id `genesis`, and resolves to whether it may be created. Returns
   * `undefined` if there is nothing to prepare. It never rejects.
   */
  prepare?(genesis: string): Promise<boolean> | undefined;
  /**
   * Creates the cluster with the id `genesis`. Called once, and only if this node is the founder.
   * @param quorum how many nodes had to be linked for that
   */
  create(genesis: string, quorum: number): void;
  /**
   * Called once, if this node has no cluster to join because it was refused for an incompatible
   * configuration or protocol.
   */
  giveUp(error: LatticeError): void;
}

/** Writes a wall-clock time as it stands at the front of a cluster's id, where it sorts like the time. */
export function timeInId(ms: number): string {
  return Math.floor(ms).toString(36).padStart(9, "0");
}

export class Bootstrap {
  readonly #options: BootstrapOptions;
  readonly #list: JoinList;
  /** The linked nodes that have said that they are no candidates. Any other may be one. */
  readonly #bystanders = new Set<NodeId>();
  /**
   * The join addresses that refused this node for an incompatible configuration or protocol, each
   * with its error.
   */
  readonly #mismatches = new Map<string, LatticeError>();
  /** Those of them that have other settings, each with the time since which it refuses this node. */
  readonly #differingSince = new Map<string, number>();
  #redialAt = -Infinity;
  #seekAt = -Infinity;
  #timer: Timer | undefined;
  /** Whether the cluster exists, as far as this node knows. */
  #exists = false;
  #isPreparing = false;
  #isStopped = false;
  #startedAt = 0;
  /** The last time at which a join address had answered without yet admitting this node. */
  #heardAt = 0;
  #saidAt = 0;
  /** The time since which this node has been a candidate, or `Infinity` if it is none. */
  #candidateSince = Infinity;

  constructor(options: BootstrapOptions) {
    this.#options = options;
    this.#list = new JoinList({ ...options, addresses: options.joinAddresses });
  }

  get exists(): boolean {
    return this.#exists;
  }

  start(): void {
    if (this.#exists) return;
    const { platform, minNodes } = this.#options;
    this.#startedAt = platform.clock.now();
    this.#heardAt = this.#startedAt;
    if (this.#list.attendance.absent.length === 0 && minNodes === 1) this.#create();
    else {
      this.#list.refresh();
      this.#lookLater();
    }
  }

  linkUp(node: NodeId): void {
    this.#bystanders.delete(node);
    if (!this.#exists) this.#tell(node);
  }

  heard(node: NodeId, { isCandidate }: CandidacyMessage): void {
    if (isCandidate) this.#bystanders.delete(node);
    else if (!this.#exists) this.#bystanders.add(node);
  }

  /**
   * Records that the node at `address` has a different cluster name, secret or protocol.
   */
  mismatch(address: string, error: LatticeError): void {
    this.#mismatches.set(address, error);
    const { present, absent } = this.#list.attendance;
    if (present.size <= 1 && absent.every((one) => this.#mismatches.has(one))) this.#giveUp();
  }

  /** Records that the node at `address` has the same cluster name, but other settings. */
  differs(address: string, error: LatticeError): void {
    if (this.#exists || this.#isStopped) return;
    const { platform, joinWaitMs } = this.#options;
    const now = platform.clock.now();
    const since = this.#differingSince.get(address) ?? now;
    this.#differingSince.set(address, since);
    if (now - since >= Math.max(outlastMs, 2 * joinWaitMs)) this.#end(error);
    else this.mismatch(address, error);
  }

  /** Records that whoever had other settings at `address` has ended, or has been corrected. */
  differsNoMore(address: string): void {
    if (this.#differingSince.delete(address)) this.#mismatches.delete(address);
  }

  /** Records that a cluster exists, so that this node does not create one. */
  found(): void {
    if (this.#exists) return;
    this.#exists = true;
    this.#timer?.cancel();
  }

  /** Records that this node has given up its cluster. It waits for another, and creates none. */
  abandon(): void {
    this.#exists = false;
    this.#candidateSince = Infinity;
    this.stop();
  }

  stop(): void {
    this.#isStopped = true;
    this.#timer?.cancel();
  }

  #lookLater(): void {
    this.#timer = this.#options.platform.timers.after(recheckMs, () => {
      this.#lookLater();
      this.#decide();
    });
  }

  #decide(): void {
    if (this.#exists) return;
    const { self, platform, links } = this.#options;
    const now = platform.clock.now();
    const alive = [...this.#options.aliveNodes()].sort();
    const attendance = this.#list.attendance;
    const obstacle = this.#obstacleIn(alive, attendance);
    this.#stand(obstacle === undefined, now);
    // A pending handshake is not silence: the peer may belong to a cluster.
    if (links.isBeingJudged) this.#heardAt = now;
    const hasWaited = now >= this.#startedAt + this.#options.joinWaitMs;
    if (hasWaited && this.#giveUp()) return;
    const isFirst = alive.every((node) => node >= self || this.#bystanders.has(node));
    if (this.#differingSince.size > 0) this.#redial(now);
    else if (isFirst && now >= this.#dueAt(alive, attendance)) {
      this.#create();
      return;
    }
    this.#seek(alive, attendance, now);
    this.#say(obstacle, alive, now);
  }

  /** Says why this node is no candidate, if it is none. */
  #obstacleIn(alive: readonly NodeId[], { present, absent }: Attendance): string | undefined {
    const { self, minNodes } = this.#options;
    if (this.#options.knowsCluster())
      return "one exists, but no node with its data has answered. If none will, stop all nodes and start again";
    const silent = absent.length === 0 ? "" : `no answer from ${absent.join(", ")}. `;
    if (this.#needsList && !present.has(self))
      return `${silent}This node creates none, because its join addresses (--join) do not include itself`;
    if (this.#needsList && present.size <= absent.length)
      return `${silent}A new cluster needs more than half of the join addresses (--join)`;
    if (alive.length < minNodes)
      return `${silent}A new cluster needs ${minNodes} nodes (--min-nodes)`;
    const unlinked = alive.filter((node) => node !== self && !this.#options.isLinked(node));
    return unlinked.length === 0 ? undefined : `there is no link to ${unlinked.join(", ")}`;
  }

  get #needsList(): boolean {
    return this.#options.joinAddresses.length > 0 && !this.#options.claimsBucket();
  }

  #stand(isCandidate: boolean, now: number): void {
    if (isCandidate === this.#candidateSince < Infinity) return;
    this.#candidateSince = isCandidate ? now : Infinity;
    for (const { identity } of this.#options.links.upLinks()) this.#tell(identity.id);
  }

  #tell(node: NodeId): void {
    const isCandidate = this.#candidateSince < Infinity;
    this.#options.links.send(node, "data", { type: "candidacy", isCandidate });
  }

  #seek(alive: readonly NodeId[], { absent }: Attendance, now: number): void {
    if (now < this.#seekAt) return;
    this.#seekAt = now + seekMs;
    this.#list.refresh();
    // The membership protocol dials this often only while the node is alone.
    if (alive.length > 1) for (const address of absent) this.#options.links.dial(address);
  }

  #redial(now: number): void {
    if (now < this.#redialAt) return;
    this.#redialAt = now + redialMs;
    for (const address of this.#differingSince.keys()) this.#options.links.dial(address);
  }

  /**
   * Gives up joining if this node was refused as incompatible and has met no compatible node, or if
   * more nodes have other settings than share its own. Returns whether it gave up.
   */
  #giveUp(): boolean {
    const [address] =
      this.#differingSince.size > 0 ? this.#differingSince.keys() : this.#mismatches.keys();
    if (address === undefined || this.#exists || this.#isStopped) return false;
    const aliveCount = this.#options.aliveNodes().length;
    if (aliveCount > 1 && aliveCount >= this.#differingSince.size) return false;
    this.#end(this.#mismatches.get(address)!);
    return true;
  }

  #end(error: LatticeError): void {
    this.stop();
    this.#options.giveUp(error);
  }

  #say(obstacle: string | undefined, alive: readonly NodeId[], now: number): void {
    const { joinWaitMs, platform } = this.#options;
    this.#saidAt = Math.max(this.#saidAt, this.#startedAt + joinWaitMs - sayEveryMs);
    if (now < this.#saidAt + sayEveryMs) return;
    this.#saidAt = now;
    platform.logger.warn(`waiting for a cluster${obstacle ? `: ${obstacle}` : ""}`, { alive });
  }

  /** When this node may create the cluster. Absent nodes get some time, because they may have one. */
  #dueAt(alive: readonly NodeId[], { absent }: Attendance): number {
    const { links, minNodes, joinWaitMs } = this.#options;
    const settledAt = this.#candidateSince + (alive.length > 1 ? quorumSettleMs : 0);
    const isAllHeard = absent.length === 0 && !links.isBeingJudged;
    if (isAllHeard || (minNodes > 1 && !this.#needsList)) return settledAt;
    const heardAt = Math.min(this.#heardAt, this.#startedAt + judgementMsMax);
    return Math.max(settledAt, heardAt + joinWaitMs);
  }

  get #quorum(): number {
    const { present, absent } = this.#list.attendance;
    const listed = this.#needsList ? present.size + absent.length : 0;
    return Math.max(this.#options.minNodes, majority(listed));
  }

  /** Creates the cluster. Its id begins with the time, which tells the older of two clusters. */
  #create(): void {
    if (this.#isPreparing) return;
    const { clock, ids } = this.#options.platform;
    const genesis = `${timeInId(clock.wallNow())}-${ids.unique()}`;
    const end = (mayCreate: boolean): void => {
      this.#isPreparing = false;
      if (mayCreate) {
        this.found();
        this.#options.create(genesis, this.#quorum);
      } else if (!this.#exists) this.#lookLater();
    };
    this.#timer?.cancel();
    this.#isPreparing = true;
    const preparing = this.#options.prepare?.(genesis);
    if (preparing === undefined) end(true);
    else void preparing.then((mayCreate) => this.#isStopped || end(mayCreate));
  }
}
