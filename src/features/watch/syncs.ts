/**
 * Answers `sync`, by which a client learns that a watch includes its calls. The node first catches
 * up with all answered commits, then sends the value if it has changed, and then `synced`.
 */
import type { PartitionId } from "../../model/ids.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { syncTimeoutMs, type SyncMessage } from "../../wire/messages.ts";
import { confirmKey, confirmPrimary, servedPartitions, servesDegraded } from "./confirm-primary.ts";
import type { ForwardedWatches } from "./forwarded-watches.ts";
import { maxSyncsPerLink, maxSyncsPerNode, queryAgainMs } from "./subscriptions/limits.ts";
import type { Selection } from "./subscriptions/selection.ts";
import type { LinkId } from "./subscriptions/watcher.ts";
import type { Watchers } from "./subscriptions/watchers.ts";
import type { TrackedQueries } from "./tracking/tracked-queries.ts";

export interface SyncsOptions {
  readonly watchers: Watchers;
  readonly forwarded: ForwardedWatches;
  readonly tracked: TrackedQueries;
  readonly flushSoon: () => void;
}

export class Syncs {
  readonly #runtime: Runtime;
  readonly #options: SyncsOptions;
  /** How many requests of each connection are catching up. */
  readonly #counts = new Map<LinkId, number>();
  /** The `#confirmAll` that has not begun yet, and so can be shared. */
  #nextConfirmation: Promise<boolean> | undefined;

  constructor(runtime: Runtime, options: SyncsOptions) {
    this.#runtime = runtime;
    this.#options = options;
  }

  /**
   * Answers a request, unless its watch ends first. The client then asks where it resumes.
   * @param isOfNode whether the connection is that of a node, which asks for all its clients
   */
  async answer(link: LinkId, { id, round }: SyncMessage, isOfNode: boolean): Promise<void> {
    const { watchers, forwarded, flushSoon } = this.#options;
    const selection = watchers.selectionAt(link, id);
    const isCurrent = await this.#withinLimit(
      link,
      isOfNode ? maxSyncsPerNode : maxSyncsPerLink,
      () => (selection === undefined ? forwarded.sync(link, id) : this.#catchUp(selection)),
    );
    const synced = { type: "synced", id, round, isCurrent } as const;
    if (selection === undefined) forwarded.acknowledge(link, synced);
    else watchers.acknowledge(link, synced, selection);
    flushSoon();
  }

  async #withinLimit(
    link: LinkId,
    countMax: number,
    catchUp: () => Promise<boolean>,
  ): Promise<boolean> {
    const count = this.#counts.get(link) ?? 0;
    if (count >= countMax) return false;
    this.#counts.set(link, count + 1);
    try {
      return await catchUp();
    } finally {
      const left = this.#counts.get(link)! - 1;
      if (left === 0) this.#counts.delete(link);
      else this.#counts.set(link, left);
    }
  }

  /** Makes a selection stale if an answered commit may have changed it. False means "unsure". */
  async #catchUp(selection: Selection): Promise<boolean> {
    const { addresses, registry } = this.#runtime;
    const address = addresses.ofName(selection.target.entity);
    const [hasOwnKey, hasReads] = await Promise.all([
      registry.find(address.functionName).isStateless ||
        this.#confirm(address.partition, () => confirmKey(this.#runtime, address)),
      this.#catchUpReads(selection),
    ]);
    return hasOwnKey && hasReads;
  }

  async #catchUpReads(selection: Selection): Promise<boolean> {
    if (!selection.target.query) return true;
    const { tracked, watchers } = this.#options;
    const { platform, scheduler } = this.#runtime;
    const untilAt = platform.clock.now() + syncTimeoutMs;
    while (platform.clock.now() < untilAt) {
      const outcome = await tracked.catchUp();
      if (outcome === "degraded") return false;
      if (outcome === "doubtful") {
        // Another run settles the doubt, unless this node is on the smaller side of a split.
        if (!(await this.#confirmAll())) return false;
        // A node that leads nothing cannot tell its side, so it waits for the doubt to end.
        if (servedPartitions(this.#runtime).length === 0) {
          await pause(scheduler, queryAgainMs);
          continue;
        }
        watchers.invalidate(selection);
      }
      return !servesDegraded(this.#runtime);
    }
    return false;
  }

  /** Resolves with whether all that this node still serves has a majority. */
  #confirmAll(): Promise<boolean> {
    const isSound = async (partition: PartitionId): Promise<boolean> =>
      (await this.#confirm(partition, () => confirmPrimary(this.#runtime, partition))) ||
      !this.#runtime.partitions.isServing(partition);
    return (this.#nextConfirmation ??= Promise.resolve().then(async () => {
      this.#nextConfirmation = undefined;
      return !(await Promise.all(servedPartitions(this.#runtime).map(isSound))).includes(false);
    }));
  }

  /** Tries to confirm this node as the primary for as long as a client waits. */
  async #confirm(partition: PartitionId, confirm: () => Promise<boolean>): Promise<boolean> {
    const { partitions, platform, scheduler } = this.#runtime;
    const untilAt = platform.clock.now() + syncTimeoutMs;
    while (partitions.isPrimary(partition) && platform.clock.now() < untilAt) {
      if (await confirm()) return true;
      await pause(scheduler, queryAgainMs);
    }
    return false;
  }
}
