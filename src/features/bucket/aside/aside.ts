/**
 * Saves what the reachable nodes hold to a prefix of its own below `aside/`. They may be one side of
 * a split, or behind the lost nodes, so only a later start can tell whether their state is the cluster's.
 */
import { bootOf, nodeOf, type PartitionId, type ProcessId } from "../../../model/ids.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Backups } from "../../backup/feature.ts";
import { isTransient, type Archive } from "../archive.ts";
import { markAside, removeAside } from "./aside-list.ts";
import { livePartitions, type Instant } from "../format/instant.ts";
import { HeadKeeper } from "../head-keeper.ts";
import { withChangesKept, type Parent } from "../saving/next-instant.ts";
import type { Buckets } from "../open-buckets.ts";
import { saveCut } from "../saving/save-cut.ts";
import { isWholeAfter, survey, type Survey } from "./survivors.ts";
import { sweepBefore } from "../sweeping/sweep.ts";

/** Earlier instants stay for at least this long, so that a copy has time to load one. */
const keepMs = 600_000;

export class Aside {
  readonly #runtime: Runtime;
  readonly #backups: Backups;
  readonly #buckets: Buckets;
  readonly #name: string;
  readonly #archive: Archive;
  readonly #heads: HeadKeeper;
  /** The processes whose copies have been saved here. */
  readonly #sources = new Set<ProcessId>();
  #parent: Parent | undefined;
  /** The cluster's newest instant when saving aside began. */
  #origin: Parent | undefined;
  /** The instant up to which the next sweep deletes. */
  #sweepsTo: Parent | undefined;
  #oldestAt: number | undefined;
  /** The cluster time at which the last attempt to save began. */
  triedAt = Infinity;

  constructor(runtime: Runtime, backups: Backups, buckets: Buckets) {
    const { platform } = runtime;
    this.#runtime = runtime;
    this.#backups = backups;
    this.#buckets = buckets;
    this.#name = platform.ids.unique();
    this.#archive = buckets.own!.archive.aside(this.#name);
    this.#heads = new HeadKeeper(this.#archive, platform);
  }

  get url(): string {
    return this.#archive.url;
  }

  /** Saves what has changed since the last call, which must have ended. */
  async save(): Promise<void> {
    const runtime = this.#runtime;
    this.triedAt = runtime.clusterNow();
    if (this.#parent === undefined) this.#origin = await this.#readOrigin();
    const marks = marksOf(this.#parent ?? this.#origin);
    const survivors = await survey(runtime, marks);
    if (this.#parent === undefined) await markAside(this.#buckets.own!.archive, this.#name);
    else if (!survivors.hasChanged) return this.#renew();
    const how = { generation: 1, isAside: true, asideName: this.#name, survivors };
    const parent = await this.#parentFor(survivors);
    await this.#commit(
      await saveCut(runtime, this.#backups, parent, how),
      this.#followedBy(survivors),
    );
  }

  /** Shows stranded nodes beyond a split that these ones still run. */
  async #renew(): Promise<void> {
    await this.#heads.change((head) => head);
  }

  async #readOrigin(): Promise<Parent | undefined> {
    const { archive } = this.#buckets.own!;
    try {
      const { genesis, instant: key } = (await archive.readHead())?.head ?? {};
      if (key === undefined || genesis !== this.#runtime.fence.generation!.genesis)
        return undefined;
      return { key, instant: await archive.readInstant(key) };
    } catch (error) {
      if (isTransient(error)) throw error;
      // Damage to the prefix is all the more reason to save aside.
      return undefined;
    }
  }

  #followedBy(survivors: Survey): string | undefined {
    const origin = this.#origin;
    return origin && isWholeAfter(survivors, marksOf(origin)) ? origin.key : undefined;
  }

  /**
   * Call this once the cluster has saved a later instant. It deletes what was saved here, unless a
   * node has been lost since, whose changes may be nowhere else. It never rejects.
   */
  async discard(): Promise<void> {
    const { cluster, platform } = this.#runtime;
    const isPresent = (process: ProcessId): boolean => {
      const member = cluster.members.get(nodeOf(process));
      return member?.status === "alive" && member.boot === bootOf(process);
    };
    if (![...this.#sources].every(isPresent)) return;
    await removeAside(this.#buckets.own!.archive, this.#name).catch((error: unknown) => {
      platform.logger.warn(`${this.url} is not needed, but stays: ${(error as Error).message}`);
    });
  }

  /** A partition of which no node has a copy stays as it was last saved, here or by the cluster. */
  async #parentFor({ holders, processes }: Survey): Promise<Parent | undefined> {
    for (const process of processes)
      if (holders.includes(nodeOf(process))) this.#sources.add(process);
    const isMissing = (partition: PartitionId): boolean => holders[partition] === "";
    if (!holders.includes("")) return this.#parent;
    const parent = this.#parent ?? (await this.#copyNewest());
    const hasChanges = parent?.instant.objects.some(
      (object) =>
        object.kind === "changes" &&
        [...livePartitions(object, parent.instant.partitions)].some(isMissing),
    );
    return hasChanges === true ? { ...parent!, instant: withChangesKept(parent!.instant) } : parent;
  }

  /** Copies the cluster's newest instant here, because its objects may be swept where they are. */
  async #copyNewest(): Promise<Parent | undefined> {
    const { archive } = this.#buckets.own!;
    const key = (await archive.readHead())?.head.instant;
    if (key === undefined) return undefined;
    const instant = { ...(await archive.readInstant(key)), generation: 1, parent: undefined };
    for (const object of instant.objects) await archive.copyObject(object, this.#archive);
    await this.#commit(instant);
    return this.#parent;
  }

  async #commit(instant: Instant, follows?: string): Promise<void> {
    const { fence, routes } = this.#runtime;
    const { genesis, heldAt } = fence.generation!;
    const key = await this.#archive.writeInstant(instant);
    const oldest = (this.#sweepsTo ??= { key, instant });
    const isSweepDue = instant.at >= oldest.instant.at + keepMs;
    if (isSweepDue || this.#oldestAt === undefined) this.#oldestAt = oldest.instant.at;
    const { cluster } = this.#buckets;
    const owner = { cluster, partitionCount: routes.partitionCount, generation: 1, genesis };
    const closed = { members: [], isClosed: true, hasDisks: false, heldAt, sweptAt: 0 };
    const saved = { format: instant.format, instant: key, oldestAt: this.#oldestAt, follows };
    await this.#heads.change(() => ({ ...owner, ...closed, ...saved }));
    this.#parent = { key, instant };
    if (!isSweepDue) return;
    this.#sweepsTo = this.#parent;
    // The next sweep deletes what this one leaves.
    sweepBefore(this.#archive, oldest).catch(() => undefined);
  }
}

function marksOf(parent: Parent | undefined) {
  return parent?.instant.partitions.map(({ mark }) => mark) ?? [];
}
