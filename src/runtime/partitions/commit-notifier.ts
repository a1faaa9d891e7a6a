/**
 * Notifies the hooks of changes in the partitions that this node serves. A new primary inherits the
 * entities' pending work, such as sends, so it reports each entity to the hooks once. It does so a
 * few partitions at a time, because after a crash it takes over hundreds while calls are waiting.
 */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import { Entity } from "../../state/entity.ts";
import type { Defects } from "../diagnostics/defects.ts";
import type { CommitCause, HookLists } from "../hooks.ts";
import { PacedScan, type Pace } from "../scheduler/paced-scan.ts";
import { DormantKeys, type DormantKeysOptions } from "./dormant-keys.ts";
import type { Partitions } from "./partitions.ts";

/** Counts steps, each of which replays a partition or a slice of a large one. */
const takeoverPace: Pace = { sliceSize: 4, pauseMs: 2 };

export interface CommitNotifierOptions extends DormantKeysOptions {
  readonly defects: Defects;
  readonly partitions: Pick<Partitions, "replica" | "isPrimary" | "partitionOf">;
  readonly hooks: HookLists;
}

export class CommitNotifier {
  readonly dormantKeys: DormantKeys;
  readonly #options: CommitNotifierOptions;
  readonly #takeoverScan: PacedScan<PartitionId>;
  /** The unfinished replays. */
  readonly #replays = new Map<PartitionId, Iterator<void>>();

  constructor(options: CommitNotifierOptions) {
    this.#options = options;
    this.dormantKeys = new DormantKeys(options, this.#announce);
    this.#takeoverScan = new PacedScan(options.scheduler, takeoverPace, (partition) => {
      const replay = this.#replays.get(partition) ?? this.dormantKeys.takeOver(partition);
      this.#replays.set(partition, replay);
      if (replay.next().done === true) {
        this.#replays.delete(partition);
        return 1;
      }
      if (this.#replays.has(partition)) this.#takeoverScan.add(partition);
      return takeoverPace.sliceSize;
    });
  }

  /** Whether newly led or woken entities have yet to be announced to the `onCommit` hooks. */
  get isReplaying(): boolean {
    return !this.#takeoverScan.isIdle || this.dormantKeys.isWaking;
  }

  /** Runs the `onCommit` hooks for entities whose visible state has changed. */
  committed(partition: PartitionId, names: readonly EntityName[]): void {
    const replica = this.#options.partitions.replica(partition);
    if (replica?.serving === undefined) return;
    const cause = replica.serving === "primary" ? "commit" : "fork";
    for (const name of names) {
      const entity = replica.visibleEntity(name);
      // A deleted and forgotten entity is reported as empty.
      this.tell(partition, entity ?? Entity.create(name), cause);
    }
  }

  /** Runs the `onCommit` hooks for one entity, given in its visible state. */
  tell(partition: PartitionId, entity: Entity, cause: CommitCause): void {
    this.#options.hooks.onCommit.run(partition, entity, cause);
  }

  /**
   * Notifies the hooks that a partition's role, copy or code has changed, and replays its entities
   * if this node leads it.
   */
  reset(partition: PartitionId, leads = this.#options.partitions.isPrimary(partition)): void {
    this.dormantKeys.end(partition);
    this.#replays.delete(partition);
    if (leads) this.#takeoverScan.add(partition);
    else this.#takeoverScan.delete(partition);
    for (const onPartition of this.#options.hooks.onPartition) onPartition(partition, leads);
  }

  readonly #announce = (partition: PartitionId, entity: Entity): void => {
    const { defects, hooks } = this.#options;
    for (const onCommit of hooks.onCommit) {
      defects.run(() => onCommit(partition, entity, "takeover"));
    }
  };
}
