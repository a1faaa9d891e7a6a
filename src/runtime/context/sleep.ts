/** Implements `ctx.sleep`, a delay that is cancelled when the handler's turn ends. */
import { DataError } from "../../model/data-error.ts";
import { limits } from "../../model/limits.ts";
import { shown } from "../../model/shown.ts";
import type { TurnServices } from "../turns/turn-services.ts";
import type { Turn } from "../turns/turn.ts";
import { openWorkOf } from "./open-work.ts";
import { TurnPromise } from "./turn-promise.ts";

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
    const end = (): void => {
      timer.cancel();
      ended?.();
      forget();
    };
    const wake = (): void => {
      end();
      resolve(undefined);
    };
    const stop = (error: unknown): void => {
      end();
      reject(error);
    };
    const forget = turn.onRevoke((reason) => stop(reason()));
    const ended = openWorkOf(turn, platform)?.sleeps({ wake, stop });
    const timer = platform.timers.after(ms, () => turn.resume(wake));
  };
  return new TurnPromise(origin, run, "sleep");
}
