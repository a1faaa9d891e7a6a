/**
 * Retries or discards failed work on many keys at once. Each step of a job is one commit, so a sweep
 * can be interrupted and repeated at any time.
 */
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { pause } from "../../platform/pause.ts";
import type { SweepProgress } from "../../views/task-views.ts";

const jobsMax = 64;
const problemsMax = 10;
/** How long to wait when no job's key has room for more sends or tasks. */
const pauseMs = 100;
/** How long a key may stay full before it is given up. */
const patienceMs = 30_000;

type Step = "done" | "more" | "full";
type Loss = "refusedCount" | "unreachedCount";

/** Some work on one key. */
export interface Job {
  readonly key: EntityName;
  /** How many items count as left if the job is given up; 0 if that is unknown. */
  readonly itemCount: number;
  /** The problem to report if the key stays full. */
  readonly fullText?: string;
  /** Takes the next step, and adds its result to the sweep's counts. */
  advance(): Promise<Step>;
}

export type Jobs = AsyncGenerator<Job, undefined>;

export class Sweep {
  readonly node: LatticeNode;
  readonly counts = { count: 0, needForceCount: 0, refusedCount: 0, unreachedCount: 0 };
  readonly #expectedCount: number;
  readonly #problems = new Set<string>();
  /** The jobs under way, with the time at which each last advanced. */
  readonly #running = new Map<Job, number>();
  /** The keys that stayed full or did not answer. Their other jobs are only counted. */
  readonly #givenUp = new Map<EntityName, Loss>();

  constructor(node: LatticeNode, expectedCount: number) {
    this.node = node;
    this.#expectedCount = expectedCount;
  }

  /** Runs each series of jobs in turn. The work advances only while its progress is read. */
  async *run(...series: readonly Jobs[]): AsyncGenerator<SweepProgress> {
    const { timers } = this.node.parts.foundation.platform;
    for (const jobs of series) {
      // A key with a full outbox may still have room for tasks.
      this.#givenUp.clear();
      while (await this.#fill(jobs)) {
        const steps = await Promise.all([...this.#running.keys()].map((job) => this.#advance(job)));
        yield this.#progress;
        if (steps.every((step) => step === "full")) await pause(timers, pauseMs);
      }
    }
    yield { ...this.#progress, problems: [...this.#problems] };
  }

  get #progress(): SweepProgress {
    const visitedCount = Object.values(this.counts).reduce((a, b) => a + b);
    return { ...this.counts, total: Math.max(visitedCount, this.#expectedCount) };
  }

  /** Records reasons why work may be left. */
  note(...problems: readonly string[]): void {
    for (const problem of problems)
      if (this.#problems.size < problemsMax) this.#problems.add(problem);
  }

  /** Begins further jobs. Returns whether there is any work. */
  async #fill(jobs: Jobs): Promise<boolean> {
    while (this.#running.size < jobsMax) {
      const { value: job } = await jobs.next();
      if (job === undefined) break;
      const loss = this.#givenUp.get(job.key);
      if (loss === undefined) this.#running.set(job, this.#now());
      else this.counts[loss] += job.itemCount;
    }
    return this.#running.size > 0;
  }

  async #advance(job: Job): Promise<Step> {
    try {
      const step = await job.advance();
      if (step === "done") this.#running.delete(job);
      else if (step === "more") this.#running.set(job, this.#now());
      else if (this.#now() - this.#running.get(job)! > patienceMs)
        this.#giveUp(job, "refusedCount", job.fullText ?? `${job.key} stays full.`);
      return step;
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      this.#giveUp(job, "unreachedCount", `${job.key}: ${error.message}.`);
      return "done";
    }
  }

  #giveUp(job: Job, loss: Loss, problem: string): void {
    this.#running.delete(job);
    this.#givenUp.set(job.key, loss);
    this.counts[loss] += job.itemCount;
    this.note(problem);
  }

  #now(): number {
    return this.node.parts.foundation.platform.clock.now();
  }
}
