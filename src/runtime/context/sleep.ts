/** Implements `ctx.sleep`, a delay that is cancelled when the handler's turn ends. One that is replayed ends at once. */
import { DataError } from "../../model/data-error.ts";
import { limits } from "../../model/limits.ts";
import { shown } from "../../model/shown.ts";
import type { Turn } from "../turns/turn.ts";
import { journalOf } from "./journal/turn-journal.ts";
import { TurnPromise } from "./turn-promise.ts";
import type { TurnServices } from "../turns/turn-services.ts";

/**
 * Resolves after `ms`, 0 … 300,000 milliseconds.
 * @throws LatticeError `invalid_argument`; rejects with the reason why the turn was aborted
 */
export function sleep(turn: Turn, services: TurnServices, ms: number): Promise<void> {
  if (typeof ms !== "number" || !(ms >= 0 && ms <= limits.deadlineMsMax)) {
    throw new DataError(
      "invalid_argument",
      `ctx.sleep (got ${shown(ms)})`,
      `it takes milliseconds, 0 … ${limits.deadlineMsMax}`,
    );
  }
  const { platform } = services;
  const origin = { turn, platform, what: "ctx.sleep" };
  const run = (resolve: (value: undefined) => void, reject: (error: unknown) => void): void => {
    const forget = turn.onRevoke((reason) => {
      timer.cancel();
      reject(reason());
    });
    const wake = (): void => {
      timer.cancel();
      ended?.();
      forget();
      resolve(undefined);
    };
    const ended = turn.part?.calls.work?.sleeps(wake);
    const journal = journalOf(turn, services);
    const step = journal?.begin({ kind: "sleep", key: "", operation: String(ms), digest: "" });
    if (step !== undefined) step.place.hurry = wake;
    const timer = platform.timers.after(ms, () =>
      step === undefined ? turn.resume(wake) : journal!.arrived(step, wake),
    );
  };
  return new TurnPromise(origin, run, "sleep");
}
