/**
 * Decides when the indexes of new code have caught up with the writes. Running that code on every commit
 * would slow the running release, so a commit only marks its key. Once all nodes have built, they index
 * the marked keys in *sweeps*, all at the same time. The switch follows as soon as little is left, or
 * a sweep has failed to shrink what is.
 */
import { backlogMsMax, type Preparation } from "../../runtime/registry/next-code.ts";

/** A sweep must shrink the backlog to this share for another to follow, which bounds the cost of all. */
const shrunkShareMax = 0.75;
/** The backlog grows until the end of a sweep is noticed, so the nodes are asked this often during one. */
const asksPerSweep = 10;

export class Sweeps {
  /** How many sweeps have been asked for. */
  count = 0;
  /** The backlog with which the last sweep began, or `Infinity` if none has followed the last build. */
  #backlogMs = Infinity;

  /** The longest pause before the nodes are asked again. */
  get pauseMsMax(): number {
    return this.#backlogMs / asksPerSweep;
  }

  /** Says what follows a round of answers. A node that has not answered has `undefined`. */
  after(answers: readonly (Preparation | undefined)[]): "wait" | "sweep" | "switch" {
    const given = answers.filter((answer) => answer !== undefined);
    // A backlog that grows during a build says nothing about what sweeps can do.
    if (given.some(({ share }) => share < 1)) this.#backlogMs = Infinity;
    if (given.length < answers.length || given.some(isBusy)) return "wait";
    const backlogMs = Math.max(...given.map((answer) => answer.backlogMs));
    if (backlogMs <= backlogMsMax || backlogMs > shrunkShareMax * this.#backlogMs) return "switch";
    this.#backlogMs = backlogMs;
    this.count += 1;
    return "sweep";
  }
}

/** Whether a node is building or sweeping. */
export function isBusy({ share, isSweeping }: Preparation): boolean {
  return share < 1 || isSweeping;
}
