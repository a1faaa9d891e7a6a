/**
 * Answers `sync`, by which a client learns that a watch includes its calls. The node first catches
 * up with all answered commits, then sends the value if it has changed, and then `synced`.
 */
import type { PartitionId } from "../../model/ids.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { SyncMessage } from "../../wire/messages.ts";
import { confirmPrimary } from "./confirm-primary.ts";
import type { ForwardedWatches } from "./forwarded-watches.ts";
import { maxSyncsPerLink, queryAgainMs } from "./subscriptions/limits.ts";
import type { Selection } from "./subscriptions/selection.ts";
import type { LinkId } from "./subscriptions/watcher.ts";
import type { Watchers } from "./subscriptions/watchers.ts";

export interface SyncsOptions {
  readonly watchers: Watchers;
  readonly forwarded: ForwardedWatches;
  /** Makes a selection stale if answered commits of other keys may have changed it. */
  readonly catchUp: (selection: Selection) => Promise<void>;
  readonly flushSoon: () => void;
}

export class Syncs {
  readonly #runtime: Runtime;
  readonly #options: SyncsOptions;
  /** How many requests of each connection are catching up. */
  readonly #counts = new Map<LinkId, number>();

  constructor(runtime: Runtime, options: SyncsOptions) {
    this.#runtime = runtime;
    this.#options = options;
  }

  /** Answers a request, unless its watch ends first. The client then asks where it resumes. */
  async answer(link: LinkId, { id, round }: SyncMessage): Promise<void> {
    const { watchers, forwarded, flushSoon } = this.#options;
    const selection = watchers.selectionAt(link, id);
    const isCurrent = await this.#withinLimit(link, () =>
      selection === undefined ? forwarded.sync(link, id) : this.#catchUp(selection),
    );
    const synced = { type: "synced", id, round, isCurrent } as const;
    if (selection === undefined) forwarded.acknowledge(link, synced);
    else watchers.acknowledge(link, synced, selection);
    flushSoon();
  }

  async #withinLimit(link: LinkId, catchUp: () => Promise<boolean>): Promise<boolean> {
    const count = this.#counts.get(link) ?? 0;
    if (count >= maxSyncsPerLink) return false;
    this.#counts.set(link, count + 1);
    try {
      return await catchUp();
    } finally {
      const left = this.#counts.get(link)! - 1;
      if (left === 0) this.#counts.delete(link);
      else this.#counts.set(link, left);
    }
  }

  async #catchUp(selection: Selection): Promise<boolean> {
    const { addresses, registry } = this.#runtime;
    const { functionName, partition } = addresses.ofName(selection.target.entity);
    const [isConfirmed] = await Promise.all([
      registry.find(functionName).isStateless || this.#confirm(partition),
      this.#options.catchUp(selection),
    ]);
    return isConfirmed && !(selection.isTracked && this.#isCutOff());
  }

  /** Tries until this node is confirmed as the primary, or knows that it is not. */
  async #confirm(partition: PartitionId): Promise<boolean> {
    while (this.#runtime.partitions.isPrimary(partition)) {
      if (await confirmPrimary(this.#runtime, partition)) return true;
      await pause(this.#runtime.scheduler, queryAgainMs);
    }
    return false;
  }

  /** Whether this node serves keys without a majority, so that a query may read outdated copies. */
  #isCutOff(): boolean {
    const { partitions, routes } = this.#runtime;
    for (let partition = 0; partition < routes.partitionCount; partition++) {
      if (partitions.replica(partition)?.serving === "degraded") return true;
    }
    return false;
  }
}
