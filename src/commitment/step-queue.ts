/**
 * The one queue in which the steps on a node wait: those from other nodes, its own, and the shares
 * whose turn may have come. Each runs to its end before the next begins.
 */
import type { NodeId } from "../model/ids.ts";
import type { Step } from "../wire/step-messages.ts";
import type { Host } from "./ports.ts";
import type { Share } from "./line.ts";

/** A step with its sender. */
export class Arrival {
  readonly from: NodeId;
  readonly step: Step;

  constructor(from: NodeId, step: Step) {
    this.from = from;
    this.step = step;
  }
}

export type Work = Arrival | Share | (() => unknown);

/** Turns get a chance to run after this many steps. */
const stepsPerRun = 64;

export class StepQueue {
  readonly #host: Host;
  #waiting: Work[] = [];
  #next = 0;
  #isDue = false;

  constructor(host: Host) {
    this.#host = host;
  }

  get isEmpty(): boolean {
    return !this.#isDue;
  }

  /** Sends a step to any node. */
  send(node: NodeId, step: Step): void {
    if (node === this.#host.self) this.push(new Arrival(node, step));
    else this.#host.send(node, step);
  }

  /** Adds work to the queue. If no turn is running, it may be done before this returns. */
  push(work: Work): void {
    this.#waiting.push(work);
    if (this.#isDue) return;
    this.#isDue = true;
    this.#host.runSoon();
  }

  /** Passes some of the waiting work to `take`. A defect in one piece does not strand the rest. */
  run(take: (work: Work) => void): void {
    try {
      for (let left = stepsPerRun; left > 0 && this.#next < this.#waiting.length; left--)
        take(this.#waiting[this.#next++]!);
    } finally {
      if (2 * this.#next >= this.#waiting.length) {
        this.#waiting = this.#waiting.slice(this.#next);
        this.#next = 0;
      }
      this.#isDue = this.#waiting.length > 0;
      if (this.#isDue) this.#host.runSoon();
    }
  }
}
