/**
 * Decides when the index of a release that is not running catches up with the writes. Running its code
 * on every commit would cost as much as the writes do, and far more if that code migrates. So a commit
 * only marks its key, and the marked keys are indexed in *sweeps*: one right after the build, and then
 * as many as fit into a small share of the node's time.
 */

/** After a sweep, an index rests this many times as long as it has worked. */
const restFactor = 9;

/** What a sweep needs of its index. */
interface Swept {
  /** Whether a build or a sweep has work left in the partitions that this node leads. */
  readonly isBusy: boolean;
  /** How long the index has worked so far. */
  readonly workedMs: number;
  admitChanges(side: "led"): void;
}

export class CatchUp {
  /** Whether the first sweep has ended. */
  hasSwept = false;
  readonly #index: Swept;
  /** The index's `workedMs` when the sweep under way began. */
  #beganAtMs: number | undefined;
  #restsUntil = -Infinity;

  constructor(index: Swept) {
    this.#index = index;
  }

  /** Ends a sweep that has no work left, and begins one that is due. */
  look(now: number): void {
    const index = this.#index;
    if (index.isBusy) return;
    if (this.#beganAtMs !== undefined) this.#end(now, index.workedMs - this.#beganAtMs);
    if (now < this.#restsUntil) return;
    this.#beganAtMs = index.workedMs;
    index.admitChanges("led");
    if (!this.#index.isBusy) this.#end(now, 0);
  }

  #end(now: number, workedMs: number): void {
    this.hasSwept = true;
    this.#beganAtMs = undefined;
    this.#restsUntil = now + restFactor * workedMs;
  }
}
