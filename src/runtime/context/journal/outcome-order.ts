/**
 * Hands the outcomes of a handler's steps to its code, first in the order that an earlier run has
 * recorded, and then in the order in which they arrive.
 *
 * Each outcome waits until all promises have come to rest, in the first run as in a replay. So whatever
 * one outcome resumes has drawn its values and made its next steps before another is seen. Only steps
 * that this run has made are waited for, because its queries may differ from those of the earlier run.
 */
import type { Timers } from "../../../platform/platform.ts";
import { DueQueue, notQueued, type QueueItem } from "../../scheduler/due-queue.ts";
import type { Step } from "./step.ts";

/** What the order needs from the turn whose code it resumes. */
export interface RunningCode {
  readonly isRevoked: boolean;
  readonly timers: Pick<Timers, "defer">;
  resume(goOn: () => void): void;
}

/** The place of one step in the order. Its `wakeAt` is its rank. */
export class Place implements QueueItem {
  wakeAt: number;
  queueIndex: number = notQueued;
  /** Passes the outcome to the handler. It is set once the outcome is there. */
  deliver: (() => void) | undefined = undefined;
  /** Passes the outcome of a sleep to the handler before its time. */
  hurry: (() => void) | undefined = undefined;
  readonly step: Step;
  /** When a failed run saw the result that its retry is given, or 0. */
  readonly seenBefore: number;

  constructor(step: Step, seenBefore: number) {
    this.step = step;
    this.seenBefore = seenBefore;
    this.wakeAt = step.seenAt;
  }
}

/**
 * Is told of each outcome just before the handler.
 * @param isRaced whether other steps are open
 * @param next the open step whose outcome comes next, if that is known
 */
type Seen = (step: Step, isRaced: boolean, next: Step | undefined) => void;

export class OutcomeOrder {
  readonly #code: RunningCode;
  readonly #seen: Seen;
  /** The open steps that have a recorded rank, and those whose outcome has arrived. */
  readonly #queue = new DueQueue<Place>();
  /** The recorded ranks that the handler has not passed yet, in falling order. */
  readonly #recorded: number[];
  #lastRank: number;
  #openCount = 0;
  #isScheduled = false;
  #isStopped = false;

  constructor(code: RunningCode, recorded: readonly Step[], seen: Seen) {
    this.#code = code;
    this.#seen = seen;
    this.#recorded = [];
    for (const { seenAt } of recorded) if (seenAt > 0) this.#recorded.push(seenAt);
    this.#recorded.sort((a, b) => b - a);
    this.#lastRank = this.#recorded[0] ?? 0;
  }

  add(step: Step, seenBefore: number): Place {
    const place = new Place(step, seenBefore);
    this.#openCount += 1;
    if (step.seenAt > 0) {
      this.#queue.add(place);
      this.#schedule();
    }
    return place;
  }

  /** Reports that a step has its outcome. `deliver` is called when the handler may see it. */
  arrived(place: Place, deliver: () => void): void {
    place.deliver = deliver;
    if (place.wakeAt === 0) {
      // Results that stand from a failed run keep their order, between this rank and the next.
      const { seenBefore } = place;
      place.wakeAt = seenBefore > 0 ? this.#lastRank + 1 - 1 / seenBefore : ++this.#lastRank;
      this.#queue.add(place);
    }
    this.#schedule();
  }

  /** Gives the handler no further outcomes while its turn lasts. */
  stop(): void {
    this.#isStopped = true;
  }

  #schedule(): void {
    if (this.#isScheduled) return;
    this.#isScheduled = true;
    // What a promise job defers runs after all promise jobs.
    void Promise.resolve().then(this.#defer);
  }

  readonly #defer = (): void => this.#code.timers.defer(this.#resume);
  readonly #resume = (): void => this.#code.resume(this.#deliverFirst);

  readonly #deliverFirst = (): void => {
    this.#isScheduled = false;
    if (this.#code.isRevoked) return this.#deliverAll();
    const place = this.#queue.first;
    if (place === undefined || this.#isStopped) return;
    // A sleep must not overtake recorded steps that wait for an outside service, which it may be timing.
    const isNext = place.wakeAt <= (this.#recorded.at(-1) ?? Infinity);
    const deliver = place.deliver ?? (isNext ? place.hurry : undefined);
    if (deliver === undefined) return;
    this.#queue.remove(place);
    while (this.#recorded.length > 0 && this.#recorded.at(-1)! <= place.wakeAt)
      this.#recorded.pop();
    this.#seen(place.step, --this.#openCount > 0, this.#queue.first?.step);
    deliver();
    if (this.#queue.length > 0) this.#schedule();
  };

  #deliverAll(): void {
    for (const place of this.#queue.items.filter(({ deliver }) => deliver !== undefined)) {
      this.#queue.remove(place);
      place.deliver!();
    }
  }
}
