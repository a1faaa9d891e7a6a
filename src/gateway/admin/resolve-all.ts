/**
 * Redelivers or discards all failed sends of a key, a function or the cluster. Each key is visited
 * once, and works through its sends in batches, as fast as its outbox empties. Every batch is one
 * commit, so the work can be interrupted and repeated at any time.
 */
import {
  resolveBatchOperation,
  type BatchRequest,
  type BatchResult,
} from "../../features/failed-sends/resolve-batch.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { sendersPageMax } from "../../node/reports/refused-sends.ts";
import { notReportedNotes, refusedNotes } from "../../views/failure-rows.ts";
import { sum } from "../../views/sum.ts";
import type { ResolveProgress } from "../../views/views.ts";
import { refusedOf } from "../views/refused.ts";
import { notReported, survey } from "../views/survey.ts";

type Action = BatchRequest["action"];

/** The work on one key. */
interface Job {
  readonly sender: EntityName;
  until: BatchRequest["until"];
  advancedAt: number;
}

export const jobsMax = 64;
export const problemsMax = 10;
/** How long to wait when a key has no room for more sends or tasks. */
export const pauseMs = 100;
/** How long a key may stay full before it is given up. */
export const patienceMs = 30_000;

/**
 * Returns the steps of the work, which advances only while they are read.
 * @param sender a function, `function/key`, or "" for all
 * @throws LatticeError `failed_precondition` during an upgrade, and as `refusedOf` does
 */
export async function resolveAll(
  node: LatticeNode,
  principal: Principal,
  { action, sender }: { readonly action: Action; readonly sender: string },
): Promise<AsyncIterable<ResolveProgress>> {
  const { format } = node.parts;
  // Older nodes lack the operation. A new cluster has no need to commit itself to the format.
  if (format.current < 10) format.require(10, `${action} with all=true`);
  const view = await refusedOf(node, principal, { sender, limit: "1" });
  return new Resolution(node, action, refusedNotes(view)).steps(sender, view.count);
}

class Resolution {
  readonly #node: LatticeNode;
  readonly #action: Action;
  readonly #problems: Set<string>;
  readonly #jobs = new Set<Job>();

  constructor(node: LatticeNode, action: Action, problems: readonly string[]) {
    this.#node = node;
    this.#action = action;
    this.#problems = new Set(problems);
  }

  async *steps(wanted: string, total: number): AsyncGenerator<ResolveProgress> {
    const senders = this.#senders(wanted);
    const { timers } = this.#node.parts.foundation.platform;
    let count = 0;
    while (await this.#fill(senders)) {
      const sends = await Promise.all([...this.#jobs].map((job) => this.#advance(job)));
      const added = sum(sends, ({ ids }) => ids.length);
      count += added;
      yield {
        count,
        total: Math.max(count, total),
        sends: sends.filter(({ ids }) => ids.length > 0),
      };
      if (added === 0 && this.#jobs.size > 0) {
        await new Promise<void>((resolve) => timers.after(pauseMs, resolve));
      }
    }
    yield { count, total: Math.max(count, total), sends: [], problems: [...this.#problems] };
  }

  /** Yields the keys that have failed sends, in the order of their names. */
  async *#senders(wanted: string): AsyncGenerator<EntityName, undefined> {
    for (let after: string | undefined = ""; after !== undefined;) {
      const answers = await survey(this.#node, "failedSenders", [wanted, after]);
      for (const note of notReportedNotes(notReported(this.#node, answers))) this.#note(note);
      const page: EntityName[] = [...new Set([...answers.values()].flat())].sort();
      yield* page.slice(0, sendersPageMax);
      after = page[sendersPageMax - 1];
    }
  }

  /** Begins work on further keys. Returns whether there is any work. */
  async #fill(senders: AsyncGenerator<EntityName, undefined>): Promise<boolean> {
    while (this.#jobs.size < jobsMax) {
      const { value: sender } = await senders.next();
      if (sender === undefined) break;
      this.#jobs.add({ sender, until: null, advancedAt: this.#now() });
    }
    return this.#jobs.size > 0;
  }

  /** Runs the next batch of a key, and ends the job if it is complete or cannot go on. */
  async #advance(job: Job): Promise<ResolveProgress["sends"][number]> {
    const { sender } = job;
    const request = { action: this.#action, until: job.until } satisfies BatchRequest;
    try {
      const answer = await this.#node.parts.caller.change(sender, resolveBatchOperation, request);
      const { ids, until, hasMore } = answer as BatchResult;
      job.until = until;
      if (!hasMore) this.#jobs.delete(job);
      else if (ids.length > 0) job.advancedAt = this.#now();
      else if (this.#now() - job.advancedAt > patienceMs)
        this.#giveUp(job, "its outbox stays full");
      return { sender, ids };
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      this.#giveUp(job, error.message);
      return { sender, ids: [] };
    }
  }

  #giveUp(job: Job, why: string): void {
    this.#jobs.delete(job);
    this.#note(`${job.sender}: ${why}.`);
  }

  #note(problem: string): void {
    if (this.#problems.size < problemsMax) this.#problems.add(problem);
  }

  #now(): number {
    return this.#node.parts.foundation.platform.clock.now();
  }
}
