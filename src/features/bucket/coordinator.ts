/**
 * Commits the cluster's instants and keeps its head fresh, on the node that leads partition 0. Two
 * nodes may do so at once for a while; the swap of the head lets only one instant follow another.
 */
import { isLive } from "../../membership/member.ts";
import { equalJitterMs } from "../../model/back-off.ts";
import { LatticeError } from "../../model/error.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import type { Backups } from "../backup/feature.ts";
import type { Head } from "./format/head.ts";
import { instantNameOf, storedBytesOf, type Instant, type SavedObject } from "./format/instant.ts";
import { firstBucketFormat } from "./format/version.ts";
import { HeadKeeper, type NewHead } from "./head-keeper.ts";
import type { Parent } from "./next-instant.ts";
import type { Buckets, OwnBucket } from "./open-buckets.ts";
import { retryBackOff } from "./patiently.ts";
import { answerMs, closingRequest, newsRequest, sealRequest, type News } from "./requests.ts";
import { isUnchangedSince, saveCut } from "./save-cut.ts";
import { oldestToKeep, sweepBefore } from "./sweep.ts";

/** A running cluster writes its head this often, to show that it is alive. */
export const renewMs = 10_000;
/** A renewal waits this much longer for an instant that is about to be committed anyway. */
const commitWaitMs = 2_000;
const renewRetryMs = 2_000;
const sweepMsMax = 3_600_000;
/** The coordinator checks this often that the store still has the objects of the newest instant. */
const checkMs = 3_600_000;
/** A cluster that has lost its prefix tries for this long to save its state aside. */
const asideMs = 60_000;

/** Another cluster has claimed the prefix. */
class Taken extends LatticeError {
  constructor(url: string) {
    super("failed_precondition", `another cluster has taken over ${url}`);
  }
}

export class Coordinator {
  readonly #runtime: Runtime;
  readonly #backups: Backups;
  readonly #buckets: Buckets;
  readonly #own: OwnBucket;
  readonly #heads: HeadKeeper;
  #parent: Parent | undefined;
  /** The head as this node last wrote or read it while it was coordinator. */
  #head: Head | undefined;
  #saving: Promise<unknown> | undefined;
  #isRenewing = false;
  #isSweeping = false;
  #hasEnded = false;
  #saveAt = -Infinity;
  #renewAt = -Infinity;
  #checkedAt: number | undefined;
  #failureCount = 0;
  #currentAt = 0;
  #problem = "";

  constructor(runtime: Runtime, backups: Backups, buckets: Buckets, heads: HeadKeeper) {
    this.#runtime = runtime;
    this.#backups = backups;
    this.#buckets = buckets;
    this.#own = buckets.own!;
    this.#heads = heads;
  }

  get isLeading(): boolean {
    return this.#runtime.partitions.isPrimary(0);
  }

  /** Whether an instant is being saved. */
  get isSaving(): boolean {
    return this.#saving !== undefined;
  }

  /** Whether this node alone leads all partitions, and the bucket has all their changes. */
  get isSavedAlone(): boolean {
    const { partitions } = this.#runtime;
    const isSaved = this.#parent?.instant.partitions.every(
      ({ mark }, partition) =>
        partitions.replica(partition)?.history?.hasChangedSince(mark) === false,
    );
    return isSaved === true && this.#problem === "";
  }

  /** Begins whatever is due. Call this about once a second. */
  look(): void {
    if (!this.isLeading || this.#hasEnded) {
      this.#head = undefined;
      return;
    }
    const now = this.#runtime.platform.clock.now();
    if (!this.isSaving && now >= this.#saveAt) void this.#saveInTurn(false);
    const dueAt = this.#heads.writtenAt + renewMs + (this.isSaving ? commitWaitMs : 0);
    const isDue = now >= dueAt || (this.#head !== undefined && this.#isOutdated(this.#head));
    if (isDue && !this.#isRenewing && now >= this.#renewAt) void this.#renewInBackground();
  }

  /**
   * Saves the last instant and closes the head, unless a node still runs calls. Returns whether that
   * has succeeded; if so, all nodes have been told.
   */
  async close(): Promise<boolean> {
    // Until all have finished their work, they may still need each other's calls.
    if (!(await this.#all(closingRequest, null)) || !(await this.#all(sealRequest, false)))
      return false;
    while (this.#saving !== undefined) await this.#saving;
    return !this.#hasEnded && (await this.#saveInTurn(true));
  }

  /** Writes the head with the cluster's current members and hold. */
  async renew(): Promise<void> {
    await this.#change(() => ({}));
  }

  #saveInTurn(isLast: boolean): Promise<boolean> {
    const { clock, random } = this.#runtime.platform;
    this.#saveAt = clock.now() + this.#own.everyMs;
    const saving = this.#save(isLast)
      .then(
        () => {
          this.#failureCount = 0;
          this.#problem = "";
          return true;
        },
        (error: unknown) => {
          this.#saveAt = clock.now() + equalJitterMs(retryBackOff, this.#failureCount++, random);
          this.#failed(error);
          return false;
        },
      )
      .then(async (isSaved) => {
        await this.#tell(isSaved && isLast ? "closed" : "");
        this.#saving = undefined;
        return isSaved;
      });
    this.#saving = saving;
    return saving;
  }

  async #save(isLast: boolean): Promise<void> {
    const { generation, instant: parentKey } = this.#head ?? (await this.#change(() => ({})));
    let newest = await this.#readParent(parentKey);
    let currentAt = this.#runtime.clusterNow();
    const lost = newest === undefined ? [] : await this.#lostObjects(newest.instant, isLast);
    if (
      newest === undefined ||
      lost.length > 0 ||
      !(await isUnchangedSince(this.#runtime, newest.instant))
    ) {
      const how = { generation, isAside: false, lost };
      const instant = await saveCut(this.#runtime, this.#backups, newest, how);
      newest = { key: await this.#own.archive.writeInstant(instant), instant };
      currentAt = instant.at;
    }
    if (isLast || newest !== this.#parent) await this.#commit(parentKey, newest, isLast);
    this.#currentAt = currentAt;
    if (!isLast && !this.#isSweeping) void this.#sweepIfDue();
  }

  async #readParent(key: string | undefined): Promise<Parent | undefined> {
    if (key === undefined) this.#parent = undefined;
    else if (key !== this.#parent?.key)
      this.#parent = { key, instant: await this.#own.archive.readInstant(key) };
    return this.#parent;
  }

  /** Looks for objects that someone has deleted, now and then and before the last instant. */
  async #lostObjects(instant: Instant, isLast: boolean): Promise<readonly SavedObject[]> {
    const { clock, logger } = this.#runtime.platform;
    const { archive } = this.#own;
    this.#checkedAt ??= clock.now();
    if (!isLast && clock.now() < this.#checkedAt + checkMs) return [];
    const lost = await archive.lostObjects(instant);
    // Until the repair has succeeded, every attempt checks again.
    if (lost[0] === undefined) this.#checkedAt = clock.now();
    else logger.warn(`${archive.url}/${lost[0].key} has vanished: saving its keys again`);
    return lost;
  }

  async #commit(parentKey: string | undefined, newest: Parent, isLast: boolean): Promise<void> {
    await this.#change(({ instant, oldestAt = newest.instant.at }) => {
      if (instant !== parentKey)
        throw new LatticeError("unavailable", "another node has saved an instant meanwhile");
      return { format: newest.instant.format, instant: newest.key, oldestAt, isClosed: isLast };
    });
    this.#parent = newest;
    this.#hasEnded ||= isLast;
  }

  /** Changes the head, if it is this cluster's or there is none. @throws Taken */
  async #change(changesTo: (head: NewHead) => Partial<Head>): Promise<Head> {
    const { format, fence } = this.#runtime;
    format.require(10, "a bucket");
    fence.begin();
    const { genesis } = fence.generation!;
    const { cluster, hasDisk: hasDisks, source } = this.#buckets;
    const { partitionCount } = this.#runtime.routes;
    const first = { format: firstBucketFormat, cluster, partitionCount, genesis, sweptAt: 0 };
    const next = (found: Head | undefined): NewHead | undefined => {
      if (found !== undefined && found.genesis !== genesis) throw new Taken(this.#own.archive.url);
      if (found?.isClosed === true && this.#hasEnded) return undefined;
      const old = found ?? { ...first, generation: 1, copyOf: source?.archive.url };
      // Another node may have recorded that a copy was let go before this one hears of it.
      if (found?.heldAt === 0) fence.resume();
      const facts = { members: this.#members(), heldAt: fence.heldAt, hasDisks, isClosed: false };
      return { ...old, ...facts, ...changesTo({ ...old, ...facts }) };
    };
    if (this.#head === undefined) this.#heads.forget();
    this.#head = undefined;
    return (this.#head = (await this.#heads.change(next))!);
  }

  #members(): readonly string[] {
    const members = [...this.#runtime.cluster.members.values()].filter(isLive);
    return members.map(({ address }) => address).sort();
  }

  #isOutdated({ members, heldAt }: Head): boolean {
    return heldAt !== this.#runtime.fence.heldAt || members.join() !== this.#members().join();
  }

  async #renewInBackground(): Promise<void> {
    this.#isRenewing = true;
    await this.renew().catch((error: unknown) => this.#failed(error));
    this.#renewAt = this.#runtime.platform.clock.now() + renewRetryMs;
    this.#isRenewing = false;
    await this.#tell("");
  }

  async #sweepIfDue(): Promise<void> {
    const { archive, keepMs } = this.#own;
    const now = Math.floor(this.#runtime.clusterNow());
    const { instant, sweptAt = now, oldestAt = now } = this.#head ?? {};
    const isDue = Math.abs(now - sweptAt) >= Math.min(sweepMsMax, keepMs / 2);
    if (instant === undefined || !isDue || oldestAt > now - keepMs) return;
    this.#isSweeping = true;
    try {
      await this.#change(() => ({ sweptAt: now }));
      const oldest = await oldestToKeep(archive, instant, now - keepMs);
      if (oldest === undefined) return;
      await this.#change((head) => ({ oldestAt: Math.max(head.oldestAt ?? 0, oldest.at) }));
      await sweepBefore(archive, oldest);
    } catch (error) {
      const { message } = error as Error;
      if (!this.#hasEnded) this.#runtime.platform.logger.warn(`old instants stay: ${message}`);
    } finally {
      this.#isSweeping = false;
    }
  }

  #failed(error: unknown): void {
    if (error instanceof Taken) {
      if (!this.#hasEnded) void this.#giveWay(error);
      return;
    }
    if (!(error instanceof LatticeError)) this.#runtime.defects.note(error);
    this.#problem = error instanceof Error ? error.message : String(error);
  }

  /** Stops all calls, saves what the cluster holds where it disturbs nobody, and stops all nodes. */
  async #giveWay({ message }: Taken): Promise<void> {
    const { platform, scheduler } = this.#runtime;
    this.#hasEnded = true;
    const until = platform.clock.now() + asideMs;
    for (;;) {
      await this.#all(sealRequest, true);
      try {
        const url = await this.#saveAside();
        this.#problem = `${message}, so this one stops; to see its last state, start a node with --from ${url}`;
        break;
      } catch (error) {
        const why = (error as Error).message;
        this.#problem = `${message}, so this one stops; its last state could not be saved: ${why}`;
      }
      if (platform.clock.now() >= until) break;
      await pause(scheduler, renewRetryMs);
    }
    await this.#tell("taken");
  }

  async #saveAside(): Promise<string> {
    const { fence, routes, platform } = this.#runtime;
    const { genesis, heldAt } = fence.generation!;
    const archive = this.#own.archive.aside(genesis);
    const how = { generation: 1, isAside: true, lost: [] };
    const instant = await saveCut(this.#runtime, this.#backups, undefined, how);
    const saved = { instant: await archive.writeInstant(instant), oldestAt: instant.at };
    const { cluster } = this.#buckets;
    const owner = { cluster, partitionCount: routes.partitionCount, generation: 1, genesis };
    const closed = { members: [], isClosed: true, hasDisks: false, heldAt, sweptAt: 0 };
    const head = { format: instant.format, ...owner, ...closed, ...saved };
    await new HeadKeeper(archive, platform).change(() => head);
    return archive.url;
  }

  /** Whether all nodes answer a request with `true`. */
  async #all<Input>(request: RequestName<Input, boolean>, input: Input): Promise<boolean> {
    const { self, requests } = this.#runtime;
    const answers = [self, ...requests.peers].map((node) =>
      requests.ask(node, request, input, { timeoutMs: answerMs }).catch(() => false),
    );
    return (await Promise.all(answers)).every(Boolean);
  }

  /** Tells all nodes how things stand. This node comes last, because it may stop on hearing it. */
  async #tell(end: News["end"]): Promise<void> {
    const { self, requests, format } = this.#runtime;
    const head = this.#head ?? this.#heads.last;
    const news = {
      generation: head?.generation ?? 0,
      oldestAt: head?.oldestAt ?? 0,
      newestAt: instantNameOf(head?.instant ?? "")?.at ?? 0,
      currentAt: this.#currentAt,
      bytes: this.#parent === undefined ? 0 : storedBytesOf(this.#parent.instant),
      problem: this.#problem,
      end,
    };
    const tell = (node: string): Promise<unknown> =>
      requests.ask(node, newsRequest, news, { timeoutMs: answerMs }).catch(() => undefined);
    const told = Promise.all(requests.peers.filter((node) => format.speaks(node, 10)).map(tell));
    if (end !== "") await told;
    await tell(self);
  }
}
