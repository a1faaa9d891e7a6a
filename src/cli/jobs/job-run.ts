/**
 * Drives a job through all partitions, a few at a time. The nodes do the work, and only this
 * process knows how far it is, so any node may die.
 */
import { setTimeout as pause } from "node:timers/promises";
import { LatticeError } from "latticework";
import { noop } from "../../model/empty.ts";
import {
  examplesMax,
  noCounts,
  type Job,
  type JobCounts,
  type JobPlan,
  type StepResult,
} from "../../model/job.ts";
import { Progress } from "../progress.ts";
import { Patience, patiently, type Cluster } from "../state/cluster.ts";
import type { Terminal } from "../terminal.ts";

const partitionsAtOnce = 4;
const failuresKept = 10_000;
/** The least time between two searches for new primaries. */
const lookMs = 1_000;
/** How long the nodes may take to list the keys, of which they manage millions in a few seconds. */
const listingMs = 5 * 60_000;

export interface JobReport extends JobCounts {
  /** False if the answer to a step was lost. The keys that it changed are then not in `changed`. */
  readonly isExact: boolean;
  /** The partitions that were not finished, and why. */
  readonly missing: readonly number[];
  readonly problem: string | undefined;
}

interface RunOptions {
  readonly cluster: Cluster;
  readonly terminal: Terminal;
  readonly job: Job;
  readonly plan: JobPlan;
  /** The most keys per second. */
  readonly rate: number;
}

interface Cursor {
  readonly partition: number;
  after: string;
  /**
   * A cluster time before the first attempt of the current step. Retries send the same time, so that
   * the node can refuse them once the keys may have forgotten that attempt.
   */
  since?: number | undefined;
}

/** Asks one of the nodes to check a job, and returns its plan. */
export function planOf(cluster: Cluster, job: Job): Promise<JobPlan> {
  return patiently(cluster, () => cluster.next().send("job", JSON.stringify(job)));
}

/** Has the nodes note which keys exist. For a job that is resumed, they keep what they have noted. */
export function listKeys(cluster: Cluster, job: Job, { id }: JobPlan): Promise<unknown> {
  const body = JSON.stringify({ ...job, id });
  const page = job.id === undefined ? "job/list" : "job/list?resumed";
  return patiently(cluster, () => cluster.next().send(page, body, listingMs));
}

/** Tells the cluster that a job begins or has finished, so that it can refuse to repeat an unfinished one. */
export async function noteStage(
  cluster: Cluster,
  job: Job,
  { id }: JobPlan,
  stage: "begin" | "begin?force" | "finish",
): Promise<void> {
  if (job.isDryRun) return;
  const body = JSON.stringify({ ...job, id });
  await patiently(cluster, () => cluster.next().send(`job/${stage}`, body));
}

export class JobRun {
  readonly #options: RunOptions;
  readonly #open: Set<Cursor>;
  readonly #counts = noCounts();
  readonly #progress: Progress;
  readonly #stop = new AbortController();
  /** Ends the job if steps keep failing for too long. A successful step resets it. */
  #patience: Patience | undefined;
  #failure: LatticeError | undefined;
  #since: number;
  #lookedAt = -Infinity;
  #nextStepAt = -Infinity;

  constructor(options: RunOptions) {
    this.#options = options;
    this.#open = new Set(options.plan.partitions.map((partition) => ({ partition, after: "" })));
    this.#progress = new Progress(options.terminal);
    this.#since = options.plan.startedAt;
  }

  /** Runs until all partitions are done, the rest cannot be done, or the user presses Ctrl-C. */
  async finish(): Promise<JobReport> {
    const interrupt = (): void => this.#stop.abort(new Error("interrupted"));
    process.once("SIGINT", interrupt);
    const report = await this.#run();
    process.off("SIGINT", interrupt);
    return report;
  }

  /** Runs until all partitions are done. @throws LatticeError that has stopped the job before that */
  async finishOrThrow(): Promise<JobReport> {
    const report = await this.#run();
    this.#stop.signal.throwIfAborted();
    return report;
  }

  async #run(): Promise<JobReport> {
    const { signal } = this.#stop;
    await this.#round();
    while (this.#open.size > 0 && !signal.aborted) {
      this.#patience ??= new Patience(this.#options.cluster);
      await this.#patience.after(this.#failure).catch((error: unknown) => this.#stop.abort(error));
      await this.#round();
    }
    const missing = Array.from(this.#open, ({ partition }) => partition);
    const { job, terminal, plan, cluster } = this.#options;
    if (!job.isDryRun && missing.length === 0) await cluster.whenSaved();
    if (job.prefix !== "" && isDefined(plan) && this.#counts.keys + missing.length === 0)
      terminal.comment(
        "No key matches. --prefix takes the start of keys, without * or the function's name.",
      );
    return {
      ...this.#counts,
      isExact: job.isDryRun || this.#failure === undefined,
      missing,
      problem: missing.length === 0 ? undefined : (signal.reason as Error).message,
    };
  }

  /** Works on each open partition until it is done or fails. */
  async #round(): Promise<void> {
    const cursors = this.#open.values();
    const work = async (): Promise<void> => {
      for (const cursor of cursors)
        await this.#walk(cursor).catch((error: unknown) => this.#failed(error));
    };
    await Promise.all(Array.from({ length: partitionsAtOnce }, work));
  }

  async #walk(cursor: Cursor): Promise<void> {
    const { cluster, job, plan, rate } = this.#options;
    const limit = Math.ceil(rate / Math.min(partitionsAtOnce, plan.partitions.length));
    while (this.#open.has(cursor) && !this.#stop.signal.aborted) {
      const beganAt = performance.now();
      cursor.since ??= this.#since;
      const body = JSON.stringify({ ...job, ...cursor, id: plan.id, limit });
      const { operator } = cluster.sourceOf(cursor.partition);
      const result = await operator.send<StepResult>("job/step", body, plan.stepTimeoutMs);
      this.#patience = cursor.since = undefined;
      // A resumed job keeps its original start time, because its first run may have tried any key.
      if (job.id === undefined) this.#since = result.at;
      if (result.next === null) this.#open.delete(cursor);
      else cursor.after = result.next;
      this.#count(result);
      if (!job.isDryRun) await this.#keepRate(beganAt, result.changed + result.failed);
    }
  }

  async #keepRate(beganAt: number, keyCount: number): Promise<void> {
    this.#nextStepAt =
      Math.max(this.#nextStepAt, beganAt) + (keyCount * 1_000) / this.#options.rate;
    const delayMs = this.#nextStepAt - performance.now();
    if (delayMs > 0) await pause(delayMs, undefined, { signal: this.#stop.signal }).catch(noop);
  }

  async #failed(error: unknown): Promise<void> {
    if (!(error instanceof LatticeError)) throw error;
    this.#failure = error;
    if (!error.retryable) this.#stop.abort(error);
    else if (performance.now() > this.#lookedAt + lookMs) {
      this.#lookedAt = Infinity;
      this.#progress.show(this.#counts.keys, undefined, "waiting for a node  ");
      await this.#options.cluster.look().catch(noop);
      this.#lookedAt = performance.now();
    }
  }

  #count(step: JobCounts): void {
    const all = this.#counts;
    for (const name of ["keys", "changed", "failed", "expired"] as const) all[name] += step[name];
    for (const [version, count] of Object.entries(step.versions))
      all.versions[Number(version)] = (all.versions[Number(version)] ?? 0) + count;
    all.failures.push(...step.failures.slice(0, failuresKept - all.failures.length));
    all.examples.push(...step.examples.slice(0, examplesMax - all.examples.length));
    const share = 1 - this.#open.size / this.#options.plan.partitions.length;
    this.#progress.show(all.keys, share, all.failed === 0 ? "" : `${all.failed} failed  `);
  }
}

/** Whether any node has the job's function. Its keys can be deleted even if none has. */
export function isDefined({ nodes }: JobPlan): boolean {
  return nodes.some(({ version = 0 }) => version > 0);
}
