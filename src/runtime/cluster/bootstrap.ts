/**
 * Decides which node creates the cluster (rule 19 of `replication/README.md`). A node without join
 * addresses does so at once. With join addresses it is the node with the lowest id among those that
 * see each other, if no member of an existing cluster has answered for `joinWaitMs`. With
 * `minNodes` it is the one with the lowest id as soon as so many nodes are linked and none of them
 * knows of a cluster. All other nodes wait until they are given partitions.
 *
 * A node that is turned away as not fitting creates no cluster: it gives up, unless another of its join
 * addresses lets it in.
 */
import type { LatticeError } from "../../model/error.ts";
import type { NodeId } from "../../model/ids.ts";
import type { Platform, Timer } from "../../platform/platform.ts";

const recheckMs = 100;
/** Admitting a newcomer never takes longer; whatever stays silent for so long is not a node. */
const judgementMsMax = 10_000;
/** How often a waiting node logs that it waits. */
const sayEveryMs = 10_000;
/**
 * Enough nodes have to be linked for this long: a member of an existing cluster would say so at
 * once.
 */
const quorumSettleMs = 300;

export interface BootstrapOptions {
  readonly platform: Platform;
  readonly self: NodeId;
  /**
   * Where other nodes may be; without this node's own address, as far as that is known before
   * dialling.
   */
  readonly joinAddresses: readonly string[];
  readonly joinWaitMs: number;
  readonly minNodes: number;
  /** Members held alive, this node included. */
  aliveNodes(): readonly NodeId[];
  isLinked(node: NodeId): boolean;
  /**
   * Somebody answered at a join address but has not admitted this node yet: it may belong to a
   * cluster.
   */
  isBeingJudged(): boolean;
  /** Called once, if this node is the one to create the cluster. */
  create(genesis: string): void;
  /** Called once, if it fits nowhere. */
  giveUp(error: LatticeError): void;
}

/** The wall time at which a cluster was created. Its genesis id begins with that time. */
export function createdAtOf(genesis: string): number {
  return Number.parseInt(genesis, 36);
}

export class Bootstrap {
  readonly #options: BootstrapOptions;
  /** Join addresses that did not turn out to be other names of this node. */
  readonly #elsewhere: Set<string>;
  /** Addresses that turned this node away as not fitting, and why. */
  readonly #misfits = new Map<string, LatticeError>();
  #timer: Timer | undefined;
  /** The cluster exists, as far as this node knows. */
  #exists = false;
  #startedAt = 0;
  /** When somebody last answered at a join address, without a welcome. */
  #heardAt = 0;
  #saidAt = 0;
  /** Since when enough nodes are linked; `Infinity` while they are not. */
  #enoughSince = Infinity;

  constructor(options: BootstrapOptions) {
    this.#options = options;
    this.#elsewhere = new Set(options.joinAddresses);
  }

  /** Where other nodes may be. */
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
   * A join address turned out to be this node itself under another name, such as `localhost`. If no
   * other address is left, there is nobody to wait for.
   */
  isSelf(address: string): void {
    if (!this.#elsewhere.delete(address) || this.#elsewhere.size > 0) return;
    if (this.#exists || this.#options.minNodes > 1) return;
    this.#timer?.cancel();
    this.#create();
  }

  /** Whoever is at this address has another cluster name, secret, setting or protocol. */
  misfit(address: string, error: LatticeError): void {
    this.#misfits.set(address, error);
    if (this.#misfits.size >= this.#elsewhere.size) this.#giveUp();
  }

  /** A cluster exists: this node waits for its share. */
  found(): void {
    if (this.#exists) return;
    this.#exists = true;
    this.#timer?.cancel();
  }

  stop(): void {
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
    // That is not silence: whoever answers may belong to a cluster.
    if (this.#options.isBeingJudged()) this.#heardAt = now;
    const hasWaited = now >= this.#startedAt + this.#options.joinWaitMs;
    if (hasWaited && this.#giveUp()) return;
    if (now >= this.#dueAt && alive[0] === self) {
      this.#create();
      return;
    }
    this.#say(alive, now);
  }

  /** @returns whether it did: a node that has met its own kind has only met a stranger besides */
  #giveUp(): boolean {
    const [error] = this.#misfits.values();
    if (error === undefined || this.#exists || this.#options.aliveNodes().length > 1) return false;
    this.stop();
    this.#options.giveUp(error);
    return true;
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
    const heardAt = Math.min(this.#heardAt, this.#startedAt + judgementMsMax);
    return heardAt + this.#options.joinWaitMs;
  }

  /**
   * Where two clusters meet, the smaller id wins. It begins with the time, so that the older
   * cluster does.
   */
  #create(): void {
    const { clock, ids } = this.#options.platform;
    const createdAt = Math.floor(clock.wallNow()).toString(36).padStart(9, "0");
    this.found();
    this.#options.create(`${createdAt}-${ids.unique()}`);
  }
}
