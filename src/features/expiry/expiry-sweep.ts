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
import { expireOperation } from "../../definition/expiry.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { PacedScan, type Pace } from "../../runtime/scheduler/paced-scan.ts";
import { newJob, type Job } from "../../runtime/scheduler/scheduler.ts";
import type { TurnOutcome } from "../../runtime/turns/ports.ts";
import { splitEntityName, type PartitionId } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";

/** How long expired entities are kept. */
const lapsedKeptMs = 24 * 60 * 60 * 1_000;
/** How often a partition is looked at, at most. */
const sweepMs = 60_000;
/** Entities of a partition that are changed together. */
const atOnce = 256;
/** One partition at a time. */
const pace: Pace = { sliceSize: 1, pauseMs: 2 };

/** A pass over the entities of a partition. */
interface Pass {
  readonly entities: Iterator<Entity>;
  /** Changes of some of them that are not committed yet. */
  openCount: number;
}

export class ExpirySweep {
  readonly #runtime: Runtime;
  readonly #keptMs: number;
  /** Due when there is something to do in the partition. */
  readonly #jobs = new Map<PartitionId, Job>();
  readonly #passes = new Map<PartitionId, Pass>();
  readonly #scan: PacedScan<PartitionId>;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#keptMs = runtime.buggify.lapsedKeptMs ?? lapsedKeptMs;
    this.#scan = new PacedScan(runtime.scheduler, pace, (partition) => {
      this.#visit(partition);
      return 1;
    });
  }

  /** This node leads an entity that may expire. */
  note(partition: PartitionId, entity: Entity): void {
    // No step comes before its expiry.
    if (entity.expireAt! >= (this.#jobs.get(partition)?.dueAt ?? Infinity)) return;
    this.#lookAt(partition, this.#nextStepAt(partition, entity));
  }

  /** Memory is short: looks at once where something may have expired. */
  makeRoom(): void {
    for (const [partition, { dueAt }] of this.#jobs) {
      if (dueAt === Infinity || this.#passes.has(partition)) continue;
      if (this.#runtime.memory.isTight(partition)) this.#scan.add(partition);
    }
  }

  /** This node no longer leads the partition. */
  partitionEnded(partition: PartitionId): void {
    this.#cancelLook(partition);
    this.#passes.delete(partition);
  }

  /** Something is to be done in a partition then. Rounded up, so that one pass finds many. */
  #lookAt(partition: PartitionId, at: number): void {
    const { scheduler, clusterNow } = this.#runtime;
    const periodMs = Math.min(sweepMs, this.#keptMs);
    const dueAt = (Math.floor(Math.max(at, clusterNow()) / periodMs) + 1) * periodMs;
    const job = this.#jobs.get(partition) ?? {
      ...newJob(() => this.#due(partition)),
      isUpkeep: true,
    };
    this.#jobs.set(partition, job);
    if (dueAt < job.dueAt) scheduler.at(dueAt, job);
  }

  #cancelLook(partition: PartitionId): void {
    const job = this.#jobs.get(partition);
    if (job !== undefined) this.#runtime.scheduler.cancel(job);
  }

  #due(partition: PartitionId): void {
    if (this.#passes.has(partition)) this.#lookAt(partition, 0);
    else this.#scan.add(partition);
  }

  /** Begins a pass, or goes on with it. */
  #visit(partition: PartitionId): void {
    const { partitions, clusterNow } = this.#runtime;
    const replica = partitions.replica(partition);
    if (replica === undefined || !partitions.isPrimary(partition)) return;
    let pass = this.#passes.get(partition);
    if (pass === undefined) {
      pass = { entities: replica.awakeEntities()[Symbol.iterator](), openCount: 0 };
      this.#passes.set(partition, pass);
      // Whatever comes later is noted anew.
      this.#cancelLook(partition);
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
    const { registry, memory } = this.#runtime;
    if (lapsedAt > 0) {
      const keptMs = memory.isTight(partition) ? 0 : this.#keptMs;
      return Math.max(expireAt, hybridTimeToMs(lapsedAt) + keptMs);
    }
    const { functionName } = splitEntityName(entity.name);
    const isOurs =
      registry.has(functionName) && !registry.hasOperation(functionName, expireOperation);
    return isOurs ? expireAt : Infinity;
  }

  #step(partition: PartitionId, entity: Entity, now: number): void {
    const { turns, addresses } = this.#runtime;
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
    if (pass.openCount === 0) this.#scan.add(partition);
  }
}
