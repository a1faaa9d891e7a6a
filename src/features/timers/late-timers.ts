/**
 * A key's timers cannot fire once it has expired, so a one-off timer that is due after the key's
 * `ttlMs` is refused. That is checked when the handler has returned, because it may yet call
 * `ctx.expireIn`.
 */
import { DataError } from "../../model/data-error.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";

interface OneOff {
  readonly id: string;
  readonly at: number;
  readonly delayMs: number;
}

/** The one-off timers that each turn of a function with `ttlMs` has set. */
const timersOfTurns = new WeakMap<Turn, OneOff[]>();

export function noteOneOff(turn: Turn, timer: OneOff): void {
  if (turn.operation.function.settings.ttlMs === undefined) return;
  if (timersOfTurns.get(turn)?.push(timer) === undefined) timersOfTurns.set(turn, [timer]);
}

/** @throws DataError `invalid_argument` if the turn has set a timer that could never fire */
export function checkLateTimers(turn: Turn): void {
  const timers = timersOfTurns.get(turn);
  const draft = turn.draft!;
  if (timers === undefined || draft.expiry.isSet || draft.lapses || draft.showsOther) return;
  const ttlMs = turn.operation.function.settings.ttlMs!;
  const expireAt = presentExpiryOf(draft);
  for (const { id, at, delayMs } of timers) {
    if (at < expireAt || draft.timers.get(id)?.at !== at) continue;
    if (delayMs >= ttlMs) {
      const what = `the timer is due in ${Math.round(delayMs)} ms, but the key expires after its ttlMs of ${ttlMs} ms`;
      const advice = "call ctx.expireIn to keep the key until then";
      throw new DataError("invalid_argument", "ctx.schedule", `${what}: ${advice}`);
    }
    // The key must live to see the timer. But timers that set each other would keep it for ever.
    if (turn.request.trigger?.caller.type !== "timer") draft.expiry.touch();
  }
}

/** The expiry that the key had before the turn, if it still counts, and otherwise 0. */
function presentExpiryOf({ hasExpired, isDeleted, entity }: Draft): number {
  return hasExpired || isDeleted ? 0 : (entity.expireAt ?? 0);
}
