/**
 * What a handler has begun with `ctx`, and whether it has left some of that unfinished.
 *
 * A callback of `forEach` looks just like the loser of a `Promise.race`, until it goes on. So the work
 * that is left when the handler returns goes on, and is judged by what it does next. It may read. If it
 * calls a handler, or an error in it is never caught, the transaction fails. A sleep ends early for
 * this, because it may be a long timeout. Whatever follows such a sleep must change nothing at all.
 */
import { noop } from "../../../model/empty.ts";
import { afterRejections, RejectionWatch } from "../../../platform/node/rejections.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { PartWork } from "../../../runtime/turns/transaction-part.ts";
import type { Turn } from "../../../runtime/turns/turn.ts";

/** Work that sleeps again after this many early wake-ups is taken for an endless loop. */
const wakesMax = 16;

export class OpenWork implements PartWork {
  readonly #platform: Runtime["platform"];
  readonly #turn: Turn;
  #openCount = 0;
  #changeCount = 0;
  /**
   * The turn's count of changes once its handler had returned and only sleeps were left. A later
   * change comes from code after such a sleep, and fails the transaction.
   */
  #finalCount: number | undefined = undefined;
  #sleeps: Set<() => void> | undefined = undefined;
  #rejections: RejectionWatch | undefined = undefined;
  /** The promises that the handler has made with `then`, and that have been rejected. */
  readonly #rejected: { readonly isAwaited: boolean }[] = [];
  #onIdle = noop;
  /** Whether the handler has returned, so that all code that goes on has been left behind. */
  #isLeft = false;

  constructor(platform: Runtime["platform"], turn: Turn) {
    this.#platform = platform;
    this.#turn = turn;
  }

  /** Whether the handler has no open promise of `ctx`, has never slept, and has met no error. */
  get isEmpty(): boolean {
    return this.#openCount === 0 && this.#sleeps === undefined && this.#rejections === undefined;
  }

  /** Whether the turn has changed anything after `#finalCount` was taken. */
  get hasChangedLate(): boolean {
    return this.#finalCount !== undefined && this.#finalCount !== this.#changesSoFar;
  }

  get #changesSoFar(): number {
    const { draft, joined = [] } = this.#turn;
    const own = this.#changeCount + draft!.writeCount;
    return joined.reduce((sum, other) => sum + other.draft!.writeCount, own);
  }

  count(by: 1 | -1): void {
    this.#openCount += by;
    if (this.#openCount === 0) this.#onIdle();
  }

  sleeps(wake: () => void): () => void {
    const sleeps = (this.#sleeps ??= new Set()).add(wake);
    return () => sleeps.delete(wake);
  }

  threw(error: unknown, chained?: { readonly isAwaited: boolean }): void {
    if (this.#turn.isRevoked) return;
    if (chained !== undefined) this.#rejected.push(chained);
    if (typeof error === "object" && error !== null) this.#watch().add(error);
  }

  resume<T>(code: () => T | PromiseLike<T>): T | PromiseLike<T> {
    return this.#isLeft && !this.#turn.isRevoked ? this.#resumeAlone(code) : code();
  }

  /** Runs code while no other does, which shows whether it throws an error that nothing catches. */
  #resumeAlone<T>(code: () => T | PromiseLike<T>): Promise<T> {
    const watch = this.#watch();
    this.count(1);
    let begin = noop;
    const result = new Promise<void>((resolve) => (begin = resolve)).then(code);
    const step = (): void => {
      if (!this.#turn.isRevoked) watch.beginAlone();
      begin();
    };
    void this.#afterRejections(step).then(() => {
      watch.endAlone();
      this.count(-1);
    });
    return result;
  }

  #afterRejections(step?: () => void): Promise<void> {
    const reported = afterRejections(step);
    return this.#platform.timers.standStill?.(reported) ?? reported;
  }

  #watch(): RejectionWatch {
    if (this.#rejections !== undefined) return this.#rejections;
    const watch = (this.#rejections = new RejectionWatch());
    this.#turn.onRevoke(() => watch.stop());
    return watch;
  }

  changed(): void {
    this.#changeCount += 1;
  }

  /** Lets the work end that the handler has left behind, and resolves with whether nothing is amiss. */
  async finish(): Promise<boolean> {
    this.#isLeft = true;
    if (!(await this.#runOut())) return false;
    if (this.#rejections === undefined) return !this.hasChangedLate;
    await this.#afterRejections();
    const isCaught = this.#rejected.every(({ isAwaited }) => isAwaited);
    return isCaught && this.#rejections.unhandledCount === 0 && !this.hasChangedLate;
  }

  /** Resolves with whether all work has come to its end. */
  async #runOut(): Promise<boolean> {
    for (let wakeCount = 0; wakeCount <= wakesMax; wakeCount++) {
      do await this.#nextRest();
      while (this.#openCount > 0 && !this.#turn.isRevoked);
      if (this.#turn.isRevoked) break;
      this.#finalCount ??= this.#changesSoFar;
      const sleeps = [...(this.#sleeps ?? [])];
      if (sleeps.length === 0) return true;
      for (const wake of sleeps) wake();
    }
    return false;
  }

  /** Resolves once no promise of `ctx` is open, and the code that waited for them has gone on. */
  #nextRest(): Promise<void> {
    return new Promise((resolve) => {
      const rest = (): void => {
        this.#onIdle = noop;
        this.#platform.timers.defer(resolve);
      };
      if (this.#openCount === 0) rest();
      else this.#onIdle = rest;
    });
  }
}
