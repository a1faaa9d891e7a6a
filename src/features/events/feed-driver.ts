/**
 * Passes on the events that the turns which emitted them could not: when the outbox has room again,
 * after a merge, and after a takeover.
 */
import type { Turns } from "../../runtime/turns/turns.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Timers } from "../../platform/platform.ts";
import type { Entity } from "../../state/entity.ts";
import type { Partitions } from "../../runtime/partitions/partitions.ts";
import type { Addresses } from "../../runtime/calls/addresses.ts";

/** After a commit that failed. */
const retryMs = 100;

export interface FeedDriverOptions {
  /** Closed when the node stops. */
  readonly timers: Pick<Timers, "after" | "defer">;
  readonly turns: Pick<Turns, "needsPump" | "pump">;
  readonly addresses: Pick<Addresses, "ofName">;
  readonly partitions: Pick<Partitions, "replica" | "isPrimary">;
}

export class FeedDriver {
  readonly #options: FeedDriverOptions;
  /** Entities that are being looked at, and whether they have changed meanwhile. */
  readonly #busy = new Map<EntityName, boolean>();

  constructor(options: FeedDriverOptions) {
    this.#options = options;
  }

  get busyCount(): number {
    return this.#busy.size;
  }

  /** The committed state of an entity that this node leads moved on. */
  entityChanged(_partition: PartitionId, { name, feedIfAny }: Entity): void {
    if (feedIfAny === undefined) return;
    if (!this.#busy.has(name)) this.#options.timers.defer(() => this.#look(name));
    this.#busy.set(name, true);
  }

  #look(name: EntityName): void {
    const { timers, turns, addresses, partitions } = this.#options;
    const address = addresses.ofName(name);
    const { partition } = address;
    const isNews = this.#busy.get(name) === true && partitions.isPrimary(partition);
    const entity = isNews ? partitions.replica(partition)?.tip(name, false) : undefined;
    this.#busy.delete(name);
    if (entity === undefined || !turns.needsPump(address, entity)) return;
    this.#busy.set(name, false);
    turns.pump(address, ({ type }) => {
      if (type !== "ok") this.#busy.set(name, true);
      // By a timer: on a single node all is committed at once, and a long feed would stop other work.
      timers.after(type === "ok" ? 0 : retryMs, () => this.#look(name));
    });
  }
}
