/** Follows which of the calls that a retry is expected to make it has not made yet. */
import {
  followsDraw,
  handlerOf,
  idOfStep,
  mayStand,
  targetOf,
  type Request,
  type Retry,
  type Step,
} from "./step.ts";

export class MissingCalls {
  readonly #retry: Retry;
  readonly #tried: ReadonlySet<string>;
  readonly #standing: ReadonlySet<string>;
  readonly #all = new Map<string, Step>();
  /** The missing calls by key and operation, and those that came after a draw by function and operation. */
  readonly #byTarget = new Map<string, Set<Step>>();
  readonly #drawnByHandler = new Map<string, Set<Step>>();
  /** All standing calls that came after a draw and are not made yet, by key and operation. */
  readonly #drawnByTarget = new Map<string, Set<string>>();
  /** The missing calls that a draw may have chosen to make. */
  readonly #chosen = new Set<Step>();
  /** The calls that only pin their draws and are not made yet, by function and operation. */
  readonly #pinsByHandler = new Map<string, Set<string>>();
  /** Those of them that a draw may have shaped. */
  readonly #suspectPins = new Set<string>();

  constructor(retry: Retry) {
    this.#retry = retry;
    this.#tried = new Set(retry.tried);
    const standing = [...retry.expected, ...retry.others].filter(mayStand);
    this.#standing = new Set(standing.map(idOfStep));
    for (const step of retry.expected) {
      this.#all.set(idOfStep(step), step);
      for (const set of this.#setsOf(step)) set.add(step);
    }
    for (const step of standing.filter(followsDraw))
      setIn(this.#drawnByTarget, targetOf(step)).add(idOfStep(step));
    for (const step of retry.others.filter((other) => !mayStand(other))) {
      setIn(this.#pinsByHandler, handlerOf(step)).add(idOfStep(step));
      if (this.#isSuspect(step)) this.#suspectPins.add(idOfStep(step));
    }
  }

  get all(): Step[] {
    return [...this.#all.values()];
  }

  isNew(step: Step): boolean {
    return !this.#standing.has(idOfStep(step));
  }

  made(step: Step): void {
    const id = idOfStep(step);
    this.#drawnByTarget.get(targetOf(step))?.delete(id);
    this.#pinsByHandler.get(handlerOf(step))?.delete(id);
    this.#suspectPins.delete(id);
    const expected = this.#all.get(id);
    if (expected === undefined) return;
    this.#all.delete(id);
    for (const set of this.#setsOf(expected)) set.delete(expected);
  }

  /** Returns a missing call of the same key and operation, which a new call seems to replace. */
  replacedBy(request: Request): Step | undefined {
    return this.#byTarget.get(targetOf(request))?.values().next().value;
  }

  /**
   * Whether new draws seem to have changed a call, or led the handler past one.
   * @param request a new call, or `undefined` if the handler has returned
   */
  blamesDraws(request: Request | undefined): boolean {
    const { fallback, fallbackLevel } = this.#retry;
    if (fallback === undefined || fallbackLevel === 2) return false;
    if (request !== undefined && this.#drawnByTarget.get(targetOf(request))?.size) return true;
    return fallbackLevel === 0 && this.#suspectsDraws(request);
  }

  #suspectsDraws(request: Request | undefined): boolean {
    if (request === undefined) return this.#chosen.size > 0;
    const handler = handlerOf(request);
    if ((this.#drawnByHandler.get(handler)?.size ?? 0) > 0) return true;
    if ((this.#pinsByHandler.get(handler)?.size ?? 0) > 0) return true;
    return this.#chosen.size + this.#suspectPins.size > 0 && !this.#tried.has(handler);
  }

  #setsOf(step: Step): Set<Step>[] {
    const sets = [setIn(this.#byTarget, targetOf(step))];
    if (followsDraw(step)) sets.push(setIn(this.#drawnByHandler, handlerOf(step)));
    if (this.#isSuspect(step)) sets.push(this.#chosen);
    return sets;
  }

  #isSuspect(step: Step): boolean {
    // If no step explains the failure, the time may have caused it, and the call may only have logged that.
    const { isExplained, mayNeedNewTime } = this.#retry;
    return step.hadRandom || (step.readingCount > 0 && isExplained && !mayNeedNewTime);
  }
}

function setIn<T>(sets: Map<string, Set<T>>, name: string): Set<T> {
  let set = sets.get(name);
  if (set === undefined) sets.set(name, (set = new Set()));
  return set;
}
