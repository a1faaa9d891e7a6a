/**
 * Numbers identical requests. A run first takes the numbers of the script that it replays, then those of
 * calls whose effects stand, and then the lowest that are free. So a call that has changed nothing keeps
 * its name, and its `ctx.callId`, in a retry.
 */
import { labelOf, type Request, type Retry, type Step } from "./step.ts";

/** The numbers of one epoch of a key. No run makes this many identical calls. */
export const repeatsPerEpoch = 10_000_000;

class Numbers {
  /** The steps of earlier runs with this label, and how many of them this run has taken. */
  readonly known: Step[] = [];
  takenCount = 0;
  knownRepeats: Set<number> | undefined = undefined;
  lastRepeat: number;

  constructor(epoch: number) {
    this.lastRepeat = epoch * repeatsPerEpoch;
  }
}

export class StepNames {
  readonly #byLabel = new Map<string, Numbers>();
  readonly #epochs: Retry["epochs"] | undefined;

  constructor(script: readonly Step[], retry: Retry | undefined) {
    this.#epochs = retry?.epochs;
    for (const step of script) this.#know(step);
    if (retry === undefined) return;
    const standing = retry.expected.concat(retry.others);
    // A loop that has polled or retried must be given the call that ended it.
    for (const step of standing) if (step.effect === "certain") this.#know(step);
    for (const step of standing) this.#know(step);
  }

  /** Returns the step of an earlier run that a request repeats, or else a new number for it. */
  take(request: Request): Step | number {
    const numbers = this.#numbersOf(request);
    if (numbers.takenCount < numbers.known.length) return numbers.known[numbers.takenCount++]!;
    do numbers.lastRepeat += 1;
    while (numbers.knownRepeats?.has(numbers.lastRepeat) === true);
    return numbers.lastRepeat;
  }

  #know(step: Step): void {
    const numbers = this.#numbersOf(step);
    if ((numbers.knownRepeats ??= new Set()).has(step.repeat)) return;
    numbers.knownRepeats.add(step.repeat);
    numbers.known.push(step);
  }

  #numbersOf(request: Request): Numbers {
    const label = labelOf(request);
    let numbers = this.#byLabel.get(label);
    if (numbers === undefined)
      this.#byLabel.set(label, (numbers = new Numbers(this.#epochs?.get(request.key) ?? 0)));
    return numbers;
  }
}
