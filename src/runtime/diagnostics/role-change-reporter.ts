/**
 * Remembers what was reported about each partition, so that only changes are reported. Replicas
 * announce every change of role; operators want to know when this node began or stopped leading, or
 * serving without a majority.
 */
import type { PartitionId, ProcessId } from "../../model/ids.ts";
import type { RoleChange } from "../../replication/effect.ts";
import type { Owners } from "../../wire/replication-messages.ts";
import type { EventPublisher } from "./event-publisher.ts";

export class RoleChangeReporter {
  readonly #events: EventPublisher;
  /** The term numbers of the partitions that this process leads with a majority. */
  readonly #terms = new Map<PartitionId, number>();
  readonly #degraded = new Set<PartitionId>();
  readonly #owners = new Map<PartitionId, readonly ProcessId[]>();

  constructor(events: EventPublisher) {
    this.#events = events;
  }

  roleChanged(partition: PartitionId, { serving, term }: RoleChange): void {
    const led = serving === "primary" ? term?.number : undefined;
    const before = this.#terms.get(partition);
    if (before !== undefined && before !== led) {
      this.#terms.delete(partition);
      this.#events.tell({ type: "primary.ended", partition, term: before });
    }
    if (serving !== "degraded" && this.#degraded.delete(partition)) {
      this.#events.tell({ type: "degraded.ended", partition });
    }
    if (led !== undefined && before !== led) {
      this.#terms.set(partition, led);
      this.#events.tell({ type: "primary.began", partition, term: led });
    }
    if (serving === "degraded" && !this.#degraded.has(partition)) {
      this.#degraded.add(partition);
      this.#events.tell({ type: "degraded.began", partition });
    }
  }

  /**
   * Records a partition's new owners. Only the primary reports the change; other owners remember it
   * in case they take over.
   */
  ownersChanged(partition: PartitionId, owners: Owners, leads: boolean): void {
    const { processes } = owners;
    const before = this.#owners.get(partition) ?? owners.previous.at(-1)?.processes ?? [];
    this.#owners.set(partition, processes);
    if (!leads || !this.#events.isHeard) return;
    const added = processes.filter((process) => !before.includes(process));
    const removed = before.filter((process) => !processes.includes(process));
    if (added.length + removed.length === 0) return;
    this.#events.tell({
      type: "owners.changed",
      partition,
      owners: [...processes],
      added,
      removed,
    });
  }
}
