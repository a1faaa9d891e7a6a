/**
 * The promises that `ctx` returns. If one rejects and is never awaited, it must neither crash the
 * process as an unhandled rejection nor go unnoticed. So it is logged, once the handler has had a
 * chance to await it.
 */
import type { LatticeError } from "../../model/error.ts";
import type { PartWork } from "../turns/transaction-part.ts";
import type { Turn } from "../turns/turn.ts";
import { logThrown } from "../turns/turn-failures.ts";
import { turnLogger } from "../turns/turn-log.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import { journalOf } from "./journal/turn-journal.ts";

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
export class TurnPromise<T> extends Promise<T> {
  static override readonly [Symbol.species] = Promise;
  readonly #origin: Origin;
  #isAwaited = false;

  /** @param kind a `chained` promise comes from `then`, and a `sleep` tells a transaction of itself */
  constructor(
    origin: Origin,
    run: (resolve: (value: T) => void, reject: Reject) => void,
    kind: "work" | "chained" | "sleep" = "work",
  ) {
    let resolve!: (value: T) => void;
    let reject!: (error: unknown) => void;
    super((...settle) => ([resolve, reject] = settle));
    this.#origin = origin;
    const work = origin.turn.part?.calls.work;
    const fail: Reject = (error, options) => {
      void super.then(undefined, () => undefined);
      reject(error);
      work?.threw(error, kind === "chained" ? this : undefined);
      if (options?.isHarmless !== true) this.#failed(error);
    };
    if (work !== undefined && kind === "work") {
      work.count(1);
      const ended = (): void => work.count(-1);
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
    const work = this.#origin.turn.part?.calls.work;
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
    // When a turn is aborted, all its promises fail, and its caller already gets the reason.
    if (this.#isAwaited || turn.wasAborted) return;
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
  work: PartWork,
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
  return new TurnPromise({ turn, platform: services.platform, what }, (resolve, reject) => {
    const result = Promise.resolve(read());
    const journal = journalOf(turn, services);
    const step = journal?.begin({ kind: "read", key: "", operation: what, digest: "" });
    turn.countRead(1);
    const fail = (error: unknown): void => {
      turn.countRead(-1);
      turn.noteFailedRead(error);
      reject(failure(error as LatticeError));
    };
    result.then(
      (value) => {
        const deliver = (): void => {
          turn.countRead(-1);
          resolve(value);
        };
        if (step === undefined) turn.resume(deliver);
        else journal!.arrived(step, deliver);
      },
      (error: unknown) => {
        if (step === undefined) return fail(error);
        step.hasFailed = true;
        journal!.arrived(step, () => fail(error));
      },
    );
  });
}
