/** Adds instants to a prefix, each on top of the one that the head names. */
import { assert } from "../../../model/assert.ts";
import { LatticeError } from "../../../model/error.ts";
import type { PartitionId } from "../../../model/ids.ts";
import { areAllLeaving } from "../../../runtime/cluster/living.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Backups } from "../../backup/feature.ts";
import { DamagedObject, type Archive } from "../archive.ts";
import type { ClusterHead } from "./cluster-head.ts";
import { clusterTimeOf, dateOf } from "../format/dating.ts";
import type { Head } from "../format/head.ts";
import { basisAfter } from "../format/instant-delta.ts";
import {
  instantNameOf,
  livePartitions,
  type Instant,
  type InstantName,
} from "../format/instant.ts";
import { storedFormats } from "../../../model/version.ts";
import type { Parent } from "./next-instant.ts";
import type { OwnBucket } from "../open-buckets.ts";
import { keepMsOf, partitionsToRewrite } from "../sweeping/retention.ts";
import { isUnchangedSince, saveCut } from "./save-cut.ts";
import type { Survey } from "../aside/survivors.ts";
import { wallNowOf } from "../wall-clock.ts";

/** The coordinator checks this often that the store still has the objects of the newest instant. */
const checkMs = 3_600_000;

export class Chain {
  readonly #runtime: Runtime;
  readonly #backups: Backups;
  readonly #own: OwnBucket;
  readonly #archive: Archive;
  readonly #head: ClusterHead;
  /** The newest committed instant that this node knows. */
  parent: Parent | undefined;
  /** Whether the next save writes an instant even if nothing has changed. */
  mustWrite = false;
  #checkedAt: number | undefined;
  #hasTriedToClose = false;

  constructor(runtime: Runtime, backups: Backups, own: OwnBucket, head: ClusterHead) {
    this.#runtime = runtime;
    this.#backups = backups;
    this.#own = own;
    this.#archive = own.archive;
    this.#head = head;
  }

  /**
   * Commits an instant if anything has changed, and returns the cluster time up to which all is saved.
   * @param isLast whether to close the head
   * @param survivors the copies to save, if no normal cut is possible
   */
  async save(isLast: boolean, survivors?: Survey): Promise<number> {
    const head = this.#head.current ?? (await this.#head.change());
    const { clusterNow } = this.#runtime;
    if (this.#head.wasMissing) this.#checkedAt = -Infinity;
    this.#head.wasMissing = false;
    let newest = await this.#readParent(head.instant);
    let currentAt = clusterNow();
    const broken = await this.#check(isLast);
    const rewritten = broken ?? (await this.#outdated(head));
    if (broken !== undefined || rewritten.length > 0 || !(await this.#isUnchanged())) {
      const how = { generation: head.generation, isAside: false, rewritten, survivors };
      const instant = await saveCut(this.#runtime, this.#backups, newest, how);
      newest = await this.#write(instant, broken !== undefined);
      currentAt = clusterTimeOf(instant);
    }
    if (isLast || newest !== this.parent) await this.#commit(head.instant, newest!, isLast);
    return currentAt;
  }

  /**
   * Whether the cluster that has taken the prefix began with all of this one's state. That is how a
   * last commit whose answer was lost turns out to have succeeded.
   */
  async isInherited(): Promise<boolean> {
    // While all nodes leave, the coordinator changes, so another node may have made that commit.
    if (!this.#hasTriedToClose && !areAllLeaving(this.#runtime.cluster.members)) return false;
    const archive = this.#archive;
    const { at = 0, generation = 1 } = this.parent?.instant ?? {};
    const found = await archive.readHead();
    let first: InstantName | undefined;
    for await (const names of archive.instantsBetween(at, Infinity))
      first = names.findLast((name) => name.generation > generation) ?? first;
    const key = first ? (await archive.readAsStored(first.key)).parent : found?.head.instant;
    return key !== undefined && isUnchangedSince(this.#runtime, await archive.readInstant(key));
  }

  /** Of an instant that cannot be read, it returns what the key tells, so that the next can follow it. */
  async #readParent(key: string | undefined): Promise<Parent | undefined> {
    if (key === undefined) return (this.parent = undefined);
    if (key !== this.parent?.key) this.parent = await this.#read(key);
    const blank = { format: storedFormats.bucket, checkpoint: 0, partitions: [], objects: [] };
    return this.parent ?? { key, instant: { ...instantNameOf(key)!, ...blank } };
  }

  async #read(key: string): Promise<Parent | undefined> {
    return this.#archive.readWithBases(key).catch((error: unknown) => {
      if (!(error instanceof DamagedObject)) throw error;
      this.#runtime.platform.logger.warn(`${error.message}: saving the instant again`);
      return undefined;
    });
  }

  async #write(saved: Instant, isRepair: boolean): Promise<Parent> {
    const { number, checkpoint } = saved;
    const writtenAt = dateOf(saved);
    const objects = saved.objects.map((one) =>
      one.number === number ? { ...one, writtenAt } : one,
    );
    const instant = { ...saved, objects };
    const isWhole = isRepair || number === checkpoint;
    const basis = isWhole ? undefined : basisAfter(this.parent!);
    return { key: await this.#archive.writeInstant(instant, basis), instant, basis };
  }

  async #isUnchanged(): Promise<boolean> {
    if (this.mustWrite || this.parent === undefined) return false;
    return isUnchangedSince(this.#runtime, this.parent.instant);
  }

  async #outdated(head: Head): Promise<PartitionId[]> {
    // A cluster that stops has no time for uploads that can wait.
    if (this.parent === undefined || areAllLeaving(this.#runtime.cluster.members)) return [];
    const now = await wallNowOf(this.#runtime);
    const times = { now, keepMs: keepMsOf(this.#own, head), everyMs: this.#own.everyMs };
    return [...partitionsToRewrite(this.parent.instant, times)];
  }

  /**
   * Looks for objects that someone has deleted, now and then and before the last instant. Returns
   * `undefined` unless the newest instant needs a repair, and else the partitions that have lost data.
   */
  async #check(isLast: boolean): Promise<PartitionId[] | undefined> {
    const { clock, logger } = this.#runtime.platform;
    const { parent } = this;
    const archive = this.#archive;
    this.#checkedAt ??= clock.now();
    if (parent === undefined || (!isLast && clock.now() < this.#checkedAt + checkMs))
      return undefined;
    const { key, instant } = parent;
    const [found, lost] = await Promise.all([this.#read(key), archive.lostObjects(instant)]);
    if (lost[0]) logger.warn(`${archive.url}/${lost[0].key} has vanished: saving its keys again`);
    if (found === undefined || lost.length > 0)
      return lost.flatMap((object) => [...livePartitions(object, instant.partitions)]);
    // Until a repair has succeeded, every attempt checks again.
    this.#checkedAt = clock.now();
    return undefined;
  }

  async #commit(parentKey: string | undefined, newest: Parent, isLast: boolean): Promise<void> {
    await this.#head.change(({ instant, oldestAt = newest.instant.at }) => {
      if (this.#head.wasMissing)
        throw new LatticeError(
          "unavailable",
          "the bucket's head object disappeared during the save",
        );
      if (instant !== parentKey)
        throw new LatticeError("unavailable", "another node has saved an instant meanwhile");
      assert(
        newest.key === parentKey || newest.instant.parent === parentKey,
        "the head names only an instant that follows the one before",
      );
      this.#hasTriedToClose ||= isLast;
      return { format: newest.instant.format, instant: newest.key, oldestAt, isClosed: isLast };
    });
    this.parent = newest;
    this.mustWrite = false;
    this.#head.hasEnded ||= isLast;
  }
}
