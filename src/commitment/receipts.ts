/**
 * Tells deciders which intents are safely applied, so that they can forget their decisions (rule T6).
 * Applying waits for no disk, so this happens in rounds, by which time later commits have mostly been synced.
 */
import type { NodeId, PartitionId } from "../model/ids.ts";
import type { Applied } from "../wire/step-messages.ts";
import type { Host } from "./ports.ts";
import type { Key } from "./types.ts";
import type { Share } from "./line.ts";
import type { StepQueue } from "./step-queue.ts";

/** A round begins early once so many keys wait for it, which bounds the decisions that are kept. */
const keysPerRound = 2_048;
const keysPerStep = 512;

/** The intents that one partition has applied in one term, by the node of their decider. */
interface Applies {
  readonly key: Key;
  readonly leadership: object;
  readonly byNode: Map<NodeId, Applied[]>;
}

export class Receipts {
  readonly #host: Host;
  readonly #queue: StepQueue;
  #applied = new Map<PartitionId, Applies>();
  #keyCount = 0;
  /** The receipts that are about to leave. */
  #safe = new Map<NodeId, Applied[]>();

  constructor(host: Host, queue: StepQueue) {
    this.#host = host;
    this.#queue = queue;
  }

  get isEmpty(): boolean {
    return this.#applied.size + this.#safe.size === 0;
  }

  /** Notes a share whose commits are about to be appended. */
  add({ attempt, key, leadership, places, receiptTo }: Share): void {
    if (this.#applied.size === 0) this.#host.tidyLater();
    let applies = this.#applied.get(key.partition);
    if (applies?.leadership !== leadership)
      this.#applied.set(key.partition, (applies = { key, leadership, byNode: new Map() }));
    const keys = applies.byNode.getOrInsert(receiptTo, []);
    for (const { line } of places) keys.push([attempt, line.key.name]);
    const wasFull = this.#keyCount >= keysPerRound;
    this.#keyCount += places.length;
    if (this.#keyCount >= keysPerRound && !wasFull) this.#queue.push(() => this.confirm());
  }

  /** Has the applied intents confirmed. If that fails, their deciders ask the keys themselves. */
  confirm(): void {
    const applied = this.#applied;
    this.#applied = new Map();
    this.#keyCount = 0;
    for (const [partition, { key, leadership, byNode }] of applied) {
      if (this.#host.leadershipOf(partition) !== leadership) continue;
      this.#host.confirmLog(key, {
        isUnattended: true,
        confirmed: (end) => end.type === "ok" && !end.degraded && this.#confirmed(byNode),
      });
    }
  }

  #confirmed(byNode: Applies["byNode"]): void {
    const isFirst = this.#safe.size === 0;
    for (const [node, keys] of byNode) {
      const safe = this.#safe.getOrInsert(node, []);
      for (const key of keys) safe.push(key);
    }
    if (isFirst) this.#queue.push(() => this.#send());
  }

  #send(): void {
    const safe = this.#safe;
    this.#safe = new Map();
    for (const [node, keys] of safe)
      for (let at = 0; at < keys.length; at += keysPerStep)
        this.#queue.send(node, { type: "applied", keys: keys.slice(at, at + keysPerStep) });
  }
}
