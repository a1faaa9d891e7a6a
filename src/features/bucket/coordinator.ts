/**
 * Commits the cluster's instants and keeps its head fresh, on the node that leads partition 0. Two
 * nodes may do so at once for a while; the swap of the head lets only one instant follow another.
 */
import { equalJitterMs } from "../../model/back-off.ts";
import { LatticeError } from "../../model/error.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import type { Backups } from "../backup/feature.ts";
import { Chain } from "./chain.ts";
import { ClusterHead, Taken } from "./cluster-head.ts";
import { instantNameOf, storedBytesOf } from "./format/instant.ts";
import { HeadKeeper } from "./head-keeper.ts";
import type { Buckets, OwnBucket } from "./open-buckets.ts";
import { retryBackOff } from "./patiently.ts";
import { answerMs, closingRequest, newsRequest, sealRequest, type News } from "./requests.ts";
import { saveCut } from "./save-cut.ts";
import { Sweeper } from "./sweeper.ts";

/** A running cluster writes its head this often, to show that it is alive. */
export const renewMs = 10_000;
/** A renewal waits this much longer for an instant that is about to be committed anyway. */
const commitWaitMs = 2_000;
const renewRetryMs = 2_000;
/** A cluster that has lost its prefix tries for this long to save its state aside. */
const asideMs = 60_000;

export class Coordinator {
  readonly #runtime: Runtime;
  readonly #backups: Backups;
  readonly #buckets: Buckets;
  readonly #own: OwnBucket;
  readonly #heads: HeadKeeper;
  readonly #head: ClusterHead;
  readonly #chain: Chain;
  readonly #sweeper: Sweeper;
  #saving: Promise<unknown> | undefined;
  #isRenewing = false;
  #saveAt = -Infinity;
  #renewAt = -Infinity;
  #failureCount = 0;
  #currentAt = 0;
  #problem = "";

  constructor(runtime: Runtime, backups: Backups, buckets: Buckets, heads: HeadKeeper) {
    this.#runtime = runtime;
    this.#backups = backups;
    this.#buckets = buckets;
    this.#own = buckets.own!;
    this.#heads = heads;
    this.#head = new ClusterHead(runtime, buckets, heads);
    this.#chain = new Chain(runtime, backups, this.#own.archive, this.#head);
    this.#sweeper = new Sweeper(runtime, this.#own, this.#head);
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
    const isSaved = this.#chain.parent?.instant.partitions.every(
      ({ mark }, partition) =>
        partitions.replica(partition)?.history?.hasChangedSince(mark) === false,
    );
    return isSaved === true && this.#problem === "";
  }

  /** Begins whatever is due. Call this about once a second. */
  look(): void {
    if (!this.isLeading || this.#head.hasEnded) {
      this.#head.current = undefined;
      return;
    }
    const now = this.#runtime.platform.clock.now();
    if (!this.isSaving && now >= this.#saveAt) void this.#saveInTurn(false);
    const dueAt = this.#heads.writtenAt + renewMs + (this.isSaving ? commitWaitMs : 0);
    const isDue = now >= dueAt || this.#head.isOutdated;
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
    return !this.#head.hasEnded && (await this.#saveInTurn(true));
  }

  /** Writes the head with the cluster's current members and hold. */
  async renew(): Promise<void> {
    await this.#head.change();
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
    this.#currentAt = await this.#chain.save(isLast);
    if (!isLast) void this.#sweeper.sweepIfDue();
  }

  async #renewInBackground(): Promise<void> {
    this.#isRenewing = true;
    await this.renew().catch((error: unknown) => this.#failed(error));
    this.#renewAt = this.#runtime.platform.clock.now() + renewRetryMs;
    this.#isRenewing = false;
    await this.#tell("");
  }

  #failed(error: unknown): void {
    if (error instanceof Taken) {
      if (!this.#head.hasEnded) void this.#giveWay(error);
      return;
    }
    if (!(error instanceof LatticeError)) this.#runtime.defects.note(error);
    this.#problem = error instanceof Error ? error.message : String(error);
  }

  /** Stops all calls, saves what the cluster holds where it disturbs nobody, and stops all nodes. */
  async #giveWay({ message }: Taken): Promise<void> {
    const { platform, scheduler } = this.#runtime;
    this.#head.hasEnded = true;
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
    const head = this.#head.current ?? this.#heads.last;
    const news = {
      generation: head?.generation ?? 0,
      oldestAt: head?.oldestAt ?? 0,
      newestAt: instantNameOf(head?.instant ?? "")?.at ?? 0,
      currentAt: this.#currentAt,
      bytes: this.#chain.parent === undefined ? 0 : storedBytesOf(this.#chain.parent.instant),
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
