/**
 * Fires the timers of the entities that this node leads: tells the scheduler what is committed and
 * what time it is, and runs due timers as turns of this node. One platform timer serves them all.
 */
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { timersOf } from "../expiry/expiry.ts";
import type { TurnOutcome } from "../../runtime/turns/ports.ts";
import { TimerDelivery, type TimerTask } from "./timer-delivery.ts";
import type { Registry } from "../../runtime/registry/registry.ts";
import { ownTurn, type TurnRequest } from "../../runtime/turns/turn-request.ts";
import type { Turns } from "../../runtime/turns/turns.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Platform } from "../../platform/platform.ts";
import type { Entity } from "../../state/entity.ts";
import { noTimers, type EntityTimer } from "../../state/envelope/timers.ts";
import { ClusterAlarm } from "../../runtime/scheduler/cluster-alarm.ts";
import type { Defects } from "../../runtime/diagnostics/defects.ts";
import type { Announcer } from "../../runtime/diagnostics/announcer.ts";
import type { Partitions } from "../../runtime/partitions/partitions.ts";
import { HeldTimers } from "./held-timers.ts";
import { Leases, type LeasesOptions } from "./leases.ts";
import { LedEntities } from "./led-entities.ts";
import type { Addresses } from "../../runtime/calls/addresses.ts";
import type { ExpirySweep } from "../expiry/expiry-sweep.ts";

/**
 * A timer whose handler does not exist here waits so long: newer code has set it, and nodes may run older
 * code until a deploy is over, or was taken back for a while.
 */
const missingHandlerMs = 24 * 3_600_000;

export interface TimerDriverOptions {
  readonly platform: Platform;
  readonly defects: Defects;
  readonly turns: Turns;
  readonly addresses: Addresses;
  readonly registry: Pick<Registry, "hasOnExpire" | "hasOperation">;
  readonly partitions: Partitions;
  readonly events: Announcer;
  readonly leases: Omit<LeasesOptions, "lapsed">;
  readonly sweep: Pick<ExpirySweep, "note" | "partitionEnded">;
  /** The cluster's time in milliseconds, like `ctx.now`: later primaries agree on it. */
  readonly clusterNow: () => number;
}

export class TimerDriver {
  readonly #options: TimerDriverOptions;
  readonly #delivery: TimerDelivery;
  /** Entities with timers that the scheduler knows. */
  readonly #told = new LedEntities();
  readonly #held: HeldTimers;
  readonly #leases: Leases;
  readonly #alarm: ClusterAlarm;
  #isLooking = false;

  constructor(options: TimerDriverOptions) {
    this.#options = options;
    const { platform, clusterNow } = options;
    const ring = (): void => {
      this.#look();
    };
    this.#alarm = new ClusterAlarm({ timers: platform.timers, clusterNow, ring });
    this.#delivery = new TimerDelivery(options.platform.random);
    const released = (name: EntityName): void => {
      const partition = options.partitions.partitionOf(name);
      if (options.partitions.isPrimary(partition)) this.changed(partition, name);
    };
    this.#held = new HeldTimers(options.platform, released);
    this.#leases = new Leases({ ...options.leases, lapsed: released });
  }

  /** Timers of the entities that this node leads. */
  get count(): number {
    return this.#delivery.count;
  }

  get firedCount(): number {
    return this.#delivery.firedCount;
  }

  get failedCount(): number {
    return this.#delivery.failedCount;
  }

  /** How many of them are due. Costs a pass. @param now of the cluster's clock */
  dueCount(now: number): number {
    return this.#delivery.dueCount(now);
  }

  partitionEnded(partition: PartitionId): void {
    for (const name of this.#told.take(partition)) {
      this.#delivery.drop(name);
      this.#leases.drop(name);
    }
    this.#options.sweep.partitionEnded(partition);
  }

  /** The committed state of an entity that this node leads moved on. */
  changed(partition: PartitionId, name: EntityName): void {
    const entity = this.#options.partitions.replica(partition)?.committedEntity(name);
    if (entity === undefined) this.#update(partition, name, noTimers);
    else this.entityChanged(partition, entity);
  }

  /** The same, for a caller that has the committed form of the entity. */
  entityChanged(partition: PartitionId, entity: Entity): void {
    const { registry, clusterNow, sweep } = this.#options;
    if (entity.expireAt !== undefined) sweep.note(partition, entity);
    this.#update(partition, entity.name, timersOf(entity, registry, clusterNow));
  }

  /** An import is about to write this entity: see `HeldTimers`. */
  hold(name: EntityName): void {
    this.#held.add(name);
  }

  /** The cluster's clock was set: timers may be due sooner. */
  clockSet(): void {
    // Without an alarm the clock must not be read, because that would settle it.
    if (!this.#alarm.isSet) return;
    this.#alarm.cancel();
    this.#look();
  }

  stop(): void {
    this.#held.stop();
    this.#alarm.cancel();
    this.#delivery.stop();
  }

  #update(partition: PartitionId, name: EntityName, present: readonly EntityTimer[]): void {
    // Fast path: most entities have none.
    if (present.length === 0 && this.#told.isEmpty) return;
    const timers = this.#held.has(name) ? noTimers : present;
    if (timers.length === 0 && !this.#told.has(partition, name)) return;
    this.#delivery.update(name, this.#leases.free(name, timers));
    if (timers.length > 0) this.#told.add(partition, name);
    else this.#told.delete(partition, name);
    this.#setAlarm();
  }

  /** Runs what is due now; what becomes due meanwhile waits for a later turn of the event loop. */
  #look(): void {
    if (this.#isLooking) return;
    this.#isLooking = true;
    try {
      const now = this.#options.clusterNow();
      for (const task of this.#delivery.take(now)) this.#begin(task);
    } finally {
      this.#isLooking = false;
    }
    this.#setAlarm();
  }

  /** A timer that cannot start is retried later, like one that fails. */
  #begin(task: TimerTask): void {
    const { defects } = this.#options;
    const hasBegun = defects.run(() => {
      this.#perform(task);
    });
    if (hasBegun) return;
    this.#ended(task, {
      type: "failed",
      error: new LatticeError("unavailable", "it did not begin"),
    });
  }

  #perform(task: TimerTask): void {
    const { turns, addresses, platform, clusterNow } = this.#options;
    const address = addresses.ofName(task.entity);
    const done = (outcome: TurnOutcome): void => {
      this.#ended(task, outcome);
    };
    if (this.#isMissing(task, address)) {
      const what = `${address.name}: its handler ${task.timer.operation} is not in this version`;
      done({ type: "failed", error: new LatticeError("unavailable", what) });
    } else if (task.isRefused) {
      turns.runInternal(address, (draft) => draft.take(task.timer, clusterNow()), done);
    } else turns.submit(requestOf(task.timer, address, platform.clock.now(), done));
  }

  #isMissing({ timer, isRefused }: TimerTask, { functionName }: EntityAddress): boolean {
    const { registry, clusterNow } = this.#options;
    if (isRefused || registry.hasOperation(functionName, timer.operation)) return false;
    return clusterNow() < timer.at + missingHandlerMs;
  }

  #ended(task: TimerTask, outcome: TurnOutcome): void {
    const error = errorOf(outcome);
    const isRefused = this.#delivery.ended(task, error, this.#options.clusterNow());
    if (isRefused && error !== undefined) {
      const { entity, timer } = task;
      const { code, message } = error;
      const { id, operation } = timer;
      this.#options.events.tell({ type: "timer.failed", entity, id, operation, code, message });
    }
    this.#look();
  }

  #setAlarm(): void {
    if (!this.#isLooking) this.#alarm.set(this.#delivery.nextAt);
  }
}

function errorOf(outcome: TurnOutcome): LatticeError | undefined {
  switch (outcome.type) {
    case "ok":
      return undefined;
    case "failed":
      return outcome.error;
    case "degraded_offered":
    case "late":
      return new LatticeError("unavailable", "no majority of the owners is reachable");
  }
}

/**
 * It has the function's deadline and is a root call. Removing the timer in the same commit protects
 * it from running twice.
 */
function requestOf(
  timer: EntityTimer,
  address: EntityAddress,
  arrivedAt: number,
  settle: (outcome: TurnOutcome) => void,
): TurnRequest {
  // A trace of its own: the turn that set the timer may be long over, and periodic timers never
  // end.
  const { operation, input } = timer;
  return ownTurn({ address, operation, input, timer, arrivedAt, deadlineAt: Infinity, settle });
}
