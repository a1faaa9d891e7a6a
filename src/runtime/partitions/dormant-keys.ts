/**
 * Wakes the packed keys of led partitions when something is due.
 *
 * A packed key with nothing due soon is *dormant*: the features forget it, so it costs only its
 * summary. Shortly before its time, or when something unpacks it, it is announced to them as after
 * a takeover. Due keys are found by scanning a partition's summaries, at most once a minute. A key
 * with pending sends is always due.
 */
import type { EntitySummary } from "../../model/entity-summary.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { limits } from "../../replication/timing.ts";
import type { Entity } from "../../state/entity.ts";
import type { HookLists } from "../hooks.ts";
import { PacedScan, type Pace } from "../scheduler/paced-scan.ts";
import { newJob, type Job, type Scheduler } from "../scheduler/scheduler.ts";
import { namesInSlices } from "../scheduler/names-in-slices.ts";
import type { Partitions } from "./partitions.ts";

const scanPeriodMs = 60_000;
/** Keys wake at least this early, so that pacing does not make their timers late. */
const leadMs = 10_000;
/** Counts keys. */
const scanPace: Pace = { sliceSize: 8_192, pauseMs: 1, firstPauseMs: 0 };
/** Counts bytes, with `keyCostBytes` added for each key. */
const announcePace: Pace = { sliceSize: 256 * 1024, pauseMs: 1, firstPauseMs: 0 };
const keyCostBytes = 512;

export interface DormantKeysOptions {
  readonly scheduler: Scheduler;
  readonly clusterNow: () => number;
  /** @default limits.sliceKeys */
  readonly sliceKeys?: number | undefined;
  readonly partitions: Pick<Partitions, "replica" | "partitionOf">;
  readonly hooks: Pick<HookLists, "onDormant" | "wakeAt" | "upkeepAt">;
}

interface Led {
  readonly partition: PartitionId;
  /** The packed keys that are not dormant. */
  readonly dueSoon: Set<EntityName>;
  readonly nextScan: Job;
  /** Is due with the first timer or task of a dormant key, so that a sleeping node wakes for it. */
  readonly firstWork: Job;
  /** During the takeover, the packed keys that are sorted into dormant and due. Later, all are. */
  sorted: Set<EntityName> | undefined;
  /** The slices of keys that the scan under way has yet to visit. */
  unscanned: Iterator<readonly EntityName[], void> | undefined;
  /** Whether a scan has to begin, after the one under way. */
  isScanDue: boolean;
}

export class DormantKeys {
  readonly #options: DormantKeysOptions;
  readonly #announce: (partition: PartitionId, entity: Entity) => void;
  readonly #led = new Map<PartitionId, Led>();
  readonly #scans: PacedScan<Led>;
  readonly #announcements: PacedScan<EntityName>;

  constructor(
    options: DormantKeysOptions,
    announce: (partition: PartitionId, entity: Entity) => void,
  ) {
    this.#options = options;
    this.#announce = announce;
    this.#scans = new PacedScan(options.scheduler, scanPace, (led) => this.#scan(led));
    this.#announcements = new PacedScan(options.scheduler, announcePace, (name) =>
      this.#read(name),
    );
  }

  get isWaking(): boolean {
    return !this.#scans.isIdle || !this.#announcements.isIdle;
  }

  /**
   * Announces the awake keys of a partition that this node has begun to lead, and sorts the packed
   * ones into dormant and due. It yields after each slice, and keys may wake or be packed then.
   */
  *takeOver(partition: PartitionId): Generator<void, void> {
    const scan = (): void => {
      led.isScanDue = true;
      this.#scans.add(led);
    };
    const led: Led = {
      partition,
      dueSoon: new Set(),
      nextScan: { ...newJob(scan), isUpkeep: true },
      firstWork: newJob(scan),
      sorted: new Set(),
      unscanned: undefined,
      isScanDue: false,
    };
    this.#led.set(partition, led);
    const replica = this.#options.partitions.replica(partition);
    for (const names of namesInSlices(replica, this.#sliceKeys)) {
      for (const name of names) {
        const entity = replica!.awakeEntity(name);
        const summary = entity || isSorted(led, name) ? undefined : replica!.knownSummary(name);
        if (entity !== undefined) this.#announce(partition, entity);
        else if (summary !== undefined) this.packed(partition, name, summary);
      }
      if (names.length === this.#sliceKeys) yield;
    }
    led.sorted = undefined;
  }

  get #sliceKeys(): number {
    return this.#options.sliceKeys ?? limits.sliceKeys;
  }

  end(partition: PartitionId): void {
    const led = this.#led.get(partition);
    if (led === undefined) return;
    this.#led.delete(partition);
    this.#scans.delete(led);
    this.#cancelJobs(led);
  }

  packed(partition: PartitionId, name: EntityName, summary: EntitySummary): void {
    const led = this.#led.get(partition);
    if (led === undefined || !concernsFeatures(summary)) return;
    led.sorted?.add(name);
    if (this.#postpone(led, name, summary)) return this.#tell(partition, name, summary, true);
    led.dueSoon.add(name);
    // During the takeover, the features may not know the key yet.
    if (led.sorted !== undefined) this.#announcements.add(name);
  }

  unpacked(partition: PartitionId, name: EntityName, summary: EntitySummary): void {
    const led = this.#led.get(partition);
    if (led === undefined || !concernsFeatures(summary)) return;
    if (isSorted(led, name) && !led.dueSoon.delete(name)) this.#wake(partition, name, summary);
  }

  /** Announces a key to the features again, unless it is dormant. A packed key stays packed. */
  announceAgain(name: EntityName): void {
    this.#announcements.add(name);
  }

  /** Schedules the scan that will wake a key. Returns false if it is too late for that. */
  #postpone({ nextScan, firstWork }: Led, name: EntityName, summary: EntitySummary): boolean {
    if (summary.hasPendingSends) return false;
    const { hooks, scheduler, clusterNow } = this.#options;
    const workAt = summary.hasTasks ? summary.wakeAt : earliest(hooks.wakeAt, name, summary);
    const dueAt = Math.min(workAt, earliest(hooks.upkeepAt, name, summary));
    const scanAt = Math.floor((dueAt - leadMs) / scanPeriodMs) * scanPeriodMs;
    if (scanAt <= clusterNow()) return false;
    if (scanAt < nextScan.dueAt) scheduler.at(scanAt, nextScan);
    if (workAt < firstWork.dueAt) scheduler.at(workAt, firstWork);
    return true;
  }

  /** Scans one slice of a partition, and returns how many keys it has visited. */
  #scan(led: Led): number {
    const replica = this.#options.partitions.replica(led.partition);
    if (led.unscanned === undefined) {
      this.#cancelJobs(led);
      led.isScanDue = false;
      led.unscanned = namesInSlices(replica, this.#sliceKeys);
    }
    const names = led.unscanned.next().value ?? [];
    if (names.length < this.#sliceKeys) led.unscanned = undefined;
    for (const name of names) this.#wakeIfDue(led, name, replica?.knownSummary(name));
    if (led.unscanned !== undefined || led.isScanDue) this.#scans.add(led);
    return led.unscanned === undefined ? names.length : scanPace.sliceSize;
  }

  #wakeIfDue(led: Led, name: EntityName, summary: EntitySummary | undefined): void {
    if (summary === undefined || !concernsFeatures(summary) || !isSorted(led, name)) return;
    if (led.dueSoon.has(name) || this.#postpone(led, name, summary)) return;
    led.dueSoon.add(name);
    this.#wake(led.partition, name, summary);
  }

  #wake(partition: PartitionId, name: EntityName, summary: EntitySummary): void {
    this.#tell(partition, name, summary, false);
    this.#announcements.add(name);
  }

  /** Announces a key, and returns the cost of that in bytes. */
  #read(name: EntityName): number {
    const { partitions } = this.#options;
    const partition = partitions.partitionOf(name);
    const replica = partitions.replica(partition);
    const led = this.#led.get(partition);
    if (led === undefined || replica === undefined) return keyCostBytes;
    const entity = led.dueSoon.has(name) ? replica.glance(name) : replica.awakeEntity(name);
    if (entity !== undefined) this.#announce(partition, entity);
    return keyCostBytes + replica.storedBytes(name);
  }

  #tell(partition: PartitionId, name: EntityName, summary: EntitySummary, is: boolean): void {
    for (const onDormant of this.#options.hooks.onDormant) onDormant(partition, name, summary, is);
  }

  #cancelJobs({ nextScan, firstWork }: Led): void {
    this.#options.scheduler.cancel(nextScan);
    this.#options.scheduler.cancel(firstWork);
  }
}

function isSorted({ sorted }: Led, name: EntityName): boolean {
  return sorted?.has(name) ?? true;
}

/** Whether a key has timers, an expiry, events, tasks, or pending or failed sends, or is reserved. */
function concernsFeatures(summary: EntitySummary): boolean {
  const { wakeAt, expireAt, feedBytes, hasTasks } = summary;
  if (summary.isReserved) return true;
  const hasSends = summary.hasPendingSends || summary.hasFailedSends;
  return wakeAt < Infinity || expireAt < Infinity || feedBytes > 0 || hasTasks || hasSends;
}

function earliest(hooks: HookLists["wakeAt"], name: EntityName, summary: EntitySummary): number {
  let first = Infinity;
  for (const timeOf of hooks) first = Math.min(first, timeOf(name, summary));
  return first;
}
