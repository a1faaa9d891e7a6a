/** Copies of lost partitions that are being filled. They are only in memory, so a crash leaves no part of one. */
import type { Shape } from "../../definition/kinds.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName, PartitionId, ProcessId } from "../../model/ids.ts";
import { termWriter } from "../../model/writer.ts";
import { letOthersRun } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { walkNames } from "../../runtime/scheduler/walk-keys.ts";
import type { Filling } from "../../runtime/keeper.ts";
import { Draft, type DraftOptions } from "../../state/draft.ts";
import { Entity } from "../../state/entity.ts";

export class Staged implements Filling {
  readonly replicas: Filling["replicas"][number][] = [];
  /** The number of keys with state, once `entities` has gone through them. */
  loadedCount = 0;
  readonly #runtime: Runtime;
  readonly #checkRunning: () => void;
  readonly #newIncarnations = new Map<PartitionId, number>();

  /** @param checkRunning throws if the work must end */
  constructor(
    runtime: Runtime,
    partitions: readonly PartitionId[],
    epoch: number,
    checkRunning: () => void,
  ) {
    this.#runtime = runtime;
    this.#checkRunning = checkRunning;
    const genesis = runtime.fence.genesis!;
    for (const partition of partitions)
      this.replicas[partition] = runtime.partitions.stage(partition, genesis, epoch);
  }

  readonly load: Filling["load"] = (partition, part) => {
    this.replicas[partition]!.load(part);
    if (part.newIncarnation !== undefined)
      this.#newIncarnations.set(partition, part.newIncarnation);
  };

  async room(): Promise<void> {
    const { platform, memory } = this.#runtime;
    await letOthersRun(platform);
    this.#checkRunning();
    // The partitions that were loaded earlier may be about to move away.
    if (memory.level === "full")
      throw new LatticeError("unavailable", "this node is short of memory: start another node");
  }

  has(name: EntityName): boolean {
    return this.#runtime.partitions.partitionOf(name) in this.replicas;
  }

  /** Yields every key, and lets other work run in between. */
  async *entities(): AsyncGenerator<Entity> {
    this.loadedCount = 0;
    for (const replica of this.replicas.flat()) {
      for await (const name of walkNames(this.#runtime, replica)) {
        const entity = replica.glance(name)!;
        if (entity.stateBytes > 0 && !name.startsWith("latticework.")) this.loadedCount += 1;
        yield entity;
      }
    }
  }

  /** Changes a key as a turn would, and creates it if need be. */
  change<S extends Shape>(name: EntityName, shape: S, edit: (draft: Draft<S>) => void): void {
    const entity = this.#copyOf(name);
    const writer = termWriter(this.#runtime.platform.random);
    if (this.#commit({ entity, shape, writer }, edit)) this.#store(entity);
  }

  /** Like `change`, in as many commits as it takes until `step` returns that it is done. */
  async changeInSteps(name: EntityName, step: (draft: Draft) => boolean): Promise<void> {
    const { platform, walkPacer } = this.#runtime;
    const options = { entity: this.#copyOf(name), shape: {}, writer: termWriter(platform.random) };
    let [isDone, hasChanged] = [false, false];
    while (!isDone) {
      if (walkPacer.mustWait()) await walkPacer.wait("");
      if (this.#commit(options, (draft) => void (isDone = step(draft)))) hasChanged = true;
    }
    if (hasChanged) this.#store(options.entity);
  }

  find(name: EntityName): Entity | undefined {
    return this.replicas[this.#runtime.partitions.partitionOf(name)]!.glance(name);
  }

  #copyOf(name: EntityName): Entity {
    const partition = this.#runtime.partitions.partitionOf(name);
    return this.find(name)?.clone() ?? Entity.create(name, this.#newIncarnations.get(partition));
  }

  /** Applies an edit to a copy of a key, and returns whether that has changed it. */
  #commit<S extends Shape>(
    options: Pick<DraftOptions<S>, "entity" | "shape" | "writer">,
    edit: (draft: Draft<S>) => void,
  ): boolean {
    const { platform, settings, store } = this.#runtime;
    const { entity } = options;
    const hybridTime = Math.max(store.timeAt(platform.clock.now()), entity.hybridTime + 1);
    const draft = new Draft({ ...options, hybridTime });
    edit(draft);
    const commit = draft.finish(settings);
    if (commit !== undefined) entity.apply(commit);
    return commit !== undefined;
  }

  #store(entity: Entity): void {
    const { name } = entity;
    const entities = [{ name, image: entity.encodeChunked() }];
    this.load(this.#runtime.partitions.partitionOf(name), { entities });
  }

  /**
   * Makes this process the primary of the partitions, in one step.
   * @throws LatticeError `unavailable` if it has been sent an earlier copy of one
   */
  open(others: readonly ProcessId[]): void {
    const { partitions } = this.#runtime;
    this.#checkRunning();
    if (this.replicas.some((_, partition) => partitions.replica(partition)?.owners !== undefined))
      throw new LatticeError(
        "unavailable",
        "an owner of a lost partition came back during the recovery",
      );
    this.replicas.forEach((replica, partition) => partitions.refound(partition, replica, others));
  }
}
