/** The loads whose rows are arriving at this node, as the primary of their keys (`load-rows.ts`). */
import { assert } from "../../model/assert.ts";
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Timer } from "../../platform/platform.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Draft } from "../../state/draft.ts";
import { StagedRows } from "../../state/staged-rows.ts";

/** A key takes handlers again once its load has been silent for this long. The load may still finish. */
const holdMs = 5_000;
/** The rows of a load that has been silent for this long are dropped. */
const keptMs = 30_000;

interface Load {
  readonly name: EntityName;
  readonly rows: StagedRows;
  steppedAt: number;
  end?: Timer;
}

export class StagedLoads {
  readonly #runtime: Runtime;
  readonly #byId = new Map<string, Load>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Whether a key is about to be replaced, so that a handler's change would be lost or would void the load. */
  holds(name: EntityName): boolean {
    if (this.#byId.size === 0) return false;
    const since = this.#runtime.platform.clock.now() - holdMs;
    return [...this.#byId.values()].some((load) => load.name === name && load.steppedAt > since);
  }

  begin(id: string, draft: Draft): void {
    if (this.rowsOf(id, draft) !== undefined) return;
    const { store, platform } = this.#runtime;
    const { name } = draft.entity;
    const rows = new StagedRows(name, draft.writer, store.hybridTime(platform.clock.now()));
    this.#step(id, { name, rows, steppedAt: 0 });
  }

  /** Returns the rows that a load has brought in this term, and counts that as its progress. */
  rowsOf(id: string, { isFork, writer, entity }: Draft): StagedRows | undefined {
    const load = this.#byId.get(id);
    if (isFork || load?.rows.writer !== writer) return undefined;
    assert(load.name === entity.name, "the rows of a load go to one key");
    this.#step(id, load);
    return load.rows;
  }

  end(id: string): void {
    this.#byId.get(id)?.end?.cancel();
    this.#byId.delete(id);
  }

  partitionEnded(partition: PartitionId): void {
    for (const [id, { name }] of this.#byId)
      if (this.#runtime.partitions.partitionOf(name) === partition) this.end(id);
  }

  #step(id: string, load: Load): void {
    const { platform, scheduler } = this.#runtime;
    this.end(id);
    load.steppedAt = platform.clock.now();
    load.end = scheduler.after(keptMs, () => this.end(id));
    this.#byId.set(id, load);
  }
}
