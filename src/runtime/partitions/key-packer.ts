/**
 * Packs keys that are unlikely to be used soon, before their budget (`key-budget.ts`) forces it.
 *
 * Packing and waking cost far more than a call, so keys that fit easily stay awake for minutes. On a
 * *crowded* node, a key is packed after one idle round. A woken key is even put back right after its
 * use, unless that has happened to it recently (2Q: Johnson and Shasha, VLDB 1994). So a scan does
 * not displace the hot keys, and its objects die young, when they are cheap to collect.
 */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Clock, Timers } from "../../platform/platform.ts";
import type { Replica } from "../../replication/replica.ts";
import { limits } from "../../replication/timing.ts";
import type { Entity } from "../../state/entity.ts";
import type { Buggify } from "../buggify.ts";
import { PacedScan, type Pace } from "../scheduler/paced-scan.ts";
import type { KeyBudget } from "./key-budget.ts";

/** Unless the node is crowded, keys age only once in this many rounds, which is five minutes. */
const roundsPerAge = 20;
/** Counts packed keys. */
const pace: Pace = { sliceSize: limits.passivated, pauseMs: 4, firstPauseMs: 0 };
/** The pause between two slices of a large partition. A million keys then age in about a round. */
const slicePauseMs = 60;
/** A woken key that is still in use after this time stays awake. */
const briefMs = 100;

export interface KeyPackerOptions {
  readonly clock: Clock;
  /** Timers that are cancelled when the node stops. */
  readonly timers: Timers;
  readonly replicas: readonly (Replica<Entity> | undefined)[];
  readonly budget: Pick<KeyBudget, "isCrowded" | "awakeBytesMax">;
  readonly isBusy: (entity: EntityName) => boolean;
  readonly buggify?: Pick<Buggify, "packsEarly"> | undefined;
}

interface Woken {
  readonly partition: PartitionId;
  readonly name: EntityName;
  readonly at: number;
}

export class KeyPacker {
  readonly #options: KeyPackerOptions;
  readonly #scan: PacedScan<PartitionId>;
  /** The partitions in which all keys age at the next visit. Deleted and expired keys always do. */
  readonly #aging = new Set<PartitionId>();
  /** The large partitions that wait for their next slice. */
  readonly #resting = new Set<PartitionId>();
  /** The keys to put back. Those that are still in use are tried again when the next key wakes. */
  readonly #woken: Woken[] = [];
  #isDue = false;
  /** Two generations of keys that were put back. Each is full when its keys would fill the budget. */
  #recent = new Set<EntityName>();
  #earlier = new Set<EntityName>();
  #recentBytes = 0;

  constructor(options: KeyPackerOptions) {
    this.#options = options;
    this.#scan = new PacedScan(options.timers, pace, (partition) => this.#packIdle(partition));
  }

  /** Call this for every partition in every round of `AntiEntropy`. */
  endRound(partition: PartitionId, round = 0): void {
    const { budget, buggify } = this.#options;
    const isTime = (round + partition) % roundsPerAge === 0 || buggify?.packsEarly === true;
    if (isTime || budget.isCrowded) this.#aging.add(partition);
    if (!this.#resting.has(partition)) this.#scan.add(partition);
  }

  /** Notes that a packed or cold key was woken. */
  woke(partition: PartitionId, name: EntityName): void {
    const { budget, clock, timers } = this.#options;
    if (!budget.isCrowded || this.#recent.has(name) || this.#earlier.has(name)) return;
    this.#woken.push({ partition, name, at: clock.now() });
    if (!this.#isDue) timers.afterPoll(this.#putBack);
    this.#isDue = true;
  }

  #packIdle(partition: PartitionId): number {
    const { replicas, isBusy } = this.#options;
    const aging = this.#aging.delete(partition) ? "all" : "ended";
    const replica = replicas[partition];
    const count = replica?.passivate(isBusy, aging) ?? 0;
    if (replica?.isAging === true) this.#aging.add(partition);
    if (replica?.isAging === true || replica?.isTidying === true) this.#goOnLater(partition);
    return count;
  }

  #goOnLater(partition: PartitionId): void {
    this.#resting.add(partition);
    this.#options.timers.after(slicePauseMs, () => {
      this.#resting.delete(partition);
      this.#scan.add(partition);
    });
  }

  readonly #putBack = (): void => {
    const { replicas, isBusy, clock } = this.#options;
    const since = clock.now() - briefMs;
    this.#isDue = false;
    for (const woken of this.#woken.splice(0)) {
      const bytes = replicas[woken.partition]?.putBack(woken.name, isBusy) ?? 0;
      if (bytes > 0) this.#remember(woken.name, bytes);
      else if (woken.at > since) this.#woken.push(woken);
    }
  };

  #remember(name: EntityName, bytes: number): void {
    if (this.#recentBytes > this.#options.budget.awakeBytesMax) {
      this.#earlier = this.#recent;
      this.#recent = new Set();
      this.#recentBytes = 0;
    }
    this.#recent.add(name);
    this.#recentBytes += bytes;
  }
}
