/** Tracks what a task's code has begun, to find steps that are nested or that nobody awaits. */
import { AsyncLocalStorage } from "node:async_hooks";
import type { Run } from "./run.ts";

/** The step attempt whose body is executing, also after an `await`. */
const currentAttempt = new AsyncLocalStorage<{ name: string; abort: AbortController }>();
/** The number of step bodies that are running in this process. */
let bodyCount = 0;

export class OpenSteps {
  readonly #run: Run;
  /** The steps, calls and waits whose outcome the task's code has not received. */
  readonly #open = new Set<string>();
  /** The open steps and calls. Unlike a wait, they lose work if the task ends first. */
  readonly #work = new Map<string, "asked" | "begun">();
  #mayHaveRaced = false;
  #onFinished: (() => void) | undefined;

  constructor(run: Run) {
    this.#run = run;
  }

  /** The name of the step whose body is calling, if any. */
  get enclosing(): string | undefined {
    const attempt = currentAttempt.getStore();
    return attempt && this.#run.attempts.has(attempt.abort) ? attempt.name : undefined;
  }

  get unfinished(): string[] {
    return [...this.#work.keys()];
  }

  /** Whether a step or call has not even begun, and cannot have lost a race against another. */
  get hasForgotten(): boolean {
    return !this.#mayHaveRaced && [...this.#work.values()].includes("asked");
  }

  /** Resolves when the last open step or call ends. */
  finished(): Promise<void> {
    return new Promise((resolve) => (this.#onFinished = resolve));
  }

  open(name: string): void {
    this.#open.add(name);
  }

  noteWork(name: string, state: "asked" | "begun"): void {
    this.#work.set(name, state);
  }

  async runBody<T>(name: string, abort: AbortController, body: () => Promise<T>): Promise<T> {
    this.noteWork(name, "begun");
    bodyCount += 1;
    try {
      return await currentAttempt.run({ name, abort }, body);
    } finally {
      // Before Node.js 24, an enabled storage slows down every promise of the process.
      if (--bodyCount === 0) currentAttempt.disable();
    }
  }

  close(name: string): void {
    this.#open.delete(name);
    this.#work.delete(name);
    this.#mayHaveRaced ||= this.#open.size > 0;
    if (this.#work.size === 0) this.#onFinished?.();
  }
}
