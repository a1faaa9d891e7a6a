/**
 * Decides which node creates the cluster (rule 19 of `replication/README.md`). A node without join
 * addresses does so immediately. With join addresses it is the node with the lowest id among those
 * that see each other, if no member of an existing cluster has answered for `joinWaitMs`. With
 * `minNodes` it is the one with the lowest id, as soon as that many nodes are linked and none of
 * them knows of a cluster. All other nodes wait until they are given partitions.
 *
 * With a bucket, the node that would create the cluster must first claim and load the bucket
 * (`../keeper.ts`), and keeps waiting if it cannot.
 *
 * A node that is refused for a mismatch creates no cluster: it gives up, unless another of its join
 * addresses admits it.
 *
 * A refusal for other settings comes from a cluster of the same name, or from a node that is starting
 * too, and does not say which. So nobody creates a cluster while such a refusal stands. The smaller
 * side gives up first. The other then finds those addresses silent, or gives up after `outlastMs`.
 */
import type { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Platform, Timer } from "../../platform/platform.ts";

const recheckMs = 100;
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
 * How long `minNodes` nodes must be linked before they create a cluster, so that a member of an
 * existing cluster has time to report it.
 */
const quorumSettleMs = 300;

export interface BootstrapOptions {
  readonly platform: Platform;
  readonly self: NodeId;
  /**
   * The addresses at which to look for other nodes, excluding those known to be this node's own.
   */
  readonly joinAddresses: readonly string[];
  readonly joinWaitMs: number;
  readonly minNodes: number;
  /** The members that are considered alive, including this node. */
  aliveNodes(): readonly NodeId[];
  isLinked(node: NodeId): boolean;
  dial(address: string): void;
  /**
   * Whether a server at a join address has answered but not yet admitted this node. It may belong
   * to an existing cluster.
   */
  isBeingJudged(): boolean;
  /**
   * Prepares the cluster with the id `genesis`, and resolves to whether it may be created. Returns
   * `undefined` if there is nothing to prepare. It never rejects.
   */
  prepare?(genesis: string): Promise<boolean> | undefined;
  /**
   * Creates the cluster with the id `genesis`. Called once, and only if this node is the founder.
   */
  create(genesis: string): void;
  /**
   * Called once, if this node has no cluster to join because it was refused for an incompatible
   * configuration or protocol.
   */
  giveUp(error: LatticeError): void;
}

/**
 * Extracts a cluster's creation time, in milliseconds since the epoch, from `genesis`, the id that
 * it got when it was created.
 */
export function createdAtOf(genesis: string): number {
  return Number.parseInt(genesis, 36);
}

export class Bootstrap {
  readonly #options: BootstrapOptions;
  /** The join addresses, except those found to point to this node itself. */
  readonly #elsewhere: Set<string>;
  /**
   * The join addresses that refused this node for an incompatible configuration or protocol, each
   * with its error.
   */
  readonly #mismatches = new Map<string, LatticeError>();
  /** Those of them that have other settings, each with the time since which it refuses this node. */
  readonly #differingSince = new Map<string, number>();
  #redialAt = -Infinity;
  #timer: Timer | undefined;
  /** Whether the cluster exists, as far as this node knows. */
  #exists = false;
  #isPreparing = false;
  #isStopped = false;
  #startedAt = 0;
  /** The last time at which a join address had answered without yet admitting this node. */
  #heardAt = 0;
  #saidAt = 0;
  /** The time since which `minNodes` nodes have been linked, or `Infinity` if too few are. */
  #enoughSince = Infinity;

  constructor(options: BootstrapOptions) {
    this.#options = options;
    this.#elsewhere = new Set(options.joinAddresses);
  }

  /** The join addresses that have not turned out to be this node's own. */
  get elsewhere(): readonly string[] {
    return [...this.#elsewhere];
  }

  get exists(): boolean {
    return this.#exists;
  }

  start(): void {
    if (this.#exists) return;
    const { platform, minNodes } = this.#options;
    this.#startedAt = platform.clock.now();
    this.#heardAt = this.#startedAt;
    if (this.#elsewhere.size === 0 && minNodes === 1) this.#create();
    else this.#lookLater();
  }

  /**
   * Records that a join address, such as `localhost`, points to this node itself. If no other
   * address is left and one node is enough, creates the cluster without waiting.
   */
  isSelf(address: string): void {
    if (!this.#elsewhere.delete(address) || this.#elsewhere.size > 0) return;
    if (this.#exists || this.#options.minNodes > 1) return;
    this.#create();
  }

  /**
   * Records that the node at `address` has a different cluster name, secret or protocol.
   */
  mismatch(address: string, error: LatticeError): void {
    this.#mismatches.set(address, error);
    // A name may stand for many nodes, so the refusal of one of its addresses is not that of all.
    if (this.elsewhere.every((one) => this.#mismatches.has(one))) this.#giveUp();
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
    const { self, platform } = this.#options;
    const now = platform.clock.now();
    const alive = [...this.#options.aliveNodes()].sort();
    if (!this.#areEnough(alive)) this.#enoughSince = Infinity;
    else if (this.#enoughSince === Infinity) this.#enoughSince = now;
    // A pending handshake is not silence: the peer may belong to a cluster.
    if (this.#options.isBeingJudged()) this.#heardAt = now;
    const hasWaited = now >= this.#startedAt + this.#options.joinWaitMs;
    if (hasWaited && this.#giveUp()) return;
    if (this.#differingSince.size > 0) this.#redial(now);
    else if (now >= this.#dueAt && alive[0] === self) {
      this.#create();
      return;
    }
    this.#say(alive, now);
  }

  #redial(now: number): void {
    if (now < this.#redialAt) return;
    this.#redialAt = now + redialMs;
    for (const address of this.#differingSince.keys()) this.#options.dial(address);
  }

  /**
   * Gives up joining if this node was refused as incompatible and has met no compatible node, or if
   * more nodes have other settings than share its own. Returns whether it gave up.
   */
  #giveUp(): boolean {
    const [address] =
      this.#differingSince.size > 0 ? this.#differingSince.keys() : this.#mismatches.keys();
    if (address === undefined || this.#exists) return false;
    const aliveCount = this.#options.aliveNodes().length;
    if (aliveCount > 1 && aliveCount >= this.#differingSince.size) return false;
    this.#end(this.#mismatches.get(address)!);
    return true;
  }

  #end(error: LatticeError): void {
    this.stop();
    this.#options.giveUp(error);
  }

  #say(alive: readonly NodeId[], now: number): void {
    const { joinWaitMs, minNodes, platform } = this.#options;
    this.#saidAt = Math.max(this.#saidAt, this.#startedAt + joinWaitMs - sayEveryMs);
    if (now < this.#saidAt + sayEveryMs) return;
    this.#saidAt = now;
    platform.logger.warn("waiting for a cluster", { wanted: minNodes, alive });
  }

  #areEnough(alive: readonly NodeId[]): boolean {
    const { self, minNodes } = this.#options;
    const isHere = (node: NodeId): boolean => node === self || this.#options.isLinked(node);
    return alive.length >= minNodes && alive.every(isHere);
  }

  get #dueAt(): number {
    if (this.#options.minNodes > 1) return this.#enoughSince + quorumSettleMs;
    if (this.#elsewhere.size === 0 && !this.#options.isBeingJudged()) return -Infinity;
    const heardAt = Math.min(this.#heardAt, this.#startedAt + judgementMsMax);
    return heardAt + this.#options.joinWaitMs;
  }

  /**
   * Creates the cluster. When two clusters merge, the one with the smaller id wins. The id
   * therefore begins with the creation time, so that the older cluster wins.
   */
  #create(): void {
    if (this.#isPreparing) return;
    const { clock, ids } = this.#options.platform;
    const createdAt = Math.floor(clock.wallNow()).toString(36).padStart(9, "0");
    const genesis = `${createdAt}-${ids.unique()}`;
    const end = (mayCreate: boolean): void => {
      this.#isPreparing = false;
      if (mayCreate) {
        this.found();
        this.#options.create(genesis);
      } else if (!this.#exists) this.#lookLater();
    };
    this.#timer?.cancel();
    this.#isPreparing = true;
    const preparing = this.#options.prepare?.(genesis);
    if (preparing === undefined) end(true);
    else void preparing.then((mayCreate) => this.#isStopped || end(mayCreate));
  }
}
