/**
 * Clears expired entities away. Nobody sees anything of them, so there is no hurry: whoever leads
 * them first notes that they have lapsed (for functions with an `onExpire` its turn has done that),
 * and deletes them a day later. If a wrong clock was the cause, that leaves a day to set it right,
 * and with the right time their state is there again.
 *
 *     expired ─▶ lapsed ── a day ──▶ deleted ── an hour ──▶ forgotten, like all that is deleted
 *
 * Finding them costs a pass over the entities of a partition. It is made only where something is
 * due, and the work is spread: so many entities of a partition at a time, and more when these are
 * committed.
 */
import type { TurnOutcome } from "../../runtime/turns/ports.ts";
import type { Registry } from "../../runtime/registry/registry.ts";
import type { Turns } from "../../runtime/turns/turns.ts";
import { splitEntityName, type PartitionId } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { Timers } from "../../platform/platform.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import type { Partitions } from "../../runtime/partitions/partitions.ts";
import type { Addresses } from "../../runtime/calls/addresses.ts";

/** How long expired entities are kept. */
const lapsedKeptMs = 24 * 60 * 60 * 1_000;
/** How often partitions are looked at. */
const sweepMs = 60_000;
/** Entities of a partition that are changed together. */
const atOnce = 256;
/** Between two partitions. */
const pauseMs = 2;

export interface ExpirySweepOptions {
  /** Closed when the node stops. */
  readonly timers: Pick<Timers, "after">;
  readonly turns: Pick<Turns, "runInternal">;
  readonly registry: Pick<Registry, "has" | "hasOnExpire">;
  readonly addresses: Pick<Addresses, "ofName">;
  readonly partitions: Pick<Partitions, "replica" | "isPrimary">;
  readonly partitionCount: number;
  /** The cluster's time in milliseconds. */
  readonly clusterNow: () => number;
  /** Whether an owner of the partition wants room: then expired entities go at once. */
  readonly isTight: (partition: PartitionId) => boolean;
  /** @default `lapsedKeptMs` */
  readonly keptMs?: number | undefined;
}

/** A pass over the entities of a partition. */
interface Pass {
  readonly entities: Iterator<Entity>;
  /** Changes of some of them that are not committed yet. */
  openCount: number;
}

export class ExpirySweep {
  readonly #options: ExpirySweepOptions;
  readonly #keptMs: number;
  /** When there is something to do in each partition, by the cluster's clock. */
  readonly #dueAt: Float64Array;
  readonly #waiting = new Set<PartitionId>();
  readonly #passes = new Map<PartitionId, Pass>();
  #isArmed = false;
  #isPaused = false;

  constructor(options: ExpirySweepOptions) {
    this.#options = options;
    this.#keptMs = options.keptMs ?? lapsedKeptMs;
    this.#dueAt = new Float64Array(options.partitionCount).fill(Infinity);
  }

  /** This node leads an entity that may expire. */
  note(partition: PartitionId, entity: Entity): void {
    // No step comes before its expiry.
    if ((entity.expireAt ?? Infinity) >= this.#dueAt[partition]!) return;
    this.#lookAt(partition, this.#nextStepAt(partition, entity));
  }

  /** Memory is short: looks at once where something may have expired. */
  makeRoom(): void {
    for (const [partition, at] of this.#dueAt.entries()) {
      if (at === Infinity || this.#passes.has(partition)) continue;
      if (this.#options.isTight(partition)) this.#waiting.add(partition);
    }
    this.#goOn();
  }

  /** This node no longer leads the partition. */
  partitionEnded(partition: PartitionId): void {
    this.#dueAt[partition] = Infinity;
    this.#passes.delete(partition);
  }

  /** Something is to be done in a partition then. */
  #lookAt(partition: PartitionId, at: number): void {
    if (at >= this.#dueAt[partition]!) return;
    this.#dueAt[partition] = at;
    this.#arm();
  }

  #arm(): void {
    if (this.#isArmed) return;
    this.#isArmed = true;
    this.#options.timers.after(Math.min(sweepMs, this.#keptMs), () => {
      this.#isArmed = false;
      const now = this.#options.clusterNow();
      for (const [partition, at] of this.#dueAt.entries()) {
        if (at < Infinity) this.#arm();
        if (at <= now && !this.#passes.has(partition)) this.#waiting.add(partition);
      }
      this.#goOn();
    });
  }

  #goOn(): void {
    if (this.#isPaused || this.#waiting.size === 0) return;
    this.#isPaused = true;
    this.#options.timers.after(pauseMs, () => {
      this.#isPaused = false;
      for (const partition of this.#waiting) {
        this.#waiting.delete(partition);
        this.#visit(partition);
        break;
      }
      this.#goOn();
    });
  }

  /** Begins a pass, or goes on with it. */
  #visit(partition: PartitionId): void {
    const { partitions, clusterNow } = this.#options;
    const replica = partitions.replica(partition);
    if (replica === undefined || !partitions.isPrimary(partition)) return;
    let pass = this.#passes.get(partition);
    if (pass === undefined) {
      pass = { entities: replica.awakeEntities()[Symbol.iterator](), openCount: 0 };
      this.#passes.set(partition, pass);
      // Whatever comes later is noted anew.
      this.#dueAt[partition] = Infinity;
    }
    const now = clusterNow();
    const due = this.#takeDue(partition, pass, now);
    pass.openCount = due.length;
    if (due.length === 0) this.#passes.delete(partition);
    for (const entity of due) this.#step(partition, entity, now);
  }

  #takeDue(partition: PartitionId, { entities }: Pass, now: number): readonly Entity[] {
    const due: Entity[] = [];
    while (due.length < atOnce) {
      const next = entities.next();
      if (next.done === true) break;
      const at = this.#nextStepAt(partition, next.value);
      if (at <= now) due.push(next.value);
      else this.#lookAt(partition, at);
    }
    return due;
  }

  /** When the entity is to be changed next; `Infinity`: not by this. */
  #nextStepAt(partition: PartitionId, entity: Entity): number {
    const { expireAt = Infinity, lapsedAt } = entity;
    if (expireAt === Infinity) return Infinity;
    const { registry, isTight } = this.#options;
    if (lapsedAt > 0) {
      const keptMs = isTight(partition) ? 0 : this.#keptMs;
      return Math.max(expireAt, hybridTimeToMs(lapsedAt) + keptMs);
    }
    const { functionName } = splitEntityName(entity.name);
    const isOurs = registry.has(functionName) && !registry.hasOnExpire(functionName);
    return isOurs ? expireAt : Infinity;
  }

  #step(partition: PartitionId, entity: Entity, now: number): void {
    const { turns, addresses } = this.#options;
    const { lapsedAt } = entity;
    const end = entity.expiryTimer("");
    // A call may have begun it anew by then.
    const change = (draft: Draft): void => {
      if (end !== undefined) draft.take(end, now);
      else if (draft.lapsedAt === lapsedAt) draft.delete();
    };
    turns.runInternal(addresses.ofName(entity.name), change, (outcome) => {
      this.#ended(partition, outcome);
    });
  }

  #ended(partition: PartitionId, outcome: TurnOutcome): void {
    const pass = this.#passes.get(partition);
    if (pass === undefined) return;
    // What fails is tried again in the next pass.
    if (outcome.type !== "ok") this.#lookAt(partition, 0);
    pass.openCount -= 1;
    if (pass.openCount > 0) return;
    this.#waiting.add(partition);
    this.#goOn();
  }
}
