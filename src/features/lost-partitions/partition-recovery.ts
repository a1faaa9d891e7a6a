/** Begins lost partitions anew on this node, from the bucket or empty. Replication then moves them to their owners. */
import { LatticeError } from "../../model/error.ts";
import { nodeOf, type NodeId, type PartitionId } from "../../model/ids.ts";
import { sharesAtStart } from "../../model/memory-shares.ts";
import { epochMax } from "../../model/term.ts";
import { isoTime } from "../../platform/iso-time.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { recoveryText, type Recovery } from "../../views/recovery.ts";
import { isTransient, type Archive } from "../bucket/archive.ts";
import { dateOf } from "../bucket/format/dating.ts";
import { loadPartitions, withWayOut } from "../bucket/starting/load.ts";
import { LostClaims } from "./lost-claims.ts";
import { restoreCode } from "./lost-code.ts";
import { LostFollowers } from "./lost-followers.ts";
import { settleSends } from "./lost-sends.ts";
import { Settlement } from "./settlement.ts";
import { batchesOf, findSources, type Source } from "./sources.ts";
import { Staged } from "./staged.ts";
import { confirmLoss, cutOffTime, survey, type Survey } from "./survey.ts";

const retryMs = 1_000;
const pollMs = 20;
/** Whoever waits for a recovery is told of an obstacle once it has lasted this long. */
const patienceMs = 20_000;
/** How long the partitions get to elect their primaries, and gossip to spread, before a survey is believed. */
const settleMs = 250;
const examplesMax = 20;

type Outcome = { -readonly [Field in keyof Recovery]: Recovery[Field] };

export class PartitionRecovery {
  /** Whether this node is at work, so that no other may begin. */
  isFounding = false;
  readonly #runtime: Runtime;
  readonly #archive: Archive | undefined;
  #outcome: Outcome = blank();
  #run: Promise<void> | undefined;
  /** Whether the operator has agreed to empty partitions. That lasts for one run. */
  #mayStartEmpty = false;
  /** Whether the operator has asked again since the current attempt began. */
  #isAskedAgain = false;
  /** Since when attempts have failed, on the monotonic clock. */
  #failingSince = Infinity;
  #isStopped = false;

  constructor(runtime: Runtime, archive: Archive | undefined) {
    this.#runtime = runtime;
    this.#archive = archive;
  }

  /** Looks for lost partitions in the background, and keeps trying until the outcome is final. */
  begin(mayStartEmpty: boolean): void {
    if (this.#run === undefined) this.#outcome = blank();
    this.#ask(mayStartEmpty);
  }

  /**
   * Like `begin`, and resolves with the outcome, or with an obstacle that lasts. The outcome includes
   * what the last run has done, unless that has been reported.
   */
  async recover(mayStartEmpty: boolean): Promise<Recovery> {
    const { clock, timers } = this.#runtime.platform;
    const askedAt = clock.now();
    this.#ask(mayStartEmpty);
    const isStuck = (): boolean => clock.now() > Math.max(askedAt, this.#failingSince) + patienceMs;
    while (this.#run !== undefined && !isStuck()) await pause(timers, pollMs);
    const outcome = { ...this.#outcome, ...(this.#run && { isRetrying: true }) };
    if (this.#run === undefined) this.#outcome = blank();
    return outcome;
  }

  #ask(mayStartEmpty: boolean): void {
    this.#isAskedAgain = true;
    this.#mayStartEmpty ||= mayStartEmpty;
    this.#run ??= this.#keepTrying();
  }

  stop(): void {
    this.#isStopped = true;
  }

  async #keepTrying(): Promise<void> {
    const { timers, random, logger, clock } = this.#runtime.platform;
    const { refoundedCount } = this.#outcome;
    for (let waitMs = settleMs; this.#isAskedAgain; waitMs = retryMs * (0.5 + random())) {
      await pause(timers, waitMs);
      this.#isAskedAgain = false;
      try {
        this.isFounding = true;
        await this.#attempt();
        // The problem stays until now, because an attempt may take longer than anybody waits.
        this.#outcome.problem = undefined;
        this.#failingSince = Infinity;
      } catch (error) {
        if (!(error instanceof LatticeError)) this.#runtime.defects.note(error);
        this.#outcome.problem = (error as Error).message;
        this.#isAskedAgain = isTransient(error);
        this.#failingSince = Math.min(this.#failingSince, clock.now());
      } finally {
        this.isFounding = false;
      }
    }
    const hasNews = this.#outcome.lostCount > 0 || this.#outcome.refoundedCount > refoundedCount;
    if (hasNews) logger.warn(recoveryText(this.#outcome).join(" "));
    this.#failingSince = Infinity;
    this.#mayStartEmpty = false;
    this.#run = undefined;
  }

  async #attempt(): Promise<void> {
    this.#checkRunning();
    if (this.#runtime.fence.genesis === undefined) throw refusal(noClusterText);
    const found = await survey(this.#runtime, { partitions: [], epoch: 0 });
    const { lost, awaited, answers } = found;
    const outcome = this.#outcome;
    Object.assign(outcome, { lostCount: 0, awaited: [], needsConsent: false });
    if (lost.length === 0) return;
    this.#checkAnswered(awaited);
    Object.assign(outcome, { lostCount: lost.length, awaited });
    if (awaited.length > 0) return;
    if (answers.filter(({ isFounding }) => isFounding).length > 1)
      throw new LatticeError(
        "unavailable",
        "another node is already recovering the lost partitions",
      );
    const sources = await this.#sourcesFor(found);
    outcome.needsConsent = sources === undefined && !this.#mayStartEmpty;
    if (outcome.needsConsent) return;
    const epoch = 1 + Math.max(...answers.map((answer) => answer.epoch));
    if (epoch > epochMax)
      throw refusal("this cluster has lost partitions too often: move it with a backup");
    await this.#setLeftoversAside(lost);
    await this.#refound(found, sources, epoch).catch(async (error: unknown) => {
      throw this.#archive === undefined ? error : await withWayOut(error, this.#archive);
    });
  }

  /** @throws LatticeError if a running node has not answered, since it may well hold the partitions */
  #checkAnswered(awaited: readonly NodeId[]): void {
    const { members } = this.#runtime.cluster;
    const silent = awaited.find((node) => members.get(node)?.status === "alive");
    if (silent !== undefined) throw new LatticeError("unavailable", `${silent} does not answer`);
  }

  async #sourcesFor({ lost, answers }: Survey): Promise<Map<PartitionId, Source> | undefined> {
    if (this.#archive !== undefined) return findSources(this.#runtime, this.#archive, lost);
    const other = answers.find(({ hasBucket }) => hasBucket);
    if (other === undefined) return undefined;
    throw refusal(`this node has no bucket: repeat the command at ${nodeOf(other.process)}`);
  }

  async #setLeftoversAside(lost: readonly PartitionId[]): Promise<void> {
    const { partitions, platform } = this.#runtime;
    const until = platform.clock.now() + patienceMs;
    for (const partition of lost) partitions.supersede(partition);
    while (lost.some((partition) => partitions.replica(partition)?.isSuperseded === true)) {
      if (platform.clock.now() > until)
        throw new LatticeError("unavailable", "older copies are still being set aside");
      await pause(platform.timers, pollMs);
    }
  }

  async #refound(
    found: Survey,
    sources: ReadonlyMap<PartitionId, Source> | undefined,
    epoch: number,
  ): Promise<void> {
    const runtime = this.#runtime;
    const outcome = this.#outcome;
    const { lost } = found;
    const claims = await LostClaims.find(runtime, lost);
    const followers = await LostFollowers.find(runtime, lost);
    const bytesMax = sharesAtStart.lostPartitions * runtime.platform.heapBytesMax;
    const batches = sources ? batchesOf(sources, bytesMax) : [{ partitions: lost }];
    for (const { partitions, source } of batches as Iterable<Batch>) {
      const staged = new Staged(runtime, partitions, epoch, () => this.#checkRunning());
      if (source !== undefined) await loadPartitions(runtime.platform, source, partitions, staged);
      const settlement = new Settlement();
      if (source !== undefined) await settleSends(runtime, staged, sources!, settlement);
      const duplicates = await claims.mend(staged);
      await followers.mend(staged, cutOffTime(found), settlement);
      const lostReleases = await restoreCode(runtime, staged);
      staged.open(await confirmLoss(runtime, { partitions, epoch }));
      outcome.lostCount -= partitions.length;
      outcome.refoundedCount += partitions.length;
      addSettlement(outcome, settlement);
      if (lostReleases.length > 0) outcome.lostReleases = lostReleases;
      outcome.duplicateCount += duplicates.length;
      outcome.duplicates = [...outcome.duplicates, ...duplicates].slice(0, examplesMax);
      for (const duplicate of duplicates) runtime.platform.logger.warn(duplicate);
      if (source === undefined) continue;
      outcome.savedAt = isoTime(dateOf(source.since));
      outcome.keyCount += staged.loadedCount;
      this.#failingSince = Infinity;
    }
  }

  #checkRunning(): void {
    if (this.#isStopped) throw refusal("this node is stopping: repeat the command at another");
  }
}

interface Batch {
  readonly partitions: readonly PartitionId[];
  readonly source?: Source;
}

function addSettlement(outcome: Outcome, settlement: Settlement): void {
  outcome.doubtfulSendCount += settlement.parkedCount;
  const overflow = settlement.overflow.plus(outcome.overflow);
  if (overflow !== undefined) outcome.overflow = overflow;
}

function blank(): Outcome {
  const counts = { refoundedCount: 0, keyCount: 0, doubtfulSendCount: 0, duplicateCount: 0 };
  return { ...counts, duplicates: [], lostCount: 0, awaited: [], needsConsent: false };
}

const noClusterText =
  "this node has not found its cluster: repeat the command at one that has, or start anew with an empty data folder";

function refusal(message: string): LatticeError {
  return new LatticeError("failed_precondition", message);
}
