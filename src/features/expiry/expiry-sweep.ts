/**
 * Deletes expired entities. They are already invisible, so there is no hurry: the primary first
 * marks them as lapsed (the turn of `onExpire` does that, if there is one), and deletes them minutes
 * later. It waits up to a day if the state may yet be needed: because a node that is cut off may have kept
 * the key alive, or because a clock that has jumped ahead may be corrected.
 *
 *     expired ─▶ lapsed ── minutes, or a day ──▶ deleted ── an hour ──▶ forgotten, like any deleted entity
 *
 * Finding them takes a scan of a partition. Only partitions with something due are scanned, in
 * batches, each of which waits for the previous one to commit. A packed entity is judged by its
 * summary, and read only when it is due.
 */
import { isFinal } from "../../membership/member.ts";
import { expireOperation } from "../../definition/expiry.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { PacedScan, type Pace } from "../../runtime/scheduler/paced-scan.ts";
import { newJob, type Job } from "../../runtime/scheduler/scheduler.ts";
import type { TurnOutcome } from "../../runtime/turns/ports.ts";
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import { sliceKeys } from "../../runtime/scheduler/walk-keys.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { hasWorkLeft } from "./failed-expiry.ts";

/** How long expired entities are kept if their state may be needed again. */
const lapsedKeptMs = 24 * 60 * 60 * 1_000;
/** How long they are kept otherwise. It is ample for marking a key that has expired, and for a merge after a split. */
const briefMs = 5 * 60 * 1_000;
const jumpMsMin = 10_000;
/** The minimum time between two scans of a partition for expired entities. */
const sweepMs = 60_000;
/** How many expired entities of a partition are processed in one batch. */
const atOnce = 256;
/** A batch also ends once it has unpacked this many bytes. */
const bytesAtOnce = 512 * 1024;
/** The sweep visits one partition at a time, with a pause in between. */
const pace: Pace = { sliceSize: 1, pauseMs: 2 };

type Expiry = Pick<Entity, "expireAt" | "lapsedAt">;

/** One scan of a partition for expired entities. */
interface Pass {
  readonly names: Iterator<EntityName>;
  /** The number of changes in the current batch that are not committed yet. */
  openCount: number;
  /** Whether all names have been visited. */
  isOver: boolean;
}

export class ExpirySweep {
  readonly #runtime: Runtime;
  readonly #keptMs: number;
  /** The job that starts each partition's next sweep. */
  readonly #jobs = new Map<PartitionId, Job>();
  readonly #passes = new Map<PartitionId, Pass>();
  readonly #scan: PacedScan<PartitionId>;
  /** When a link to another node last came up or broke, on the monotonic clock. */
  #linksChangedAt = -Infinity;
  /** When there was last a sign that the cluster's time has jumped ahead, on the same clock. */
  #clockDoubtedAt = -Infinity;
  /** How far the cluster's time was last seen ahead of that clock. */
  #clockOffsetMs = Infinity;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.#keptMs = runtime.buggify.lapsedKeptMs ?? lapsedKeptMs;
    this.#scan = new PacedScan(runtime.scheduler, pace, (partition) => {
      this.#visit(partition);
      return 1;
    });
  }

  /** Schedules a sweep for an entity that this node leads and that has an expiry time. */
  note(partition: PartitionId, name: EntityName, expiry: Expiry): void {
    if (this.#runtime.isHeld()) return;
    // A sweep that comes before this expiry will find the entity anyway.
    if (expiry.expireAt! >= (this.#jobs.get(partition)?.dueAt ?? Infinity)) return;
    this.#lookAt(partition, this.#nextStepAt(partition, name, expiry));
  }

  /** Immediately sweeps the partitions that are short of memory and may hold expired entities. */
  makeRoom(): void {
    for (const [partition, { dueAt }] of this.#jobs) {
      if (dueAt === Infinity || this.#passes.has(partition)) continue;
      if (this.#runtime.memory.isTight(partition)) this.#scan.add(partition);
    }
  }

  linksChanged(): void {
    this.#linksChangedAt = this.#runtime.platform.clock.now();
  }

  /** Stops sweeping a partition that this node no longer leads. */
  partitionEnded(partition: PartitionId): void {
    this.#cancelLook(partition);
    this.#passes.delete(partition);
  }

  /**
   * Schedules a sweep of a partition. The time is rounded up, so that one sweep handles many
   * entities.
   */
  #lookAt(partition: PartitionId, at: number): void {
    const { scheduler, clusterNow } = this.#runtime;
    // A jump shows only against an earlier reading.
    this.#doubtsClock();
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

  /** Starts or continues the sweep of a partition. */
  #visit(partition: PartitionId): void {
    const { partitions, clusterNow } = this.#runtime;
    const replica = partitions.replica(partition);
    if (replica === undefined || !partitions.isPrimary(partition)) return;
    let pass = this.#passes.get(partition);
    if (pass === undefined) {
      pass = { names: replica.entityNames()[Symbol.iterator](), openCount: 0, isOver: false };
      this.#passes.set(partition, pass);
      // The pass schedules the next one for entities that are not due yet.
      this.#cancelLook(partition);
    }
    const now = clusterNow();
    const due = this.#takeDue(partition, pass, now);
    pass.openCount = due.length;
    if (due.length === 0 && pass.isOver) this.#passes.delete(partition);
    else if (due.length === 0) this.#scan.add(partition);
    for (const entity of due) this.#step(partition, entity, now);
  }

  #takeDue(partition: PartitionId, pass: Pass, now: number): readonly Entity[] {
    const { partitions, turns } = this.#runtime;
    const replica = partitions.replica(partition)!;
    const due: Entity[] = [];
    let bytes = 0;
    for (let left = sliceKeys; left > 0; left--) {
      if (due.length === atOnce || bytes >= bytesAtOnce) break;
      const next = pass.names.next();
      pass.isOver = next.done === true;
      if (next.done === true) break;
      const name = next.value;
      const expiry = replica.awakeEntity(name) ?? replica.knownSummary(name);
      if (expiry === undefined) continue;
      const at = this.#nextStepAt(partition, name, expiry);
      // A busy entity is left for the next pass, because its handler would hold up the batch.
      if (at <= now && turns.queuedCount(name) === 0) {
        bytes += replica.storedBytes(name);
        due.push(replica.committedEntity(name)!);
      } else if (at < Infinity) this.#lookAt(partition, at);
    }
    return due;
  }

  /**
   * Returns when the expiry sweep must next act on an entity, either to mark it as expired or to
   * delete it. `Infinity` means never.
   */
  #nextStepAt(partition: PartitionId, name: EntityName, expiry: Expiry): number {
    const { expireAt = Infinity, lapsedAt } = expiry;
    if (expireAt === Infinity) return Infinity;
    const { registry } = this.#runtime;
    if (lapsedAt > 0)
      return Math.max(
        expireAt,
        this.#deletionAt(partition, name, expireAt, hybridTimeToMs(lapsedAt)),
      );
    const { functionName } = splitEntityName(name);
    const isOurs =
      registry.has(functionName) && !registry.hasOperation(functionName, expireOperation);
    return isOurs ? expireAt : Infinity;
  }

  #deletionAt(
    partition: PartitionId,
    name: EntityName,
    expireAt: number,
    lapsedMs: number,
  ): number {
    const { memory, registry, clusterNow, platform } = this.#runtime;
    if (memory.isTight(partition)) return lapsedMs;
    // After a jump that this process has not seen, keys are marked long after they seem to have expired.
    if (lapsedMs - expireAt > briefMs) this.#clockDoubtedAt = platform.clock.now();
    const latestAt = lapsedMs + this.#keptMs;
    const { functionName } = splitEntityName(name);
    // A process does not learn of the nodes that were cut off before it started.
    const isServedInSplits =
      !registry.has(functionName) || registry.find(functionName).settings.whenSplit === "serve";
    if (isServedInSplits || this.#doubtsClock()) return latestAt;
    const earliestAt = this.#mayMerge() ? clusterNow() + briefMs : -Infinity;
    return Math.min(latestAt, Math.max(earliestAt, lapsedMs + briefMs));
  }

  /** Whether the cluster's time may have jumped ahead within the last day. */
  #doubtsClock(): boolean {
    const now = this.#runtime.platform.clock.now();
    const offsetMs = this.#runtime.clusterNow() - now;
    if (offsetMs - this.#clockOffsetMs > jumpMsMin) this.#clockDoubtedAt = now;
    this.#clockOffsetMs = offsetMs;
    return now - this.#clockDoubtedAt < lapsedKeptMs;
  }

  /** Whether another node may hold changes that it has made without a majority. */
  #mayMerge(): boolean {
    const { cluster, requests, platform } = this.#runtime;
    if (platform.clock.now() - this.#linksChangedAt < briefMs || cluster.unheard.size > 0)
      return true;
    for (const [node, { status }] of cluster.members)
      if (!isFinal(status) && !requests.reaches(node)) return true;
    return false;
  }

  #step(partition: PartitionId, entity: Entity, now: number): void {
    const { turns, addresses } = this.#runtime;
    const { lapsedAt } = entity;
    const end = entity.expiryTimer("");
    // A call may recreate the entity before this turn runs.
    const change = (draft: Draft): void => {
      if (end !== undefined) draft.take(end, now);
      else if (draft.lapsedAt === lapsedAt && !hasWorkLeft(draft.entity)) draft.delete();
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
