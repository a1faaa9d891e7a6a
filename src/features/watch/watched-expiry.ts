/**
 * Tells when watched entities expire, so that their watchers see them go. One that is written again
 * in time is looked at when it would have expired, and not with every change.
 */
import { DueQueue, notQueued, type QueueItem } from "../../runtime/scheduler/due-queue.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import type { Entity } from "../../state/entity.ts";
import { ClusterAlarm } from "../../runtime/scheduler/cluster-alarm.ts";

export interface WatchedExpiryOptions {
  readonly timers: Pick<Timers, "after">;
  /** The cluster's time in milliseconds. */
  readonly clusterNow: () => number;
  /** The entity may have expired: look at it again. */
  readonly changed: (name: EntityName) => void;
}

interface Watched extends QueueItem {
  readonly name: EntityName;
}

export class WatchedExpiry {
  readonly #options: WatchedExpiryOptions;
  readonly #alarm: ClusterAlarm;
  readonly #queue = new DueQueue<Watched>();
  readonly #byName = new Map<EntityName, Watched>();

  constructor(options: WatchedExpiryOptions) {
    this.#options = options;
    const { timers, clusterNow } = options;
    const ring = (): void => {
      this.#look();
    };
    this.#alarm = new ClusterAlarm({ timers, clusterNow, ring });
  }

  /** What watchers may see of an entity: nothing once it has expired. */
  show(entity: Entity | undefined): Entity | undefined {
    const at = entity?.expireAt ?? Infinity;
    if (entity === undefined || at === Infinity) return entity;
    if (at <= this.#options.clusterNow()) return undefined;
    this.#note(entity.name, at);
    return entity;
  }

  /** The cluster's clock was set: something may have expired. */
  clockSet(): void {
    if (!this.#alarm.isSet) return;
    this.#alarm.cancel();
    this.#look();
  }

  stop(): void {
    this.#alarm.cancel();
  }

  #note(name: EntityName, wakeAt: number): void {
    const known = this.#byName.get(name);
    if (known !== undefined && known.wakeAt <= wakeAt) return;
    if (known !== undefined) this.#queue.remove(known);
    const watched = { name, wakeAt, queueIndex: notQueued };
    this.#byName.set(name, watched);
    this.#queue.add(watched);
    this.#alarm.set(wakeAt);
  }

  #look(): void {
    const now = this.#options.clusterNow();
    for (;;) {
      const { first } = this.#queue;
      if (first === undefined) return;
      if (first.wakeAt > now) {
        this.#alarm.set(first.wakeAt);
        return;
      }
      this.#queue.remove(first);
      this.#byName.delete(first.name);
      this.#options.changed(first.name);
    }
  }
}
