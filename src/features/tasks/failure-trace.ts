/**
 * Follows a run's steps and their errors, to tell where a task has failed and what it did
 * afterwards. A replay rebuilds the trace, so only the conclusion is stored.
 */
import type { Scheduler } from "../../runtime/scheduler/scheduler.ts";
import { messageOf } from "../../runtime/turns/turn-failures.ts";
import { causeOf, errorsIn } from "./step-errors.ts";
import { isOutcome, type Failure, type Start, type StepRecord } from "./stored-task.ts";

/** The names of errors that show a bug, rather than a decision to give up. */
const bugNames: readonly unknown[] = ["TypeError", "ReferenceError"];
/** How many of its last steps a failure lists for the retry to replay. */
const mustReachMax = 256;

export function countOutcomes(records: ReadonlyMap<string, StepRecord>): number {
  return [...records.values()].filter(isOutcome).length;
}

export function skipWarning(step: string): string {
  return `the retry skips the step ${step}, which may have been an undo, or was renamed and would run twice`;
}

interface FailedStep {
  readonly name: string;
  readonly error: Error;
  /** How many steps, calls and waits the code had asked for when this one failed. */
  readonly askedCount: number;
}

export class FailureTrace {
  readonly #asked: string[] = [];
  readonly #failed: FailedStep[] = [];
  /** The index in `#failed` of the step from which each error stems. */
  readonly #sources = new Map<unknown, number>();
  /** For a step whose body threw the error of a step inside it, that one's index in `#failed`. */
  readonly #innerFailures = new Map<string, number>();
  /** The last step or call whose outcome the code has received. */
  #lastWork: string | undefined;
  /** The steps and calls that every replay of this run asks for. */
  readonly #outerWork: string[] = [];
  readonly #unreached: Set<string>;
  #skipped: string | undefined;

  constructor(
    { mustReach, isForced, outcomeCount }: Start,
    records: ReadonlyMap<string, StepRecord>,
  ) {
    const isUnchecked = isForced === false && countOutcomes(records) === outcomeCount;
    this.#unreached = new Set(isUnchecked ? mustReach : []);
  }

  /** Whether a retried task has yet to ask for steps of the run that failed. */
  get isBehind(): boolean {
    return this.#unreached.size > 0;
  }

  /** @param isOuterWork whether it is a step or call that cannot be inside another step */
  noteAsked(name: string, isOuterWork: boolean): void {
    this.#asked.push(name);
    if (isOuterWork) this.#outerWork.push(name);
    this.#unreached.delete(name);
  }

  noteWorkEnded(name: string): void {
    this.#lastWork = name;
  }

  /** Notes what an attempt of a step has thrown, and names the steps inside it whose error that is. */
  noteThrown(name: string, thrown: unknown): string[] {
    const inner = this.#indexOfPassedOn(thrown);
    if (inner === undefined) return [];
    this.#innerFailures.set(name, inner);
    const failed = this.#failed.filter(({ error }) => this.#sources.get(error) === inner);
    return [...new Set(failed.map((step) => step.name))];
  }

  noteFailed(name: string, error: Error): void {
    this.#sources.set(error, this.#innerFailures.get(name) ?? this.#failed.length);
    if (error.cause !== undefined) this.#sources.set(error.cause, this.#sources.get(error)!);
    this.#failed.push({ name, error, askedCount: this.#asked.length });
  }

  /**
   * Waits until the replay has come to rest, and returns the step that it has skipped, if any.
   * Nothing shows when a task's own code throws, so this is the only sign of an undo that followed.
   */
  async findSkipped(scheduler: Scheduler): Promise<string | undefined> {
    let askedCount = -1;
    while (this.isBehind && askedCount < this.#asked.length) {
      askedCount = this.#asked.length;
      await new Promise<void>((resolve) => scheduler.afterPoll(resolve));
    }
    [this.#skipped] = this.#unreached;
    return this.#skipped;
  }

  /**
   * Says where a task has failed, given what its code has thrown.
   * @param isRefusal whether `thrown` came from `task.fail`
   * @returns a getter, whose result includes the running steps that have failed in the meantime
   */
  conclude(thrown: unknown, isRefusal: boolean): () => Failure {
    const source = this.#indexOfSource(thrown, isRefusal);
    const mayHaveGivenUp = source < 0 && !this.isBehind && !bugNames.includes(causeOf(thrown).name);
    const caught = mayHaveGivenUp ? this.#lastCaught() : [];
    return () => ({ ...this.#failureFrom(source), ...(caught.length > 0 && { caught }) });
  }

  /**
   * Says where a task has failed whose code has returned. The code has not seen the failures, so
   * what it began after them is no undo.
   */
  concludeUnhandled(steps: readonly string[]): Failure {
    return { steps, mustReach: this.#mustReach() };
  }

  /** Names the last steps that failed together before the task began another, with those inside. */
  #lastCaught(): string[] {
    const caught = this.#failed.filter(({ askedCount }) => askedCount < this.#asked.length);
    const first = caught.find(({ askedCount }) => askedCount === caught.at(-1)!.askedCount);
    return first ? caught.slice(this.#sources.get(first.error)).map(({ name }) => name) : [];
  }

  #failureFrom(blamed: number): Failure {
    if (this.#skipped !== undefined) return { steps: [], skipped: this.#skipped };
    // Without a step to blame, only those failures count after which the task began nothing.
    const failed =
      blamed >= 0
        ? this.#failed.slice(blamed)
        : this.#failed.filter(({ askedCount }) => askedCount === this.#asked.length);
    const undo = failed[0] && this.#asked[failed[0].askedCount];
    return {
      steps: [...new Set(failed.map(({ name }) => name))],
      ...(undo !== undefined && { undo }),
      mustReach: this.#mustReach(),
    };
  }

  #mustReach(): string[] {
    const last = this.#lastWork === undefined ? [] : [this.#lastWork];
    return [...new Set([...this.#outerWork, ...last, ...this.#unreached])].slice(-mustReachMax);
  }

  /** Finds the failed step whose error the task has passed on, wrapped or quoted; -1 for none. */
  #indexOfSource(thrown: unknown, isRefusal: boolean): number {
    const passedOn = this.#indexOfPassedOn(thrown);
    if (passedOn !== undefined) return passedOn;
    // `task.fail` takes no cause, so it counts as the answer to the last failure.
    if (isRefusal) return this.#failed.length - 1;
    const message = messageOf(thrown);
    return this.#failed.map(({ error }) => message.includes(error.message)).lastIndexOf(true);
  }

  #indexOfPassedOn(thrown: unknown): number | undefined {
    const indexes = [...errorsIn(thrown)].flatMap((error) => this.#sources.get(error) ?? []);
    return indexes.length > 0 ? Math.min(...indexes) : undefined;
  }
}
