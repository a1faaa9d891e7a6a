/** Every node's part in saving the cluster: it uploads, shows the bucket's state, and stops last. */
import { LatticeError } from "../../../model/error.ts";
import { isoTime } from "../../../platform/iso-time.ts";
import { pause } from "../../../platform/pause.ts";
import { hasStayingPeer } from "../../../runtime/cluster/living.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Keeper } from "../../../runtime/keeper.ts";
import type { HeldCuts } from "../../backup/held-cuts.ts";
import { survey } from "../aside/survivors.ts";
import type { BucketStatus } from "../bucket-status.ts";
import type { Coordinator } from "./coordinator.ts";
import { silenceMs } from "../starting/founder.ts";
import { keptRangeOf } from "../format/head.ts";
import { HeldAnswers } from "./held-answers.ts";
import type { Uploaded } from "./next-instant.ts";
import type { Buckets, OwnBucket } from "../open-buckets.ts";
import { NodesWithoutBucket } from "./nodes-without-bucket.ts";
import { originalMs } from "../ownership/ownership.ts";
import type { News, UploadOrder } from "../requests.ts";
import { checkShared, Uploader } from "./uploader.ts";

/** The bucket counts as behind when it lags by two intervals and this much. */
const graceMs = 10_000;
/** A save counts as overdue this long after its interval. */
const overdueMs = 2_000;
/**
 * A node with a data folder could leave at once. It stays this long, to hear whether the others are
 * leaving too, and need it for the last instant.
 */
const lingerMs = 500;
const closePollMs = 50;
/** A last attempt to save that has failed is repeated after this pause. */
const closeRetryMs = 250;
/**
 * How long a stopping node waits, at least, for the cluster's last save to begin. If the store is
 * failing, a node that will restart from its data folder then gives up, since it loses nothing.
 * This also limits the waits in `shutDown` and `#checkAfterStall`.
 */
const patienceMs = 5_000;

export class Member {
  readonly #runtime: Runtime;
  readonly #cuts: HeldCuts;
  readonly #own: OwnBucket;
  readonly #hasDisk: boolean;
  readonly #coordinator: Coordinator;
  readonly #nodesWithoutBucket: NodesWithoutBucket;
  readonly answers: HeldAnswers;
  /** Whether the next start loads the bucket, rather than data folders. */
  readonly #needsBucket: boolean;
  /** A cluster that restarts after a crash may not save before this time, in case it is a clone. */
  readonly #maySaveAt: number;
  /** Whether this node has finished its work, and only waits for the cluster's last instant. */
  isClosing = false;
  #news: News;
  /** When a coordinator was last heard of, on the monotonic clock. */
  #heardAt = -Infinity;
  /** When this node last finished an upload, on the monotonic clock. */
  #uploadedAt = -Infinity;
  /** When this node was last seen running, on the monotonic clock and on its wall clock. */
  #awakeAt = Infinity;
  #awakeWallAt = Infinity;
  /** How far this node's wall clock was ahead of cluster time when the bucket was last current. */
  #wallAheadMs = 0;
  /** The cluster time from which the lag counts until a coordinator has named one. */
  #assumedAt = 0;
  #leavingAt = -Infinity;
  #uploadCount = 0;
  #isShared = false;
  #wasWaitingAlone = false;
  #isStopped = false;
  #health: "current" | "behind" | "aside" | "stranded" = "current";
  /** When the cluster was shut down for a successor, on the monotonic clock. */
  #shutDownAt: number | undefined;
  /** Lets calls run again. It is set while they are stopped for the last instant. */
  #unseal: (() => void) | undefined;

  constructor(runtime: Runtime, cuts: HeldCuts, buckets: Buckets, coordinator: Coordinator) {
    this.#runtime = runtime;
    this.#cuts = cuts;
    this.#own = buckets.own!;
    this.#hasDisk = buckets.hasDisk;
    this.#coordinator = coordinator;
    this.#needsBucket = !buckets.hasDisk || buckets.isLoadForced;
    const mayBeClone = buckets.hasDisk && buckets.firstHead?.isClosed === false;
    this.#maySaveAt = mayBeClone ? runtime.platform.clock.now() + originalMs : -Infinity;
    this.answers = new HeldAnswers(runtime, buckets, coordinator);
    this.#nodesWithoutBucket = new NodesWithoutBucket(runtime, this.#own.archive.url);
    const { firstHead } = buckets;
    const kept = { generation: firstHead?.generation ?? 0, ...keptRangeOf(firstHead) };
    this.#news = { ...kept, currentAt: 0, bytes: 0, problem: "", end: "" };
  }

  get status(): BucketStatus {
    const { archive, everyMs } = this.#own;
    const { generation, oldestAt, newestAt, bytes, isAside = false } = this.#news;
    const currentAt = this.#currentAt;
    const lagMs =
      currentAt === 0 || this.#news.end === "closed"
        ? 0
        : Math.max(0, this.#runtime.clusterNow() - currentAt);
    const isBehind = this.#isBlocked || lagMs > 2 * everyMs + graceMs;
    return {
      url: archive.url,
      generation,
      ...(newestAt > 0 && { oldestAt, newestAt }),
      lagMs,
      bytes,
      ...archive.traffic,
      ...(isBehind && { problem: this.#lag }),
      ...(isAside && { isAside }),
    };
  }

  /** Whether neither this node nor any that it reaches can serve a key. */
  get isStranded(): boolean {
    return this.#news.isStranded === true;
  }

  /**
   * Whether saving is known not to work. A failed save counts only if trouble has already been
   * logged, so that a single failure raises no alarm.
   */
  get #isBlocked(): boolean {
    if (this.#news.isAside === true || this.isStranded || this.#nodesWithoutBucket.problem !== "")
      return true;
    return this.#health !== "current" && this.#news.problem !== "";
  }

  get #currentAt(): number {
    return this.#news.currentAt || this.#assumedAt;
  }

  get #lag(): string {
    const why = this.#obstacle || this.#silence || "an upload is taking long";
    const since = isoTime(this.#currentAt + this.#wallAheadMs);
    return `nothing has been saved to ${this.#own.archive.url} since ${since}: ${why}`;
  }

  get #obstacle(): string {
    return this.#nodesWithoutBucket.problem || this.#news.problem;
  }

  get #silence(): string {
    if (this.#runtime.platform.clock.now() < this.#heardAt + silenceMs) return "";
    return "the primary of partition 0, which saves the cluster, is silent: run latticework doctor";
  }

  /** Logs changes of the bucket's health. Call this every second while there is a cluster. */
  look(): void {
    const { clusterNow } = this.#runtime;
    if (this.hasEnded) return;
    this.#assumedAt ||= clusterNow();
    this.noticeStall();
    this.#nodesWithoutBucket.look();
    const isOverdue = this.status.lagMs > this.#own.everyMs + overdueMs;
    if (isOverdue || this.#silence !== "") void this.#coordinator.standIn();
    this.#logHealth();
    this.#logWaiting();
  }

  #logWaiting(): void {
    const { isWaitingAlone } = this.answers;
    if (isWaitingAlone && !this.#wasWaitingAlone)
      this.#runtime.platform.logger.info(
        "this node is alone and has no data folder, so it answers each change after the next save " +
          "to its bucket, and saves at most once a second. For faster answers, add --data-dir or more " +
          "nodes, or set --bucket-every (everyMs) to accept that a crash loses that much",
      );
    this.#wasWaitingAlone = isWaitingAlone;
  }

  #logHealth(): void {
    const { logger } = this.#runtime.platform;
    const { problem, isAside = false } = this.status;
    const trouble = this.isStranded ? "stranded" : isAside ? "aside" : "behind";
    const health = problem === undefined ? "current" : trouble;
    if (health === this.#health) return;
    this.#health = health;
    if (problem === undefined) logger.info("the bucket has caught up");
    else logger.warn(problem);
  }

  leaving(): void {
    const { platform, hasCluster } = this.#runtime;
    this.#leavingAt = platform.clock.now();
    // The other nodes may not know of the bucket.
    if (this.#nodesWithoutBucket.problem !== "") platform.logger.warn(this.#lag);
    if (hasCluster() && !this.isShutDown) void this.answers.leave(this.#needsBucket);
  }

  get isLingering(): boolean {
    const { self, cluster, platform } = this.#runtime;
    const isEarly = platform.clock.now() < this.#leavingAt + lingerMs;
    return this.#hasDisk && isEarly && hasStayingPeer(cluster.members, self);
  }

  stopped(): void {
    this.#isStopped = true;
    this.answers.end("");
  }

  /** Whether the cluster refuses calls for good, to make way for a successor. */
  get isShutDown(): boolean {
    return this.#shutDownAt !== undefined;
  }

  /** Refuses new calls for good. Returns whether the running ones have ended, or had their time. */
  shutDown(): boolean {
    const { turns, platform } = this.#runtime;
    if (this.#shutDownAt === undefined) {
      this.#shutDownAt = platform.clock.now();
      turns.refusesCalls = true;
      void this.#close(() => true);
    }
    return turns.open.length === 0 || platform.clock.now() >= this.#shutDownAt + patienceMs;
  }

  /** Call this before turns run. After a suspension, only the wall clock may show the gap. */
  noticeStall(): void {
    const { clock } = this.#runtime.platform;
    const now = clock.now();
    const wallNow = clock.wallNow();
    const gapMs = Math.max(now - this.#awakeAt, wallNow - this.#awakeWallAt);
    this.#awakeAt = now;
    this.#awakeWallAt = wallNow;
    // The head had already been unchanged for a while when the stall began.
    if (gapMs > silenceMs / 2 && !this.hasEnded) void this.#checkAfterStall();
  }

  /**
   * Holds calls and timers while it looks whether another cluster has taken over, as it may have
   * while this process was suspended. They would otherwise repeat that cluster's work.
   */
  async #checkAfterStall(): Promise<void> {
    const { turns, scheduler } = this.#runtime;
    const resume = turns.pause();
    const timeout = new Promise<false>((end) => scheduler.after(patienceMs, () => end(false)));
    if (await Promise.race([this.#coordinator.isReplaced(), timeout])) this.seal(true);
    resume();
  }

  heard(news: News): void {
    if (this.#news.end !== "") return;
    // A new coordinator knows nothing until it has read the head.
    const known = news.generation === 0 ? { ...this.#news, problem: news.problem } : news;
    const currentAt = Math.max(news.currentAt, this.#news.currentAt);
    const { platform, clusterNow } = this.#runtime;
    if (currentAt > this.#news.currentAt)
      this.#wallAheadMs = platform.clock.wallNow() - clusterNow();
    const { isAside = false, isStranded = false, end } = news;
    this.#news = { ...known, currentAt, isAside, isStranded, end };
    if (isAside || isStranded) this.#backdate();
    this.#coordinator.heard(news);
    this.#heardAt = this.#runtime.platform.clock.now();
    if (news.end === "taken")
      this.#runtime.fatal(new LatticeError("failed_precondition", news.problem));
  }

  /**
   * Counts the lag from the bucket's newest instant, if this node has never seen the bucket up to date.
   * A node that joins while saving is blocked would otherwise count only from its own start.
   */
  #backdate(): void {
    const { platform, clusterNow } = this.#runtime;
    const { currentAt, newestAt } = this.#news;
    if (currentAt > 0 || newestAt === 0) return;
    this.#wallAheadMs = platform.clock.wallNow() - clusterNow();
    this.#assumedAt = newestAt - this.#wallAheadMs;
  }

  async upload(order: UploadOrder): Promise<Uploaded> {
    const { platform } = this.#runtime;
    const { archive } = this.#own;
    this.#uploadCount += 1;
    try {
      if (!order.isAside && !this.#isShared) await checkShared(archive, this.#runtime);
      this.#isShared ||= !order.isAside;
      const target = order.isAside ? archive.aside(order.asideName!) : archive;
      const uploaded = await new Uploader(this.#runtime, this.#cuts, target, order).run();
      this.#uploadedAt = platform.clock.now();
      return uploaded;
    } finally {
      this.#uploadCount -= 1;
    }
  }

  /** Stops all calls on this node if it is closing, or in any case if forced. Returns whether it has. */
  seal(isForced: boolean): boolean {
    if (isForced || this.isClosing) this.#unseal ??= this.#runtime.turns.pause();
    return this.#unseal !== undefined;
  }

  /** Waits until the cluster's last instant is saved, and saves it if this node is the coordinator. */
  async close(leftBy: number): ReturnType<Keeper["close"]> {
    const { clock, timers, logger } = this.#runtime.platform;
    const earliest = Math.max(clock.now(), this.#maySaveAt) + patienceMs;
    const until = Math.max(earliest, leftBy);
    // The process may be killed before a slow or hanging request has ended.
    const warning = timers.after(until + closeRetryMs - clock.now(), () => {
      const risk = this.#hasDisk ? "only in the data folders" : "lost";
      logger.warn(`still saving; if this node ends now, ${this.#changes} are ${risk}`);
    });
    const isLast = await this.#close(() => {
      if (this.#obstacle !== "" && this.#news.isAside !== true)
        return clock.now() < (this.#needsBucket ? until : earliest);
      // Other nodes may have been signalled a little later, and an upload is worth waiting for.
      const latest = Math.max(until, this.#uploadedAt) + patienceMs;
      return this.#uploadCount > 0 || clock.now() < latest;
    });
    warning.cancel();
    // If the nodes that stay are stranded, they cannot save either.
    if (!isLast) return (await this.#isStillStranded()) ? this.#outcome() : "stay";
    this.answers.end(this.#news.end);
    return this.#outcome();
  }

  /** Asks the nodes again, because an owner may have come back since the last news. */
  async #isStillStranded(): Promise<boolean> {
    if (!this.isStranded) return false;
    const { isStranded } = await survey(this.#runtime);
    if (!this.hasEnded) this.#news = { ...this.#news, isStranded };
    return this.isStranded;
  }

  get #changes(): string {
    return `the changes since ${isoTime(this.#currentAt + this.#wallAheadMs)}`;
  }

  /** Waits for the last instant as long as `mayWait` says. Returns false if a node stays after all. */
  async #close(mayWait: () => boolean): Promise<boolean> {
    const { self, cluster, platform } = this.#runtime;
    this.isClosing = true;
    while (this.#news.end === "" && !this.#isStopped && mayWait()) {
      if (!this.isShutDown && hasStayingPeer(cluster.members, self)) {
        this.isClosing = false;
        this.#unseal?.();
        this.#unseal = undefined;
        return false;
      }
      await this.#coordinator.close(this.isShutDown);
      const delayMs = this.#news.problem === "" ? closePollMs : closeRetryMs;
      if (!this.hasEnded) await pause(platform.timers, delayMs);
    }
    return true;
  }

  /** Whether the cluster has saved for the last time. */
  get hasEnded(): boolean {
    return this.#news.end !== "";
  }

  #outcome(): "closed" | LatticeError {
    const { logger } = this.#runtime.platform;
    const { url } = this.#own.archive;
    const { end, problem } = this.#news;
    if (end === "taken") return new LatticeError("failed_precondition", problem);
    if (end === "closed") {
      logger.info("the cluster has stopped, and its state is saved", { url });
      return "closed";
    }
    const unsaved = `${this.#changes} could not be saved to ${url}`;
    const why = this.#obstacle || "too few nodes are left";
    const fate = this.#hasDisk ? ", and are only in the data folders" : ", and are lost";
    const message = `${unsaved}${end === "aside" ? "" : fate}: ${why}`;
    if (!this.#hasDisk) return new LatticeError("unavailable", message);
    logger.warn(message);
    return "closed";
  }
}
