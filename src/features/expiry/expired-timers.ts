/**
 * Keeps as failed work the one-off timers that a key has not lived to run. The commit that makes the
 * expiry final, or that replaces the expired state, does so. A retry runs on the expired state.
 */
import { recordAlias } from "../../runtime/context/work.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { outboxCaller } from "../../runtime/outbox/outbox-caller.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import type { TimerSetting } from "../../state/envelope/timers.ts";
import { workOfTimer } from "../timers/timer-turn.ts";
import { callsAfterExpiry, callsOnSameState } from "./failed-expiry.ts";

const error = { code: "cancelled", message: "its key has expired before the timer ran" } as const;

/** Runs just before a commit. */
export function keepExpiredTimers(runtime: Runtime, turn: Turn): void {
  const draft = turn.draft!;
  const mayEndTimers = draft.lapses || draft.showsOther || draft.hasExpired || draft.isDeleted;
  if (mayEndTimers && !draft.isFork) keepEnded(runtime, turn, draft);
}

function keepEnded(runtime: Runtime, turn: Turn, draft: Draft): void {
  if (draft.showsOther) keepScheduled(runtime, turn);
  else if (draft.lapses) {
    for (const { id } of keep(runtime, draft, draft.timers.list())) draft.timers.cancel(id);
  } else if (draft.hasExpired) {
    if (keep(runtime, draft, draft.entity.timers).length > 0) draft.removeExpiredTimers();
  } else if (draft.entity.hasExpired(runtime.expiryNow())) {
    // The key may have expired while the handler of one of its timers was running.
    const caller = turn.request.trigger?.caller;
    const others = draft.entity.timers.filter(
      ({ id }) => caller?.type !== "timer" || caller.id !== id,
    );
    keep(runtime, draft, others);
  }
}

/** Keeps those of `timers` that are owed, and returns them. */
function keep(runtime: Runtime, draft: Draft, timers: readonly TimerSetting[]): TimerSetting[] {
  const { entity } = draft;
  const owed = timers.filter(isOwed);
  for (const [index, call] of callsAfterExpiry(entity, owed.map(callOf), runtime).entries()) {
    const { writer, number } = draft.envelope.parkUnsent(call, error);
    const stored = entity.timers.find((timer) => isSameFiring(timer, owed[index]!));
    if (stored === undefined || stored.at > entity.expireAt!) continue;
    // The handler may have begun, so its retry keeps the ids of that firing.
    const send = { caller: outboxCaller(entity.name, writer), number };
    recordAlias(draft, runtime, send, workOfTimer(stored, entity, runtime.values));
  }
  return owed;
}

/** Keeps the timers that a handler has set on expired state. */
function keepScheduled(runtime: Runtime, turn: Turn): void {
  const draft = turn.draft!;
  const stored = draft.entity.timers;
  const added = draft.timers
    .list()
    .filter((timer) => isOwed(timer) && !stored.some((other) => isSameFiring(other, timer)));
  for (const call of callsOnSameState(turn, added.map(callOf), runtime))
    draft.envelope.parkUnsent(call, error);
}

/** Whether a timer is a user's one-off timer. Repeating ones and those of `ctx.whileConnected` just end. */
export function isOwed({ every, lease, operation }: TimerSetting): boolean {
  return every === undefined && lease === undefined && !isInternalName(operation);
}

function isSameFiring(a: TimerSetting, b: TimerSetting): boolean {
  return a.id === b.id && a.at === b.at;
}

function callOf({ operation, principal = "", input }: TimerSetting) {
  return { handler: operation, principal, input };
}
