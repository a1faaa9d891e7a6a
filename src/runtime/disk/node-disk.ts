/**
 * Manages a node's data on disk: restores what was written before a restart, and logs the changes
 * to the node's partition replicas. The durability rules are 22–25 and 30 in
 * `replication/README.md`.
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import type { LatticeError } from "../../model/error.ts";
import { bootOf, type BootId, type NodeId, type PartitionId } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { pause } from "../../platform/pause.ts";
import type { Timer } from "../../platform/platform.ts";
import type { Journal } from "../../replication/copy/journal.ts";
import type { Replay } from "../../replication/copy/replay.ts";
import { timing } from "../../replication/timing.ts";
import type { Entity } from "../../state/entity.ts";
import { CacheFiles, type CacheOptions } from "../../storage/cache-files.ts";
import { DiskLog, type LogFigures } from "../../storage/disk-log.ts";
import { isFull, storageFailure } from "../../storage/failure.ts";
import { discardLog, setLogAside } from "../../storage/log-folders.ts";
import { ofNode } from "../../storage/records.ts";
import { ColdReader } from "./cold-reader.ts";
import { PartPacer } from "./part-pacer.ts";
import { PartitionJournal, type JournalHost } from "./partition-journal.ts";
import { PendingPlaces } from "./pending-places.ts";
import { readDisk, type DiskIdentity, type ReadOptions } from "./read-disk.ts";

/**
 * How long to batch writes that no caller is waiting for. Batching pays because one disk sync is as
 * expensive as handling many calls.
 */
const lingerMs = 20;
/** After a disk failure, the node tries to start a new log at this interval. */
const restartMs = 5_000;
/** Deleted data is cleaned out of the log at this interval, if writes have not displaced it. */
const cleanMs = 86_400_000;
const cleanLookMs = 600_000;
/** The number of partition images that log compaction writes before it pauses. */
const imagesAtOnce = 8;
const imagePauseMs = 10;
/**
 * How many of the node's most recent runs (lives) the disk remembers by boot id, even if no stored
 * replica refers to them.
 */
const livesMin = 16;

/** The callbacks from the disk to the running node. */
export interface DiskEvents {
  /** Called when everything that the partition wrote up to the log position `mark` is on disk. */
  synced(partition: PartitionId, mark: number): void;
  /**
   * Asks the node to write a full image of the partition, or a record that it holds no copy of it.
   * If the node cannot do so yet, it is asked again later.
   */
  writeImage(partition: PartitionId): void;
  /** Called if evictions of the partition will never be on disk. */
  evictionsLost(partition: PartitionId): void;
  /** Called if a cold key cannot be read. The node must stop at once. */
  unreadable(error: LatticeError): void;
  /** Called with the error when the disk fails or hangs, and with `undefined` when it recovers. */
  changed(failure: LatticeError | undefined): void;
}

export interface NodeDiskOptions extends Omit<ReadOptions, "cold"> {
  /** Whether idle keys may leave memory for the log. */
  readonly coldKeys?: boolean;
}

export class NodeDisk {
  readonly #options: NodeDiskOptions;
  readonly #log: DiskLog;
  readonly #pacer: PartPacer;
  readonly #reader: ColdReader;
  readonly #places: PendingPlaces;
  readonly #host: JournalHost;
  readonly #caches: CacheFiles[] = [];
  #replays = new Map<PartitionId, Replay<Entity>>();
  /** The journals that are waiting to be notified of a sync. */
  #asking: PartitionJournal[] = [];
  #owner: DiskIdentity | undefined;
  #events: DiskEvents | undefined;
  #hasEarlierLife = false;
  #readMs = 0;
  #syncedMark = 0;
  /** The mark of the last record that `together` has written. */
  #jointMark = 0;
  /**
   * The log position of the record that holds this process's id. Until that record is on disk, no
   * data is reported as synced, not even restored data.
   */
  #firstMark = 0;
  /** The log position of the latest `DiskIdentity` record, which names the disk's owner. */
  #ownerMark = 0;
  /** The latest disk failure. It is cleared once a new log has replaced the failed one. */
  #failure: LatticeError | undefined;
  /** For how many calls of `look` in a row records have waited without any sync. */
  #stalledLookCount = 0;
  #isTelling = false;
  #restartTimer: Timer | undefined;
  #imageTimer: Timer | undefined;
  #cleanTimer: Timer | undefined;
  #isClosed = false;

  private constructor(options: NodeDiskOptions) {
    this.#options = options;
    const { folder, platform } = options;
    this.#log = new DiskLog({
      folder,
      platform,
      lingerMs,
      onSynced: (mark) => {
        this.#synced(mark);
      },
      beforeDelete: (below) => this.#reader.paged.release(below),
      onFailed: (error) => {
        this.#failed(error);
      },
    });
    this.#pacer = new PartPacer(this.#log, platform);
    this.#reader = new ColdReader(this.#log, platform, (error) => {
      this.#pacer.abort();
      this.#events?.unreadable(error);
    });
    this.#places = new PendingPlaces(this.#log, this.#reader.paged, (partition) => {
      this.#events?.evictionsLost(partition);
    });
    this.#host = {
      log: this.#log,
      places: this.#places,
      hasColdKeys: options.coldKeys === true,
      isSynced: (mark) => mark <= this.#syncedMark,
      pin: () => this.pin(),
      ask: this.#ask,
      queued: (journal) => this.#pacer.add(journal),
      // Deleted data leaves the caches no later than the log.
      superseding: (partition) => this.#caches.forEach((cache) => cache.purge(partition)),
    };
  }

  /**
   * Opens a data folder and reads its log. The log of an unfinished load is discarded.
   * @throws LatticeError `failed_precondition` if the folder is in use, unreadable, or from a later
   *   version
   */
  static async open(options: NodeDiskOptions): Promise<NodeDisk> {
    const disk = new NodeDisk(options);
    try {
      const startedAt = options.platform.clock.now();
      await disk.#read();
      disk.#readMs = options.platform.clock.now() - startedAt;
      if (disk.#owner?.isLoading !== true) return disk;
      await discardLog(options.folder);
    } catch (error) {
      await disk.close();
      throw error;
    }
    await disk.close();
    return NodeDisk.open(options);
  }

  /** Closes this disk before `begin`, moves its log aside, and opens the folder again without one. */
  async startAfresh(why: string): Promise<NodeDisk> {
    const { folder, platform } = this.#options;
    await this.close();
    await folder.hold();
    const name = await setLogAside(folder, platform.clock.wallNow());
    await folder.close();
    platform.logger.warn(
      `${why}: this node starts from there. You can delete ${folder.path}/${name}`,
    );
    return NodeDisk.open(this.#options);
  }

  /**
   * The identity stored on the disk, or `undefined` for a new disk. Its list of earlier runs
   * (`lives`) is empty if the log was damaged.
   */
  get owner(): DiskIdentity | undefined {
    return this.#owner;
  }

  /** The partitions restored from the disk, until `releaseRestored` is called. */
  get restored(): ReadonlyMap<PartitionId, Replay<Entity>> {
    return this.#replays;
  }

  get isRestored(): boolean {
    return this.#replays.size > 0;
  }

  /**
   * Forgets the restored copies once the replicas hold them, so that a dropped copy can be
   * garbage-collected.
   */
  releaseRestored(): void {
    this.#replays.clear();
  }

  /** How long it took to read the disk at startup. */
  get readMs(): number {
    return this.#readMs;
  }

  /** The error that currently prevents writing to the disk, if any. */
  get failure(): LatticeError | undefined {
    return this.#log.failure ?? this.#failure;
  }

  /**
   * The highest deduplication watermark of the restored partitions, in milliseconds of cluster
   * time. A partition refuses a deduplicated call whose deadline is before its watermark.
   */
  get watermark(): number {
    let latest = 0;
    for (const { copy } of this.#replays.values()) {
      latest = Math.max(latest, copy?.calls.watermark.time ?? 0);
    }
    return latest;
  }

  get folder(): NodeDiskOptions["folder"] {
    return this.#options.folder;
  }

  get path(): string {
    return this.#options.folder.path;
  }

  get figures(): LogFigures {
    return this.#log.figures;
  }

  /** The port through which copies read their cold keys; `undefined` without `coldKeys`. */
  get cold(): ColdReader | undefined {
    return this.#host.hasColdKeys ? this.#reader : undefined;
  }

  get isWritable(): boolean {
    const isSound = this.failure === undefined && !this.#hangs;
    return isSound && !this.#isClosed && this.#events !== undefined;
  }

  get #hangs(): boolean {
    return this.#stalledLookCount >= timing.diskHangsMs / 1_000;
  }

  /** What operators are told while the disk hangs: its writes neither end nor fail. */
  get hang(): { readonly problem: string; readonly advice: string } | undefined {
    if (!this.#hangs) return undefined;
    return {
      problem: `the disk hangs: a write to ${this.path} has waited for ${this.#stalledLookCount} s`,
      advice:
        "check the disk, and stop no other node until it works: calls need a majority that can write",
    };
  }

  /**
   * Is called every second, and reports a disk that hangs as failing, so that nobody waits for it.
   * The log is kept, and goes on where it stopped. Counting calls leaves out the pauses of the process.
   */
  look(): void {
    const { isWritable } = this;
    if (!(isWritable || this.#hangs) || this.#syncedMark >= this.#log.lastMark) return;
    this.#stalledLookCount += 1;
    const { hang } = this;
    if (!isWritable || hang === undefined) return;
    this.#options.platform.logger.error(hang.problem, { advice: hang.advice });
    this.#events!.changed(storageFailure(this.path, { code: "ETIMEDOUT" }));
  }

  /** Whether keys can be evicted now, which needs `coldKeys` and a disk that works. */
  get mayEvict(): boolean {
    return this.#host.hasColdKeys && this.isWritable;
  }

  /** The bytes in memory that wait to be synced. */
  get backlogBytes(): number {
    return this.#log.figures.waitingBytes + this.#pacer.waitingBytes;
  }

  /** Whether the disk is ready for one more partition image. */
  get isReadyForImage(): boolean {
    return !this.#log.isBehind && this.#pacer.isIdle;
  }

  /** The durations of all reads of cold keys since the start. */
  get coldReads(): ColdReader["times"] {
    return this.#reader.times;
  }

  get coldReadCount(): number {
    return this.#reader.readCount;
  }

  get coldReadBytes(): number {
    return this.#reader.readBytes;
  }

  /**
   * Keeps the current places of all cold keys readable until the returned function is called. With
   * `coldKeys`, the log only grows meanwhile.
   */
  pin(): () => void {
    return this.#host.hasColdKeys ? this.#log.pin() : () => {};
  }

  /**
   * Makes this process the disk's writer, and resolves when its id is on disk. If the disk is full,
   * it also resolves, and the process starts with the disk marked as failed. See rules 25 and 30 in
   * `replication/README.md`.
   * @throws LatticeError `failed_precondition` for other failures, and for a full disk that no
   *   earlier process has used
   */
  async begin(owner: DiskIdentity, events: DiskEvents): Promise<void> {
    this.#events = events;
    const cleanedAt = owner.cleanedAt ?? this.#options.platform.clock.wallNow();
    this.#owner = { ...owner, hasAllInMemory: !this.#host.hasColdKeys, cleanedAt };
    // A node that takes another identity begins a second time.
    this.#cleanTimer?.cancel();
    this.#cleanLater();
    this.#firstMark = this.#writeOwner();
    await this.ownerSynced(() => true);
    const { failure } = this;
    if (failure === undefined) return;
    if (!isFull(failure) || !this.#hasEarlierLife) throw failure;
    events.changed(failure);
  }

  /**
   * Returns the boot ids of this node's earlier runs that must be remembered, because this process
   * may have to act in their place. These are the most recent runs, and any that a restored replica
   * lists as an owner.
   */
  livesToKeep(node: NodeId): readonly BootId[] {
    const lives = this.#owner?.lives ?? [];
    const named = new Set<BootId>();
    for (const { copy } of this.#replays.values()) {
      if (copy === undefined) continue;
      for (const { processes } of [copy.owners, ...copy.owners.previous]) {
        for (const process of processes) {
          if (process.startsWith(`${node}#`)) named.add(bootOf(process));
        }
      }
    }
    return lives.filter((boot, index) => named.has(boot) || index >= lives.length - livesMin);
  }

  /**
   * Updates the cluster identity stored on disk, which the node needs after a restart. It is
   * written before any later log entry.
   */
  note(changes: Partial<DiskIdentity>): void {
    if (this.#owner === undefined) return;
    this.#owner = { ...this.#owner, ...changes };
    this.#writeOwner();
  }

  /**
   * Waits until the latest `DiskIdentity` is on disk. Resolves with false if the disk fails or
   * `isWanted` turns false.
   */
  async ownerSynced(isWanted: () => boolean): Promise<boolean> {
    const mark = this.#ownerMark;
    while (this.#syncedMark < mark && this.failure === undefined && isWanted()) {
      await pause(this.#options.platform.timers, 1);
    }
    return this.#syncedMark >= mark && this.failure === undefined;
  }

  /** Whether `together` works now. It does not while commits queue behind a large image. */
  get mayWriteTogether(): boolean {
    return !this.#pacer.hasQueuedNews && this.failure === undefined;
  }

  /** Makes a crash keep all or none of the commits that `commit` makes, in whichever partitions. */
  together(commit: () => void): void {
    this.#log.together(commit);
    this.#jointMark = this.#log.lastMark;
  }

  /** Whether a copy that left this node now could keep one part of what a crash takes back here. */
  get holdsCopies(): boolean {
    return this.#jointMark > this.#syncedMark && this.failure === undefined;
  }

  /** Opens files that spare the node reads of cold keys; `undefined` without `coldKeys`. */
  openCache(options: CacheOptions): CacheFiles | undefined {
    const { folder, platform } = this.#options;
    const { hasColdKeys } = this.#host;
    // The files of an earlier process that had cold keys must go too.
    const currentKey = hasColdKeys ? options.currentKey : () => undefined;
    const cache = new CacheFiles(folder, platform.timers, { ...options, currentKey });
    this.#caches.push(cache);
    return hasColdKeys ? cache : undefined;
  }

  journalOf(partition: PartitionId): Journal {
    return new PartitionJournal(partition, this.#host, this.#firstMark);
  }

  readonly #ask = (journal: PartitionJournal, mark: number): void => {
    if (journal.firstAsked === undefined) this.#asking.push(journal);
    journal.firstAsked ??= mark;
    journal.lastAsked = mark;
    if (mark <= this.#syncedMark) this.#tellSoon();
    else this.#log.hurry();
  };

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#restartTimer?.cancel();
    this.#imageTimer?.cancel();
    this.#cleanTimer?.cancel();
    await this.#pacer.close();
    for (const cache of this.#caches) await cache.close();
    await this.#log.close();
  }

  async #read(): Promise<void> {
    const found = await readDisk(this.#log, { ...this.#options, cold: this.cold });
    this.#owner = found.owner;
    this.#replays = found.replays;
    this.#hasEarlierLife = found.hasEarlierLife;
  }

  #writeOwner(): number {
    const bytes = encodeValue(this.#owner as unknown as Value);
    this.#ownerMark = this.#log.append(ofNode, bytes, "image");
    return this.#ownerMark;
  }

  #synced(mark: number): void {
    this.#syncedMark = mark;
    // The segments with the old places may be deleted as soon as this method returns.
    this.#places.settle(mark);
    const hasHung = this.#hangs;
    this.#stalledLookCount = 0;
    if (this.#failure !== undefined) this.#recovered();
    else if (hasHung) {
      this.#options.platform.logger.info("the disk no longer hangs");
      this.#events?.changed(undefined);
    }
    this.#tell();
    if (this.#imageTimer === undefined) this.#writeImages();
  }

  #cleanLater(): void {
    const { clock, timers } = this.#options.platform;
    this.#cleanTimer = timers.after(cleanLookMs, () => {
      this.#cleanLater();
      const now = clock.wallNow();
      if (Math.abs(now - this.#owner!.cleanedAt!) < cleanMs || !this.isWritable) return;
      this.#log.renew();
      // The sync of this record begins the images.
      this.note({ cleanedAt: now });
    });
  }

  /** Compacts the log by writing partition images, a few at a time. */
  #writeImages(): void {
    this.#imageTimer = undefined;
    if (this.#isClosed) return;
    for (let count = 0; count < imagesAtOnce; count += 1) {
      if (!this.isReadyForImage) break;
      const partition = this.#log.nextImage();
      if (partition === undefined) return;
      if (partition === ofNode) this.#writeOwner();
      else this.#events?.writeImage(partition);
    }
    this.#imageTimer = this.#options.platform.timers.after(imagePauseMs, () => {
      this.#writeImages();
    });
  }

  #tellSoon(): void {
    if (this.#isTelling) return;
    this.#isTelling = true;
    this.#options.platform.timers.defer(() => {
      this.#isTelling = false;
      if (!this.#isClosed) this.#tell();
    });
  }

  #tell(): void {
    const mark = this.#syncedMark;
    const asking = this.#asking;
    this.#asking = [];
    for (const journal of asking) {
      const hasNews = journal.firstAsked! <= mark && journal.mayTell(mark);
      if (hasNews && journal.lastAsked <= mark) journal.firstAsked = undefined;
      else this.#asking.push(journal);
      if (hasNews) this.#events?.synced(journal.partition, mark);
    }
  }

  #failed(error: LatticeError): void {
    if (this.#isClosed) return;
    const before = this.#failure;
    this.#failure = error;
    if (error.message !== before?.message) this.#options.platform.logger.error(error.message);
    if (before === undefined) this.#events?.changed(error);
    this.#restartLater();
  }

  /**
   * Reports that the disk works again. It is called only after the new log's first sync. Otherwise
   * calls that need durability might run, only to find that their changes cannot be saved.
   */
  #recovered(): void {
    this.#failure = undefined;
    this.#options.platform.logger.info("the data folder can be written again");
    this.#events?.changed(undefined);
  }

  #restartLater(): void {
    this.#restartTimer = this.#options.platform.timers.after(restartMs, () => {
      void this.#restart();
    });
  }

  async #restart(): Promise<void> {
    if (this.#isClosed) return;
    const { lastMark } = this.#log;
    try {
      await this.#log.restart();
    } catch {
      // The cause persists, and has already been logged.
      this.#restartLater();
      return;
    } finally {
      // Only now has the last write to the failed log ended.
      this.#places.settle(lastMark);
    }
    if (this.#imageTimer === undefined) this.#writeImages();
  }
}
