/**
 * Hands the outcomes of steps, calls and waits to a task's code, in the same order in every run.
 *
 * Each outcome gets its own callback of the event loop, in the first run as in a replay. So every
 * chain of plain `await`s that one outcome resumes has come to rest before the next arrives, and
 * has asked for its next step. Only outcomes that the code has asked for are queued, so nothing
 * waits for a step that new code has removed.
 */
import type { Runtime } from "../../runtime/feature.ts";
import { DueQueue, notQueued, type QueueItem } from "../../runtime/scheduler/due-queue.ts";
import type { Run } from "./run.ts";
import { isOutcome, type Outcome, type StepRecord } from "./stored-task.ts";

/** An outcome that waits to be handed over. Its `wakeAt` is the outcome's order. */
interface Delivery extends QueueItem {
  readonly resume: () => void;
}

export class OutcomeOrder {
  readonly #runtime: Runtime;
  readonly #run: Run;
  readonly #records: ReadonlyMap<string, StepRecord>;
  readonly #queue = new DueQueue<Delivery>();
  #lastOrder = -1;

  constructor(runtime: Runtime, run: Run, records: ReadonlyMap<string, StepRecord>) {
    this.#runtime = runtime;
    this.#run = run;
    this.#records = records;
    for (const record of records.values())
      if (isOutcome(record)) this.#lastOrder = Math.max(this.#lastOrder, record.order ?? -1);
  }

  /**
   * Resolves when the task's code may see `outcome`. A new outcome is recorded at that moment, so
   * that it shares a commit with whatever the code begins next.
   */
  async admit(name: string, outcome: Outcome): Promise<void> {
    if (typeof outcome.order === "number") return this.#waitInLine(outcome.order);
    if (outcome.order === undefined) {
      if (outcome === this.#records.get(name)) return;
      if (this.#runtime.format.current < 10) {
        this.#run.add({ type: "step", name, record: outcome });
        return;
      }
    }
    const order = ++this.#lastOrder;
    await this.#waitInLine(order);
    this.#run.add({ type: "step", name, record: { ...outcome, order } });
  }

  #waitInLine(order: number): Promise<void> {
    const admitted = new Promise<void>((resume) => {
      this.#queue.add({ wakeAt: order, queueIndex: notQueued, resume });
    });
    this.#runtime.scheduler.afterPoll(() => {
      const first = this.#queue.first!;
      this.#queue.remove(first);
      first.resume();
    });
    return this.#run.active(() => admitted);
  }
}
