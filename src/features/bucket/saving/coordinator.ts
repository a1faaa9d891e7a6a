/**
 * Saves the cluster and keeps its head fresh, on the node that leads partition 0. Two nodes may do so
 * at once for a while; the swap of the head lets only one instant follow another. Where no reachable
 * node leads that partition, the one that started first stands in.
 */
import { equalJitterMs } from "../../../model/back-off.ts";
import { LatticeError } from "../../../model/error.ts";
import { bootOf, nodeOf, processId, type NodeId, type ProcessId } from "../../../model/ids.ts";
import { pause } from "../../../platform/pause.ts";
import { areAllLeaving } from "../../../runtime/cluster/living.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { RequestName } from "../../../runtime/operations.ts";
import type { Backups } from "../../backup/feature.ts";
import { Aside } from "../aside/aside.ts";
import { Abandoned, Stranded } from "../aside/stranded.ts";
import { Chain } from "./chain.ts";
import { ClusterHead, Taken } from "./cluster-head.ts";
import { keptRangeOf } from "../format/head.ts";
import { storedBytesOf } from "../format/instant.ts";
import type { HeadKeeper } from "../head-keeper.ts";
import type { Buckets, OwnBucket } from "../open-buckets.ts";
import { retryBackOff } from "../starting/patiently.ts";
import {
  answerMs,
  closingRequest,
  glanceMs,
  newsRequest,
  outranksRequest,
  sealRequest,
  shutDownRequest,
  type News,
} from "../requests.ts";
import { Superseded } from "../ownership/stamps.ts";
import { survey, type Survey } from "../aside/survivors.ts";
import { Sweeper } from "../sweeping/sweeper.ts";

/** A running cluster writes its head this often, to show that it is alive. */
export const renewMs = 10_000;
/** A stopping cluster does so more often, so that the next need not wait long if it is killed. */
const stoppingRenewMs = 2_000;
/** A renewal waits this much longer for an instant that is about to be committed anyway. */
const commitWaitMs = 2_000;
const renewRetryMs = 2_000;
/** A cluster that has lost its prefix tries for this long to save its state aside. */
const asideMs = 60_000;
/** A node waits this long for one that started before it, and then asks all who is in charge. */
const elderMs = 200;

/** Saves that answers wait for begin at least this far apart. */
const soonMs = 1_000;

/** A save is due after its interval, is asked for by a leaving node, or ends the cluster. */
type Occasion = "due" | "asked" | "last";

export class Coordinator {
  readonly #runtime: Runtime;
  readonly #backups: Backups;
  readonly #buckets: Buckets;
  readonly #own: OwnBucket;
  readonly #heads: HeadKeeper;
  readonly #head: ClusterHead;
  readonly #chain: Chain;
  readonly #sweeper: Sweeper;
  readonly #stranded: Stranded;
  #isStranded = false;
  #aside: Aside | undefined;
  #saving: Promise<boolean> | undefined;
  #isRenewing = false;
  #saveAt = -Infinity;
  /** The outcome of the save that `saveSoon` has promised, until that begins. */
  #soon: Promise<boolean> | undefined;
  #soonAt = -Infinity;
  #renewAt = -Infinity;
  #standInAt = -Infinity;
  #failureCount = 0;
  #currentAt = 0;
  #problem = "";
  /** Whether the last attempt to save has saved aside. */
  #isAside = false;
  /** Whether a leaving node has acknowledged calls that the prefix may lack. */
  #isAsideWanted = false;
  #discarded: Promise<void> | undefined;

  constructor(runtime: Runtime, backups: Backups, buckets: Buckets, heads: HeadKeeper) {
    this.#runtime = runtime;
    this.#backups = backups;
    this.#buckets = buckets;
    this.#own = buckets.own!;
    this.#heads = heads;
    this.#head = new ClusterHead(runtime, buckets, heads);
    this.#chain = new Chain(runtime, backups, this.#own, this.#head);
    this.#stranded = new Stranded(runtime, this.#own, () => this.#saveAside());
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

  get #isStopping(): boolean {
    return areAllLeaving(this.#runtime.cluster.members);
  }

  /** Begins whatever is due. Call this about once a second. */
  look(): void {
    this.#head.isStopping &&= this.#isStopping;
    if (!this.isLeading || this.#head.hasEnded) {
      this.#head.current = undefined;
      return;
    }
    const now = this.#runtime.platform.clock.now();
    if (!this.isSaving && now >= this.#saveAt) void this.#saveInTurn("due");
    const isDue = now >= this.#renewalDueAt || this.#head.isOutdated;
    if (isDue && !this.#isRenewing && now >= this.#renewAt) void this.#renewInBackground();
  }

  get #renewalDueAt(): number {
    const everyMs = this.#head.isStopping ? stoppingRenewMs : renewMs;
    return this.#heads.writtenAt + everyMs + (this.isSaving ? commitWaitMs : 0);
  }

  /**
   * Saves aside if no coordinator can be reached, and stops the nodes if their cluster has been
   * replaced. Call this about once a second while a save is overdue.
   */
  async standIn(): Promise<void> {
    const { clock } = this.#runtime.platform;
    const now = clock.now();
    if (this.isLeading || this.#head.hasEnded || now < this.#standInAt) return;
    this.#standInAt = now + Math.min(this.#own.everyMs, renewMs);
    if (!(await this.#isInCharge())) return;
    if (!this.isSaving && clock.now() + glanceMs >= this.#saveAt) void this.#saveInTurn("due");
    if (await this.isReplaced()) this.#failed(new Taken(this.#own.archive.url));
  }

  /** Whether the head is known to be another cluster's. */
  async isReplaced(): Promise<boolean> {
    const found = await this.#own.archive.readHead().catch(() => undefined);
    const { genesis } = this.#runtime.fence.generation ?? {};
    return found !== undefined && genesis !== undefined && found.head.genesis !== genesis;
  }

  /** Whether this node rather than another process is the one to save the cluster. */
  outranks(other: ProcessId): boolean {
    const { self, boot } = this.#runtime;
    return this.isLeading || (boot === bootOf(other) ? self < nodeOf(other) : boot < bootOf(other));
  }

  async #isInCharge(): Promise<boolean> {
    const { self, boot, requests, fence, cluster } = this.#runtime;
    if (this.isLeading) return true;
    if (fence.generation === undefined) return false;
    const isOutranked = async (nodes: readonly NodeId[], timeoutMs: number): Promise<boolean> =>
      (await requests.askAll(outranksRequest, processId(self, boot), { nodes, timeoutMs })).some(
        Boolean,
      );
    // All nodes of a stopping cluster get here often, and for most of them one answer settles it.
    const elder = requests.peers.find((node) => (cluster.members.get(node)?.boot ?? boot) < boot);
    if (elder !== undefined && (await isOutranked([elder], elderMs))) return false;
    return !(await isOutranked(requests.peers, glanceMs));
  }

  /** Saves all that has happened so far, if this node is in charge. Returns where, if it has. */
  async saveNow(mayBeAside: boolean): Promise<"prefix" | "aside" | undefined> {
    if (!(await this.#isInCharge())) return undefined;
    this.#isAsideWanted ||= mayBeAside;
    // A save that is under way has begun too early, but any later one will do.
    await this.#saving;
    if (this.#head.hasEnded || !(await (this.#saving ?? this.#saveInTurn("asked"))))
      return undefined;
    return this.#isAside ? "aside" : "prefix";
  }

  /** Brings the next save forward. Resolves with whether it has put all that happened so far into the prefix. */
  saveSoon(): Promise<boolean> {
    return (this.#soon ??= this.#saveWhenAllowed());
  }

  async #saveWhenAllowed(): Promise<boolean> {
    const { platform, scheduler } = this.#runtime;
    const waitMs = (): number => this.#soonAt - platform.clock.now();
    do await (this.#saving ?? pause(scheduler, Math.max(0, waitMs())));
    while (this.isSaving || waitMs() > 0);
    this.#soon = undefined;
    this.#soonAt = platform.clock.now() + soonMs;
    if (!this.isLeading || this.#head.hasEnded) return false;
    return (await this.#saveInTurn("due")) && !this.#isAside;
  }

  /** Finds out whether uploads work, by saving an instant even if nothing has changed. */
  async canSave(): Promise<boolean> {
    this.#chain.mustWrite = true;
    return (await this.saveNow(false)) === "prefix";
  }

  /**
   * Saves the last instant and closes the head, if this node is in charge and no node still runs
   * calls. If that succeeds, all nodes are told.
   * @param isShutDown whether the nodes are to end their work although they are not leaving
   */
  async close(isShutDown: boolean): Promise<void> {
    if (!(await this.#isInCharge())) return;
    // Until all have finished their work, they may still need each other's calls.
    const areDone = await (isShutDown ? this.#shutDownAll() : this.#all(closingRequest, null));
    if (!areDone || !(await this.#all(sealRequest, isShutDown))) return;
    while (this.#saving !== undefined) await this.#saving;
    if (!this.#head.hasEnded) await this.#saveInTurn("last");
  }

  /** Has all nodes refuse calls for good, save the last instant and close the head. None exits. */
  shutDown(): void {
    void this.#shutDownAll();
  }

  #shutDownAll(): Promise<boolean> {
    return this.#all(shutDownRequest, null);
  }

  /** Call this with the news from any coordinator. */
  heard({ currentAt, end }: News): void {
    this.#head.hasEnded ||= end !== "";
    if (end === "" && !this.isSaving) this.#discardAside(currentAt);
  }

  /** Writes the head with the cluster's current members and hold. */
  async renew(): Promise<void> {
    await this.#head.change();
    if (this.#head.wasMissing) this.#saveAt = -Infinity;
  }

  #saveInTurn(occasion: Occasion): Promise<boolean> {
    const { clock, random } = this.#runtime.platform;
    this.#saveAt = clock.now() + this.#own.everyMs;
    this.#soonAt = clock.now() + soonMs;
    const saving = this.#save(occasion)
      .then(
        () => {
          this.#failureCount = 0;
          return true;
        },
        (error: unknown) => {
          this.#saveAt = clock.now() + equalJitterMs(retryBackOff, this.#failureCount, random);
          if (occasion === "due") this.#failureCount += 1;
          this.#isAside = false;
          this.#failed(error);
          return false;
        },
      )
      .then(async (isSaved) => {
        const end = this.#isAside ? "aside" : "closed";
        await this.#tell(isSaved && occasion === "last" ? end : "");
        this.#saving = undefined;
        return isSaved;
      });
    this.#saving = saving;
    return saving;
  }

  async #save(occasion: Occasion): Promise<void> {
    const isStopping = occasion === "last" || this.#isStopping;
    const found = await this.#surveyIfInDoubt(occasion);
    if (this.#isStranded) throw await this.#stranded.judge(occasion === "last");
    // A stop cannot wait for partitions that are moving, or for owners that have left.
    if (isStopping && found?.isComplete === true)
      await this.#saveInstant(occasion, found.isSteady ? undefined : found);
    else if (found?.lacksMajority === true) await this.#saveSurvivors(occasion, found);
    else if (this.isLeading) await this.#saveInstant(occasion);
    else
      throw new LatticeError("unavailable", "partition 0 has no primary: run latticework doctor");
  }

  async #surveyIfInDoubt(occasion: Occasion): Promise<Survey | undefined> {
    const isRoutine = occasion === "due" && this.isLeading && this.#problem === "";
    const found = isRoutine ? undefined : await survey(this.#runtime);
    this.#isStranded = found?.isStranded === true && !this.#buckets.hasDisk;
    return found;
  }

  async #saveInstant(occasion: Occasion, survivors?: Survey): Promise<void> {
    const wasStopping = this.#isStopping;
    this.#currentAt = await this.#chain.save(occasion === "last", survivors);
    this.#head.isStopping = wasStopping && this.#isStopping;
    this.#problem = "";
    this.#isAside = this.#isAsideWanted = false;
    if (occasion === "due") void this.#sweeper.sweepIfDue();
    this.#discardAside(this.#currentAt);
    if (occasion === "last") await this.#discarded;
  }

  async #saveSurvivors(occasion: Occasion, { omitsForks }: Survey): Promise<void> {
    // Stopping nodes are often killed one by one, and should then leave no false alarm behind.
    if (occasion !== "last" && this.#isStopping && !this.#isAsideWanted)
      throw new LatticeError("unavailable", "the cluster has lost its majority while it stops");
    const url = await this.#saveAside();
    const except = omitsForks ? ", except that of two that serve the same key only one counts" : "";
    this.#isAside = true;
    this.#problem =
      `the cluster has lost its majority. What its nodes hold is saved aside${except}; to go on ` +
      `with that, start new nodes with another --bucket and --from ${url}`;
  }

  async #saveAside(): Promise<string> {
    const aside = (this.#aside ??= new Aside(this.#runtime, this.#backups, this.#buckets));
    await aside.save();
    return aside.url;
  }

  #discardAside(currentAt: number): void {
    const aside = this.#aside;
    if (aside === undefined || currentAt <= aside.triedAt) return;
    this.#aside = undefined;
    this.#discarded = aside.discard();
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
    // Nothing is saved aside, because the data folders have it, and the prefix is the original's.
    if (error instanceof Superseded) void this.#tell("taken");
    if (error instanceof Abandoned) void this.#tell("taken");
  }

  /** Stops all calls, saves what the cluster holds where it disturbs nobody, and stops all nodes. */
  async #giveWay({ message }: Taken): Promise<void> {
    const { platform, scheduler } = this.#runtime;
    this.#head.hasEnded = true;
    const until = platform.clock.now() + asideMs;
    for (;;) {
      await this.#all(sealRequest, true);
      await this.#saving;
      if (await this.#chain.isInherited().catch(() => false)) {
        this.#problem = "";
        return this.#tell("closed");
      }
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

  /** Whether this node and all its peers answer a request with `true`. */
  async #all<Input>(request: RequestName<Input, boolean>, input: Input): Promise<boolean> {
    const answers = await this.#runtime.requests.askAll(request, input, { timeoutMs: answerMs });
    return answers.every(Boolean);
  }

  /** Tells all nodes how things stand. This node comes last, because it may stop on hearing it. */
  async #tell(end: News["end"]): Promise<void> {
    const { self, requests } = this.#runtime;
    const news = {
      ...this.#kept,
      currentAt: this.#currentAt,
      problem: this.#problem,
      isAside: this.#isAside,
      isStranded: this.#isStranded,
      end,
    };
    const told = requests.askAll(newsRequest, news, { nodes: requests.peers, timeoutMs: answerMs });
    if (end !== "") await told;
    await requests.askAll(newsRequest, news, { nodes: [self], timeoutMs: answerMs });
  }

  get #kept(): Pick<News, "generation" | "oldestAt" | "newestAt" | "bytes"> {
    const head = this.#head.current ?? (this.isLeading ? this.#heads.last : undefined);
    return {
      generation: head?.generation ?? 0,
      ...keptRangeOf(head),
      bytes: this.#chain.parent === undefined ? 0 : storedBytesOf(this.#chain.parent.instant),
    };
  }
}
