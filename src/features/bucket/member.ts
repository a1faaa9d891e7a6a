/** Every node's part in saving the cluster: it uploads, shows the bucket's state, and stops last. */
import { LatticeError } from "../../model/error.ts";
import { isoTime } from "../../platform/iso-time.ts";
import { pause } from "../../platform/pause.ts";
import { hasStayingPeer } from "../../runtime/cluster/living.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Keeper } from "../../runtime/keeper.ts";
import type { HeldCuts } from "../backup/held-cuts.ts";
import type { BucketStatus } from "./bucket-status.ts";
import type { Coordinator } from "./coordinator.ts";
import { silenceMs } from "./founder.ts";
import { instantNameOf } from "./format/instant.ts";
import type { Uploaded } from "./next-instant.ts";
import type { Buckets, OwnBucket } from "./open-buckets.ts";
import { Outsiders } from "./outsiders.ts";
import type { News, UploadOrder } from "./requests.ts";
import { checkShared, Uploader } from "./uploader.ts";

/** The bucket counts as behind when it lags by two intervals and this much. */
const graceMs = 10_000;
const closePollMs = 50;
/** A last attempt to save that has failed is repeated after this pause. */
const closeRetryMs = 250;
/**
 * A node waits at least this long for the last instant to begin. One with a data folder loses
 * nothing, so it then waits only for uploads.
 */
const patienceMs = 5_000;

export class Member {
  readonly #runtime: Runtime;
  readonly #cuts: HeldCuts;
  readonly #own: OwnBucket;
  readonly #hasDisk: boolean;
  readonly #coordinator: Coordinator;
  readonly #outsiders: Outsiders;
  /** Whether this node has finished its work, and only waits for the cluster's last instant. */
  isClosing = false;
  #news: News;
  /** When a coordinator was last heard of, or the head last checked, on the monotonic clock. */
  #heardAt = -Infinity;
  /** When this node last finished an upload, on the monotonic clock. */
  #uploadedAt = -Infinity;
  #lookedAt = Infinity;
  #uploadCount = 0;
  #isShared = false;
  #isBehind = false;
  /** Lets calls run again. It is set while they are stopped for the last instant. */
  #unseal: (() => void) | undefined;

  constructor(runtime: Runtime, cuts: HeldCuts, buckets: Buckets, coordinator: Coordinator) {
    this.#runtime = runtime;
    this.#cuts = cuts;
    this.#own = buckets.own!;
    this.#hasDisk = buckets.hasDisk;
    this.#coordinator = coordinator;
    this.#outsiders = new Outsiders(runtime, this.#own.archive.url);
    const { generation = 0, oldestAt = 0, instant = "" } = buckets.firstHead ?? {};
    const kept = { generation, oldestAt, newestAt: instantNameOf(instant)?.at ?? 0 };
    this.#news = { ...kept, currentAt: 0, bytes: 0, problem: "", end: "" };
  }

  get status(): BucketStatus {
    const { archive, everyMs } = this.#own;
    const { generation, oldestAt, newestAt, currentAt, bytes } = this.#news;
    const lagMs = currentAt === 0 ? 0 : Math.max(0, this.#runtime.clusterNow() - currentAt);
    const isBehind = lagMs > 2 * everyMs + graceMs || this.#outsiders.problem !== "";
    return {
      url: archive.url,
      generation,
      ...(newestAt > 0 && { oldestAt, newestAt }),
      lagMs,
      bytes,
      ...archive.traffic,
      ...(isBehind && { problem: this.#lag }),
    };
  }

  get #lag(): string {
    const why = this.#obstacle || this.#silence || "an upload is taking long";
    const since = isoTime(this.#news.currentAt);
    return `nothing has been saved to ${this.#own.archive.url} since ${since}: ${why}`;
  }

  get #obstacle(): string {
    return this.#outsiders.problem || this.#news.problem;
  }

  get #silence(): string {
    if (this.#runtime.platform.clock.now() < this.#heardAt + silenceMs) return "";
    return "the primary of partition 0, which saves the cluster, is silent: run latticework doctor";
  }

  /** Logs changes of the bucket's health. Call this every second while there is a cluster. */
  look(): void {
    const { platform, clusterNow } = this.#runtime;
    if (this.#news.currentAt === 0) this.#news = { ...this.#news, currentAt: clusterNow() };
    if (platform.clock.now() > this.#lookedAt + silenceMs) void this.#checkAfterStall();
    this.#lookedAt = platform.clock.now();
    this.#outsiders.look();
    const { problem } = this.status;
    if (problem !== undefined && !this.#isBehind) platform.logger.warn(problem);
    if (problem === undefined && this.#isBehind) platform.logger.info("the bucket has caught up");
    this.#isBehind = problem !== undefined;
  }

  /** Call this when the node begins to leave, because the others may not know of the bucket. */
  warnIfUnsaved(): void {
    if (this.#outsiders.problem !== "") this.#runtime.platform.logger.warn(this.#lag);
  }

  /**
   * Holds calls and timers while it looks whether another cluster has taken over, as it may have
   * while this process was suspended. They would otherwise repeat that cluster's work.
   */
  async #checkAfterStall(): Promise<void> {
    const { turns, scheduler } = this.#runtime;
    const resume = turns.pause();
    const timeout = new Promise<false>((end) => scheduler.after(patienceMs, () => end(false)));
    if (await Promise.race([this.#isReplaced(), timeout])) this.seal(true);
    resume();
  }

  async #isReplaced(): Promise<boolean> {
    const found = await this.#own.archive.readHead().catch(() => undefined);
    const { genesis } = this.#runtime.fence.generation ?? {};
    return found !== undefined && genesis !== undefined && found.head.genesis !== genesis;
  }

  /**
   * Stops a node that no coordinator reaches, if its cluster has been replaced meanwhile. It would
   * otherwise keep serving old state. Call this rarely.
   */
  async checkOwner(): Promise<void> {
    const { fatal } = this.#runtime;
    const { archive } = this.#own;
    if (this.#silence === "" || this.#coordinator.isLeading || !(await this.#isReplaced())) return;
    const message = `another cluster has taken over ${archive.url}, so this node stops`;
    if (this.#silence !== "") fatal(new LatticeError("failed_precondition", message));
  }

  heard(news: News): void {
    if (this.#news.end !== "") return;
    // A new coordinator knows nothing until it has read the head.
    const known = news.generation === 0 ? { ...this.#news, problem: news.problem } : news;
    const currentAt = Math.max(news.currentAt, this.#news.currentAt);
    this.#news = { ...known, currentAt, end: news.end };
    this.#heardAt = this.#runtime.platform.clock.now();
    if (news.end === "taken")
      this.#runtime.fatal(new LatticeError("failed_precondition", news.problem));
  }

  async upload(order: UploadOrder): Promise<Uploaded> {
    const { fence, platform } = this.#runtime;
    const { archive } = this.#own;
    this.#uploadCount += 1;
    try {
      if (!order.isAside && !this.#isShared) await checkShared(archive, this.#runtime);
      this.#isShared = true;
      const target = order.isAside ? archive.aside(fence.generation!.genesis) : archive;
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
    const until = Math.max(clock.now() + patienceMs, this.#hasDisk ? 0 : leftBy);
    // The process may be killed before a slow or hanging request has ended.
    const warning = timers.after(until + closeRetryMs - clock.now(), () => {
      const risk = this.#hasDisk ? "only in the data folders" : "lost";
      logger.warn(`still saving; if this node ends now, ${this.#changes} are ${risk}`);
    });
    const end = await this.#close(until);
    warning.cancel();
    return end;
  }

  get #changes(): string {
    return `the changes since ${isoTime(this.#news.currentAt)}`;
  }

  async #close(until: number): ReturnType<Keeper["close"]> {
    const { self, cluster, platform } = this.#runtime;
    const { clock, timers } = platform;
    this.isClosing = true;
    while (this.#news.end === "") {
      if (hasStayingPeer(cluster.members, self)) {
        this.isClosing = false;
        this.#unseal?.();
        this.#unseal = undefined;
        return "stay";
      }
      // An upload that is under way or has just succeeded is worth waiting for.
      const isBusy = this.#uploadCount > 0 || clock.now() < this.#uploadedAt + patienceMs;
      if (clock.now() >= until && !(isBusy && this.#news.problem === "")) break;
      const hasFailed = this.#coordinator.isLeading && !(await this.#coordinator.close());
      const delayMs = hasFailed ? closeRetryMs : closePollMs;
      if (!this.#hasEnded) await pause(timers, delayMs);
    }
    return this.#outcome();
  }

  get #hasEnded(): boolean {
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
    if (!this.#hasDisk) return new LatticeError("unavailable", `${unsaved}, and are lost: ${why}`);
    logger.warn(`${unsaved}, and are only in the data folders: ${why}`);
    return "closed";
  }
}
