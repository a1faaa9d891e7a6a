/**
 * The disk of a node: reads what its earlier processes wrote down, and writes what this one's copies
 * are told (rules 22–25 and 30 of `replication/README.md`).
 */
import { decodeValue, encodeValue } from "../../codec/value-bytes.ts";
import { LatticeError } from "../../model/error.ts";
import { bootOf, nodeOf, type BootId, type NodeId, type PartitionId } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import type { Folder } from "../../platform/folder.ts";
import type { Platform, Timer } from "../../platform/platform.ts";
import type { Journal } from "../../replication/copy/journal.ts";
import type { Replay } from "../../replication/copy/replay.ts";
import type { Entity } from "../../state/entity.ts";
import { DiskLog, type LogFigures } from "../../storage/disk-log.ts";
import { isFull } from "../../storage/failure.ts";
import { ofNode, type ReadOutcome } from "../../storage/records.ts";
import type { MemberIdentity } from "../../wire/membership-messages.ts";
import type { FormatStages, Generation } from "../../wire/messages.ts";
import { formatDemandedAt, stagesOf } from "../cluster/format-stage.ts";
import { PartPacer } from "./part-pacer.ts";
import { PartitionJournal, type JournalHost } from "./partition-journal.ts";
import { PartitionRecords } from "./partition-records.ts";

/** A sync costs as much as many calls: changes that nobody waits for are gathered so long. */
const lingerMs = 20;
/** After a failure a new log is tried so often. */
const restartMs = 5_000;
/** Images are written a few at a time, with a pause between. */
const imagesAtOnce = 8;
const imagePauseMs = 10;
/** Whoever waits for a start hears so often how far it is. */
const progressMs = 2_000;
/** Lives that are remembered although no copy names them. */
const livesMin = 16;
/** The version of the log that keeps out all releases before a cluster format. */
const logVersions = { 8: 1, 9: 2, 10: 3 };

/** Who wrote a disk, and whom to look for. */
export interface DiskIdentity extends Partial<FormatStages> {
  readonly node: NodeId;
  readonly cluster: string;
  readonly partitionCount: number;
  /** Its processes so far, the oldest first. */
  readonly lives: readonly BootId[];
  /** The others, as they were last. */
  readonly members: readonly MemberIdentity[];
  readonly generation?: Generation;
}

/** What the disk needs of the node, once there is one. */
export interface DiskEvents {
  /** All that this partition wrote up to this mark is on disk. */
  synced(partition: PartitionId, mark: number): void;
  /** Writes the whole copy of this partition down, or that there is none. If it cannot yet, it is asked again. */
  writeImage(partition: PartitionId): void;
  /** Takes the cluster format that images in parts need. False until an upgrade is finished. */
  allowParts(): boolean;
  /** It works again, or not any more. */
  changed(failure: LatticeError | undefined): void;
}

export interface NodeDiskOptions {
  readonly folder: Folder;
  readonly platform: Platform;
}

export class NodeDisk {
  readonly #options: NodeDiskOptions;
  readonly #log: DiskLog;
  readonly #pacer: PartPacer;
  readonly #host: JournalHost;
  readonly #replays = new Map<PartitionId, Replay<Entity>>();
  /** Partitions that want to know. */
  #asking: PartitionJournal[] = [];
  #owner: DiskIdentity | undefined;
  #events: DiskEvents | undefined;
  #hasEarlierLife = false;
  #readMs = 0;
  #syncedMark = 0;
  /** Of this process's id. Until that is on disk nothing counts as synced, not even what was read. */
  #firstMark = 0;
  /** Of the latest record of its owner. */
  #ownerMark = 0;
  /** The last failure, until a new log has replaced the one that failed. */
  #failure: LatticeError | undefined;
  #isTelling = false;
  #restartTimer: Timer | undefined;
  #imageTimer: Timer | undefined;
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
      onFailed: (error) => {
        this.#failed(error);
      },
    });
    this.#pacer = new PartPacer(this.#log, platform.timers);
    this.#host = {
      log: this.#log,
      allowParts: () => this.#events?.allowParts() === true,
      ask: this.#ask,
      queued: (journal) => this.#pacer.add(journal),
    };
  }

  /**
   * Reads the log in a folder.
   * @throws LatticeError `failed_precondition`: it is in use, unreadable, or of a later version
   */
  static async open(options: NodeDiskOptions): Promise<NodeDisk> {
    const disk = new NodeDisk(options);
    try {
      const startedAt = options.platform.clock.now();
      await disk.#read();
      disk.#readMs = options.platform.clock.now() - startedAt;
    } catch (error) {
      await disk.close();
      throw error;
    }
    return disk;
  }

  /** Who wrote what was found, without lives if it is damaged; `undefined` for a new disk. */
  get owner(): DiskIdentity | undefined {
    return this.#owner;
  }

  /** What earlier processes held, until it is released. */
  get restored(): ReadonlyMap<PartitionId, Replay<Entity>> {
    return this.#replays;
  }

  get isRestored(): boolean {
    return this.#replays.size > 0;
  }

  /** Their replicas have the copies: one that is dropped there must not live on here. */
  releaseRestored(): void {
    this.#replays.clear();
  }

  /** How long opening it took. */
  get readMs(): number {
    return this.#readMs;
  }

  /** Why nothing reaches the disk at present. */
  get failure(): LatticeError | undefined {
    return this.#log.failure ?? this.#failure;
  }

  /** No protected call runs that ended before it: in milliseconds of the cluster's time. */
  get watermark(): number {
    let latest = 0;
    for (const { copy } of this.#replays.values()) {
      latest = Math.max(latest, copy?.calls.watermark.time ?? 0);
    }
    return latest;
  }

  get path(): string {
    return this.#options.folder.path;
  }

  get figures(): LogFigures {
    return this.#log.figures;
  }

  /**
   * From now on this process writes it. Resolves when its id is on disk (rule 25), or when the disk turns
   * out to be full: the process then begins like one whose disk has failed (rule 30).
   * @throws LatticeError `failed_precondition` for other failures, and for a full disk without an earlier
   *   life, which has nothing to serve
   */
  async begin(owner: DiskIdentity, events: DiskEvents): Promise<void> {
    this.#events = events;
    this.#owner = owner;
    this.#firstMark = this.#writeOwner();
    await this.ownerSynced(() => true);
    const { failure } = this;
    if (failure === undefined) return;
    if (!isFull(failure) || !this.#hasEarlierLife) throw failure;
    events.changed(failure);
  }

  /** The lives that may have to speak: those that a copy names, and the latest. */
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

  /** Records what the node's next process must know of the cluster, ahead of all later entries. */
  note(changes: Partial<DiskIdentity>): void {
    if (this.#owner === undefined) return;
    this.#owner = { ...this.#owner, ...changes };
    this.#writeOwner();
  }

  /** Waits until what was noted so far is on the disk. @returns false if it fails, or nobody waits */
  async ownerSynced(isWanted: () => boolean): Promise<boolean> {
    const mark = this.#ownerMark;
    while (this.#syncedMark < mark && this.failure === undefined && isWanted()) {
      await new Promise<void>((resolve) => {
        this.#options.platform.timers.after(1, resolve);
      });
    }
    return this.#syncedMark >= mark && this.failure === undefined;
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
    await this.#pacer.close();
    await this.#log.close();
  }

  async #read(): Promise<void> {
    const found = new Map<PartitionId, PartitionRecords>();
    const outcome = await this.#log.read((partition, bytes, kind) => {
      if (partition === ofNode) {
        this.#owner = decodeValue(bytes) as unknown as DiskIdentity;
        return;
      }
      let records = found.get(partition);
      if (records === undefined) found.set(partition, (records = new PartitionRecords()));
      records.add(bytes, kind);
    }, this.#progress("reading the data folder"));
    this.#judge(outcome);
    if (outcome.type === "damaged") return;
    this.#hasEarlierLife = this.#owner !== undefined;
    const { size } = found;
    const progress = this.#progress("restoring its keys");
    for (const [partition, records] of found) {
      found.delete(partition);
      this.#replay(partition, records);
      progress(this.#replays.size, size);
      await new Promise<void>((resolve) => {
        this.#options.platform.timers.afterPoll(resolve);
      });
    }
  }

  #progress(what: string): (done: number, all: number) => void {
    const { folder, platform } = this.#options;
    const { logger, clock } = platform;
    const startedAt = clock.now();
    let saidAt = startedAt;
    return (done, all) => {
      if (clock.now() - saidAt < progressMs) return;
      saidAt = clock.now();
      const percent = String(Math.floor((100 * done) / all));
      const leftS = String(Math.ceil(((saidAt - startedAt) * (all - done)) / done / 1_000));
      logger.info(`${what}: ${percent} %, about ${leftS} s left`, { folder: folder.path });
    };
  }

  #replay(partition: PartitionId, records: PartitionRecords): void {
    try {
      const replay = records.replay();
      // What it led it is likely to lead again, and then a pass would hold up calls and heartbeats.
      const { copy } = replay;
      if (copy !== undefined && nodeOf(copy.synced.process) === this.#owner?.node)
        copy.readPacked();
      this.#replays.set(partition, replay);
    } catch (cause) {
      const { path } = this.#options.folder;
      throw new LatticeError(
        "failed_precondition",
        `the data folder ${path} holds state that this version cannot read (partition ` +
          `${partition}): start the version that wrote it, or use another folder`,
        { cause },
      );
    }
  }

  #judge(outcome: ReadOutcome): void {
    const { folder, platform } = this.#options;
    if (outcome.type === "newer") {
      throw new LatticeError(
        "failed_precondition",
        `the data folder ${folder.path} was written by a later version of latticework ` +
          `(format ${outcome.version}, this one knows ${outcome.known}): upgrade this node`,
      );
    }
    if (outcome.type !== "damaged") return;
    const { problem, aside } = outcome;
    platform.logger.error(
      `the data folder ${folder.path} is damaged: this node starts as one without data, and gets ` +
        `its copies from others; the old files are kept in ${aside}`,
      { problem },
    );
    // What was read may lack something that once counted, so it speaks for nobody. It is the same node all
    // the same: others would go on waiting for that one.
    if (this.#owner !== undefined) this.#owner = { ...this.#owner, lives: [] };
  }

  #writeOwner(): number {
    this.#log.raiseVersion(logVersions[formatDemandedAt(stagesOf(this.#owner ?? {}))]);
    const bytes = encodeValue(this.#owner as unknown as Value);
    this.#ownerMark = this.#log.append(ofNode, bytes, "image");
    return this.#ownerMark;
  }

  #synced(mark: number): void {
    this.#syncedMark = mark;
    if (this.#failure !== undefined) this.#recovered();
    this.#tell();
    if (this.#imageTimer === undefined) this.#writeImages();
  }

  /** Keeps the log short. */
  #writeImages(): void {
    this.#imageTimer = undefined;
    if (this.#isClosed) return;
    for (let count = 0; count < imagesAtOnce; count += 1) {
      if (this.#log.isBehind || !this.#pacer.isIdle) break;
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

  /** Not as soon as a new log is begun: that may fail too, and durable calls would run in vain. */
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
    try {
      await this.#log.restart();
    } catch {
      // Its cause is still there, and was told.
      this.#restartLater();
      return;
    }
    if (this.#imageTimer === undefined) this.#writeImages();
  }
}
