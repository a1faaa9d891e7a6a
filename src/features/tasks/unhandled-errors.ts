/**
 * Finds the errors of a task that nothing has handled. They count only when the task ends, because
 * its code may await a promise long after it has failed. A replay throws the same errors into the
 * same code, so nothing has to be stored.
 */
import type { LatticeError } from "../../model/error.ts";
import { afterRejections, RejectionWatch } from "../../platform/node/rejections.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { StepPromise } from "./step-promise.ts";

/** A step, call or wait that the task's code has asked for. */
export interface Asked {
  readonly name: string;
  readonly promise: StepPromise;
  /** The step whose outcome the code had received last when it asked for this one. */
  readonly after: string | undefined;
}

/** An outcome that the code has received, or an error of `task.fail`, which has no step. */
export interface Delivery {
  readonly step?: Asked;
  readonly error?: LatticeError | undefined;
  /** The steps inside this one whose error it has passed on. */
  readonly inner?: readonly string[] | undefined;
  /** Whether the error only says that the task's end has cut the step short. */
  readonly isCut?: boolean;
  /** The first step that the code has asked for in reply. */
  follower?: string;
}

export class UnhandledErrors {
  readonly #runtime: Runtime;
  /** The deliveries that may have left a rejected promise behind, by the name of their step or their error. */
  readonly #watched = new Map<unknown, Delivery & { readonly watch: RejectionWatch }>();
  /** The callback of `alone` that is running, with the step whose outcome it has delivered. */
  #alone: { name?: string } | undefined;
  #lastDelivered: string | undefined;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  get isWatching(): boolean {
    return this.#watched.size > 0;
  }

  /** The deliveries that have led to an error which nothing has handled so far, the earliest first. */
  get all(): Delivery[] {
    return [...this.#watched.values()].filter(
      ({ step, error, watch }) =>
        watch.unhandledCount > 0 || (error !== undefined && step?.promise.isUsed === false),
    );
  }

  /**
   * Names the failed steps behind the unhandled errors. A `Promise.all` passes on only its first
   * failure, so the later ones of steps that began together with that one are included.
   */
  get failedSteps(): string[] {
    const unhandled = new Set(this.all);
    const firsts: Asked[] = [];
    const names: string[] = [];
    for (const delivery of this.#watched.values()) {
      const { step, error, inner = [], isCut, follower } = delivery;
      if (step === undefined || error === undefined || isCut) continue;
      const isTogether = ({ after, promise }: Asked): boolean =>
        after === step.after && promise.onError === step.promise.onError;
      if (!unhandled.has(delivery) && (follower !== undefined || !firsts.some(isTogether)))
        continue;
      names.push(step.name, ...inner);
      if (step.promise.isUsed && !firsts.some(isTogether)) firsts.push(step);
    }
    return names;
  }

  noteAsked(name: string, promise: StepPromise): Asked {
    const answered = this.#watched.get(this.#alone?.name);
    if (answered) answered.follower ??= name;
    return { name, promise, after: this.#lastDelivered };
  }

  /** Notes that the code is about to get an outcome, or an error of `task.fail`. */
  noteDelivery(delivery: Delivery): void {
    const { step, error } = delivery;
    const alone = step && this.#alone?.name === undefined ? this.#alone : undefined;
    if (step) this.#lastDelivered = step.name;
    if (error === undefined && alone === undefined) return;
    // A step that is tried again asks for the steps inside it again.
    this.#forget(step?.name);
    const watch = new RejectionWatch();
    this.#watched.set(step?.name ?? error, { ...delivery, watch });
    if (error !== undefined) watch.add(error);
    if (alone === undefined) return;
    alone.name = step!.name;
    watch.beginAlone();
  }

  /**
   * Runs `deliver` when `afterPoll` would, and while no other code runs. So any unhandled rejection
   * meanwhile stems from the outcome that it delivers, whatever the code has thrown.
   */
  async alone(deliver: () => void): Promise<void> {
    const { scheduler, platform } = this.#runtime;
    const { timers } = platform;
    if (timers.standStill) await new Promise<void>((resolve) => scheduler.afterPoll(resolve));
    const alone: { name?: string } = {};
    const reported = afterRejections(() => {
      this.#alone = alone;
      deliver();
    });
    await (timers.standStill?.(reported) ?? reported);
    this.#alone = undefined;
    const delivery = this.#watched.get(alone.name);
    delivery?.watch.endAlone();
    if (delivery?.watch.unhandledCount === 0 && !delivery.error) this.#forget(alone.name);
  }

  stop(): void {
    for (const { watch } of this.#watched.values()) {
      watch.endAlone();
      watch.stop();
    }
  }

  #forget(name: string | undefined): void {
    this.#watched.get(name)?.watch.stop();
    this.#watched.delete(name);
  }
}
