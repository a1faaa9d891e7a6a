/**
 * The promises that `ctx` returns. If one rejects and is never awaited, it must neither crash the
 * process as an unhandled rejection nor go unnoticed. So it is logged, once the handler has had a
 * chance to await it, and it fails the handler (`open-work.ts`).
 */
import type { LatticeError } from "../../model/error.ts";
import { logThrown } from "../turns/turn-failures.ts";
import { turnLogger } from "../turns/turn-log.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { openWorkOf, type OpenWork, type Piece } from "./open-work.ts";

interface Origin {
  readonly turn: Turn;
  readonly platform: TurnServices["platform"];
  /** The name of the promised work in log messages, such as `ctx.sleep`. */
  readonly what: string;
}

/**
 * Rejects a `TurnPromise`. `isHarmless` suppresses the log entry, when the work succeeded and only
 * its result came too late.
 */
export type Reject = (error: unknown, options?: { readonly isHarmless: boolean }) => void;

// eslint-disable-next-line latticework/no-restricted-syntax -- `await` calls `then` only on a subclass
export class TurnPromise<T> extends Promise<T> implements Piece {
  static override readonly [Symbol.species] = Promise;
  stop: Piece["stop"] = undefined;
  readonly #origin: Origin;
  #isAwaited = false;

  /** @param kind a `chained` promise comes from `then`, and a `sleep` tells the open work of itself */
  constructor(
    origin: Origin,
    run: (resolve: (value: T) => void, reject: Reject) => void,
    kind: "work" | "chained" | "sleep" = "work",
  ) {
    let resolve!: (value: T) => void;
    let reject!: (error: unknown) => void;
    super((...settle) => ([resolve, reject] = settle));
    this.#origin = origin;
    const work = openWorkOf(origin.turn, origin.platform);
    const fail: Reject = (error, options) => {
      void super.then(undefined, () => undefined);
      reject(error);
      work?.threw(error, kind === "sleep" ? undefined : this);
      if (options?.isHarmless !== true) this.#failed(error);
    };
    if (work !== undefined && kind === "work") {
      work.began(this);
      const ended = (): void => work.ended(this);
      void super.then(ended, ended);
    }
    try {
      run(resolve, fail);
    } catch (error) {
      fail(error);
    }
  }

  get isAwaited(): boolean {
    return this.#isAwaited;
  }

  override then<A = T, B = never>(
    fulfilled?: ((value: T) => A | PromiseLike<A>) | null,
    rejected?: ((error: unknown) => B | PromiseLike<B>) | null,
  ): Promise<A | B> {
    this.#isAwaited = true;
    const work = this.#origin.turn.work as OpenWork | undefined;
    const next =
      work === undefined
        ? super.then(fulfilled, rejected)
        : super.then(resumedBy(work, fulfilled), resumedBy(work, rejected));
    if (typeof rejected === "function") return next;
    // A failure propagates to the derived promise, which may also go unawaited.
    return new TurnPromise(
      this.#origin,
      (resolve, reject) => void next.then(resolve, reject),
      "chained",
    );
  }

  #failed(error: unknown): void {
    const { turn, platform, what } = this.#origin;
    // When a turn is aborted or makes too many calls, its promises fail, and its caller already gets the reason.
    if (this.#isAwaited || turn.wasAborted || turn.callsIfAny?.excess !== undefined) return;
    const report = (): void => {
      if (this.#isAwaited) return;
      const message = `${what} failed, and the handler did not await it`;
      logThrown(turnLogger(turn, platform.logger), message, error);
    };
    // The report is delayed, because an `await` in the same tick has not called `then` yet.
    const reportSoon = (): void => void platform.timers.after(0, report);
    if (turn.isRevoked) reportSoon();
    else turn.onRevoke(reportSoon);
  }
}

function resumedBy<V, R>(
  work: OpenWork,
  code: ((value: V) => R | PromiseLike<R>) | null | undefined,
): typeof code {
  return typeof code === "function" ? (value) => work.resume(() => code(value)) : code;
}

/**
 * Returns the promise of a read that is no call, such as a search.
 * @param failure prepares the read's error for the handler
 */
export function promiseOfRead<T>(
  { turn, services, what }: Omit<Origin, "platform"> & { readonly services: TurnServices },
  read: () => T | PromiseLike<T>,
  failure: (error: LatticeError) => LatticeError,
): Promise<T> {
  let end: ((error: unknown) => void) | undefined;
  const origin = { turn, platform: services.platform, what };
  const promise = new TurnPromise<T>(origin, (resolve, reject) => {
    const result = Promise.resolve(read());
    const { calls } = turn;
    let isOver = false;
    const once = (settle: () => void): void => {
      if (isOver) return;
      isOver = true;
      if (!turn.isRevoked) calls.awaitedCount -= 1;
      settle();
    };
    calls.awaitedCount += 1;
    end = (error) =>
      once(() => {
        calls.noteFailure(error);
        reject(failure(error as LatticeError));
      });
    result.then((value) => turn.resume(() => once(() => resolve(value))), end);
  });
  promise.stop = end;
  return promise;
}
