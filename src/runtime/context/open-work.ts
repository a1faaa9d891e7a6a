/**
 * What a handler has begun with `ctx`. The handler fails if some of that fails, and nothing handles the error.
 *
 * A callback of `forEach` looks just like the loser of a `Promise.race`, until it goes on. So the work
 * that is left when the handler returns goes on, as a part of the handler. What need not be waited for is
 * stopped instead, with an error that a race handles and a callback does not:
 *
 * - a read or computation that a sleep has outrun, or that is still open after half of the remaining time;
 * - a sleep, because it may be a long timeout.
 *
 * A caught `Promise.all` would handle that error too, and hide that its other branch is half done. So after an
 * error, and under `transaction`, a sleep ends early instead. Whatever follows it must change nothing at all.
 */
import { noop } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import { afterRejections, RejectionWatch } from "../../platform/node/rejections.ts";
import { nothing } from "../turns/turn-failures.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { HandlerWork, Turn } from "../turns/turn.ts";

/** Work that sleeps again after this many of its sleeps were cut short is taken for an endless loop. */
const roundsMax = 16;

type Platform = TurnServices["platform"];

/** A promise of `ctx`. */
export interface Piece {
  readonly isAwaited: boolean;
  /** Rejects the promise, and gives up its work. It is absent for work that must be waited for. */
  readonly stop: ((error: LatticeError) => void) | undefined;
}

export interface Sleep {
  wake(): void;
  stop(error: LatticeError): void;
}

/** Returns the work of a running handler. A query has none, because it leaves nothing half done. */
export function openWorkOf(turn: Turn, platform: Platform): OpenWork | undefined {
  const { isQuery, isInternal } = turn.operation;
  if (turn.work === undefined && !isQuery && !isInternal && !turn.isRevoked)
    turn.work = new OpenWork(platform, turn);
  return turn.work as OpenWork | undefined;
}

/** @param hasEffects whether the handler has made calls that take effect on their own */
export function leftRunning(hasEffects = false): LatticeError {
  const why = "a handler has returned before all the work that it began had succeeded";
  const advice =
    "await each call and helper, use for…of instead of forEach and Promise.allSettled instead of " +
    "catching around Promise.all, and stop whatever loses a Promise.race";
  const message = `${why}; ${hasEffects ? "its calls are not undone" : nothing}: ${advice}`;
  return new LatticeError("invalid_argument", message, { indeterminate: hasEffects });
}

export class OpenWork implements HandlerWork {
  readonly #platform: Platform;
  readonly #turn: Turn;
  /** The open work other than sleeps, each with the round in which it began. */
  readonly #open = new Map<Piece, number>();
  /** Counts the work that has ended. What begins in one round, with no outcome in between, may be in one race. */
  #round = 0;
  /** The last round in which other work than a sleep began. */
  #busyRound = -1;
  /** The rounds whose sleep has lasted its time, while other work was open. */
  #outrunRounds: Set<number> | undefined = undefined;
  #hasBegun = false;
  #changeCount = 0;
  /** The turn's count of changes once no code may change anything any more. */
  #finalCount: number | undefined = undefined;
  #sleeps: Set<Sleep> | undefined = undefined;
  #rejections: RejectionWatch | undefined = undefined;
  #hasMetError = false;
  /** The promises of `ctx` that have been rejected. */
  readonly #rejected: Piece[] = [];
  #onIdle = noop;
  /** Whether the handler has returned, so that all code that goes on has been left behind. */
  #isLeft = false;

  constructor(platform: Platform, turn: Turn) {
    this.#platform = platform;
    this.#turn = turn;
  }

  get isEmpty(): boolean {
    return !this.#hasBegun && !this.#hasMetError;
  }

  get #changesSoFar(): number {
    const { draft, joined = [] } = this.#turn;
    const own = this.#changeCount + draft!.writeCount;
    return joined.reduce((sum, other) => sum + other.draft!.writeCount, own);
  }

  began(piece: Piece): void {
    this.#hasBegun = true;
    this.#open.set(piece, (this.#busyRound = this.#round));
  }

  ended(piece: Piece): void {
    this.#open.delete(piece);
    this.#round += 1;
    if (this.#open.size === 0) this.#onIdle();
  }

  /**
   * Notes a sleep, and returns the function to call when it has ended. A sleep releases the handler's read locks
   * only while the handler waits: it may also be the timeout of other work, and lose its race.
   */
  sleeps(sleep: Sleep): () => void {
    this.#hasBegun = true;
    const sleeps = (this.#sleeps ??= new Set()).add(sleep);
    const [round, { part }] = [this.#round, this.#turn];
    if (part !== undefined && this.#open.size === 0)
      this.#platform.timers.defer(() => this.#busyRound < round && part.calls.sleeps());
    return () => {
      sleeps.delete(sleep);
      this.#round += 1;
      if (this.#isLeft || this.#open.size === 0) return;
      (this.#outrunRounds ??= new Set()).add(round);
      if (this.#busyRound <= round) this.#turn.part?.calls.sleeps();
    };
  }

  /**
   * Notes an error that `ctx` has thrown into the handler, which some code must catch.
   * @param promise the promise that the error has rejected, if any
   */
  threw(error: unknown, promise?: Piece): void {
    if (this.#turn.isRevoked) return;
    this.#hasMetError = true;
    if (promise !== undefined) this.#rejected.push(promise);
    if (typeof error !== "object" || error === null) return;
    // Most refusals end their turn before this runs, and so need no watch.
    void Promise.resolve().then(() => this.#turn.isRevoked || this.#watch().add(error));
  }

  /** Runs the code that has waited for a promise of `ctx`, and returns its result or a promise of that. */
  resume<T>(code: () => T | PromiseLike<T>): T | PromiseLike<T> {
    return this.#isLeft && !this.#turn.isRevoked ? this.#resumeAlone(code) : code();
  }

  /** Runs code while no other does, which shows whether it throws an error that nothing catches. */
  #resumeAlone<T>(code: () => T | PromiseLike<T>): Promise<T> {
    const watch = this.#watch();
    const piece = { isAwaited: true, stop: undefined };
    this.began(piece);
    let begin = noop;
    const result = new Promise<void>((resolve) => (begin = resolve)).then(code);
    const step = (): void => {
      if (!this.#turn.isRevoked) watch.beginAlone();
      begin();
    };
    void this.#afterRejections(step).then(() => {
      watch.endAlone();
      this.ended(piece);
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

  async finish(): Promise<void> {
    this.#isLeft = true;
    const isWrapped = this.#turn.part?.calls.isWrapped === true;
    if (!isWrapped && this.#open.size > 0) this.#stopLosers();
    const hasEnded = await this.#runOut(isWrapped || this.#hasMetError);
    this.#finalCount ??= this.#changesSoFar;
    const mayHaveFailed = this.#hasMetError || this.#rejections !== undefined;
    if (!hasEnded || (mayHaveFailed && !(await this.#isAllHandled()))) throw this.#failure();
    this.checkUnchanged();
  }

  async #isAllHandled(): Promise<boolean> {
    await this.#afterRejections();
    const isCaught = this.#rejected.every(({ isAwaited }) => isAwaited);
    return isCaught && (this.#rejections?.unhandledCount ?? 0) === 0;
  }

  checkUnchanged(): void {
    if (this.#finalCount !== this.#changesSoFar) throw this.#failure();
  }

  #failure(): LatticeError {
    const turn = this.#turn;
    return turn.letPass(leftRunning((turn.callsIfAny?.changingCount ?? 0) > 0));
  }

  /** Stops waiting for the work that may have lost a race. Work that nothing awaits is in no race. */
  #stopLosers(): void {
    const { clock, timers } = this.#platform;
    const stopOpen = (hasLost: (round: number) => boolean): void => {
      for (const [piece, round] of [...this.#open])
        if (piece.isAwaited && hasLost(round)) piece.stop?.(stopped());
    };
    const timer = timers.after((this.#turn.deadlineAt - clock.now()) / 2, () =>
      stopOpen(() => true),
    );
    this.#turn.onRevoke(() => timer.cancel());
    stopOpen((round) => this.#outrunRounds?.has(round) === true);
  }

  /** Resolves with whether all work has come to its end. */
  async #runOut(wakesSleeps: boolean): Promise<boolean> {
    for (let round = 0; round <= roundsMax; round++) {
      do await this.#nextRest();
      while (this.#open.size > 0 && !this.#turn.isRevoked);
      if (this.#turn.isRevoked) break;
      if (wakesSleeps) this.#finalCount ??= this.#changesSoFar;
      const sleeps = [...(this.#sleeps ?? [])];
      if (sleeps.length === 0) return true;
      for (const sleep of sleeps) {
        if (wakesSleeps) sleep.wake();
        else sleep.stop(stopped());
      }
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
      if (this.#open.size === 0) rest();
      else this.#onIdle = rest;
    });
  }
}

function stopped(): LatticeError {
  return new LatticeError("cancelled", "the handler has returned without waiting for this");
}
