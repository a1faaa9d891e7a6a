/**
 * Applies expiry to turns and timers. An expired entity appears empty. `onExpire` runs as a timer
 * derived from the expiry time. Its commit also records that the expiry was handled, so it takes
 * effect only once. A call that arrives before that commit makes `onExpire` run first. Without a
 * majority, no handler runs on an expired entity whose `onExpire`, tasks or timers have yet to end.
 */
import { checkLifetime, expireOperation } from "../../definition/expiry.ts";
import type { LatticeError } from "../../model/error.ts";
import type { EntitySummary } from "../../model/entity-summary.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { writing } from "../../runtime/context/member-checks.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Admission, Hooks } from "../../runtime/hooks.ts";
import { isInternalName } from "../../runtime/registry/internal-name.ts";
import { isOfExpiry } from "../../runtime/turns/age.ts";
import type { TurnOutcome } from "../../runtime/turns/ports.ts";
import { nothing, overloadRetryMs, turnError } from "../../runtime/turns/turn-failures.ts";
import { clusterMs, type TurnServices } from "../../runtime/turns/turn-services.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Entity } from "../../state/entity.ts";
import { noTimers, type EntityTimer } from "../../state/envelope/timers.ts";
import { ageOfTimer, callOfTimer } from "../timers/timer-turn.ts";
import { isOwed } from "./expired-timers.ts";

const empty: Admission = { type: "empty" };

/** @param isAwaited is told of a key whose `onExpire` holds up that of another */
export function expiryInTurns(services: Runtime, isAwaited: (name: EntityName) => void): Hooks {
  return {
    context: {
      expireIn: (turn) => (ms: number) => {
        const { draft } = writing(turn, "expireIn");
        checkLifetime(ms);
        draft!.expiry.set(Math.ceil(clusterMs(services) + ms));
      },
    },
    admit: (turn, entity, { degraded, confirmed }) => {
      if (entity.expireAt === undefined || isInternalName(turn.operation.name)) return undefined;
      if (!entity.hasExpired(services.expiryNow())) return undefined;
      if (!entity.hasExpired(lockedSince(turn, services))) return undefined;
      if (degraded) return admitOnFork(turn, entity, confirmed);
      const prelude = onExpireBefore(turn, entity);
      if (prelude !== undefined && isOfExpiry(turn)) isAwaited(turn.name);
      return prelude ?? empty;
    },
    // `onExpire` waits for a majority to confirm the term, and would then find its state replaced.
    holdsMerge: (entity) =>
      entity.lapsedAt === 0 &&
      entity.hasExpired(services.expiryNow()) &&
      hasOnExpire(entity.name, services),
    ifUsed: {
      by: ({ settings }) => settings.ttlMs !== undefined,
      beforeCommit: ({ operation, draft }) => {
        const ttlMs = operation.function.settings.ttlMs!;
        const latestAt =
          operation.isUpkeep === true ? expiryAfter(operation.name, draft!.entity) : Infinity;
        draft!.expiry.keepUntil(Math.min(latestAt, Math.ceil(clusterMs(services) + ttlMs)));
      },
    },
  };
}

/**
 * Refuses a handler without a majority if its write would remove work that only a majority can end.
 * @param confirmed the entity without the commits that a takeover may drop, which may have ended that work
 */
function admitOnFork(turn: Turn, entity: Entity, confirmed = entity): Admission {
  const { isQuery, function: registered } = turn.operation;
  const hasWorkToEnd = (state: Entity): boolean =>
    state.hasTasks ||
    state.timers.some(isOwed) ||
    (registered.operations.has(expireOperation) &&
      state.expiryTimer(expireOperation) !== undefined);
  if (isQuery || !(hasWorkToEnd(entity) || hasWorkToEnd(confirmed))) return empty;
  const why =
    "the key has expired, and its onExpire, tasks or timers must end first, which takes a majority of the owners";
  const error = turnError(turn, "unavailable", `${why}; ${nothing}, try again later`);
  return { type: "refused", error };
}

/** When a turn's transaction has locked its key. As under a running handler, it cannot expire meanwhile. */
function lockedSince({ part, operation, name }: Turn, { turns }: Runtime): number {
  if (part?.isRoot === false) return part.lock?.grantedAt ?? Infinity;
  // Only the stand-in of `ctx.transact` can write a key that is locked.
  return operation.isQuery
    ? Infinity
    : (turns.queues.get(name)?.exclusiveLock?.grantedAt ?? Infinity);
}

/**
 * The latest expiry that an operation of upkeep may leave. It keeps the present one, even if it
 * deletes the state and writes it anew. Only the handler of a job gives one to a key that has none.
 */
function expiryAfter(operation: string, { expireAt }: Entity): number {
  return expireAt ?? (isInternalName(operation) ? 0 : Infinity);
}

/** The timers that an entity still has to run: those that are due before it expires, and `onExpire`. */
export function timersOf(
  entity: Entity,
  timers: readonly EntityTimer[],
  services: TurnServices,
): readonly EntityTimer[] {
  const { expireAt } = entity;
  if (expireAt === undefined) return timers;
  const isOver = timers.length === 0 || entity.hasExpired(clusterMs(services));
  const own = isOver ? noTimers : timers.filter(({ at }) => at < expireAt);
  const last = hasOnExpire(entity.name, services) ? entity.expiryTimer(expireOperation) : undefined;
  return last === undefined ? own : [...own, last];
}

/** Counts what `timersOf` would return for a packed entity. */
export function timerCountOf(
  name: EntityName,
  { expireAt, lapsedAt }: EntitySummary,
  storedCount: number,
  services: TurnServices,
): number {
  if (lapsedAt > 0) return 0;
  return storedCount + (expireAt < Infinity && hasOnExpire(name, services) ? 1 : 0);
}

function hasOnExpire(name: EntityName, { registry }: TurnServices): boolean {
  return registry.hasOperation(splitEntityName(name).functionName, expireOperation);
}

/** Makes `onExpire` run before a call that would recreate an expired entity. */
function onExpireBefore(turn: Turn, entity: Entity): Admission | undefined {
  const { operation, request, hadPrelude } = turn;
  if (operation.isQuery || request.trigger !== undefined || hadPrelude) return undefined;
  if (!operation.function.operations.has(expireOperation)) return undefined;
  const timer = entity.expiryTimer(expireOperation);
  if (timer === undefined) return undefined;
  const call = callOfTimer(timer, ageOfTimer(timer, turn.name));
  return { type: "prelude", call, failure: (end) => expiryFailed(turn, end) };
}

function expiryFailed(turn: Turn, outcome: TurnOutcome): LatticeError {
  const why = `the key has expired, and its onExpire, which comes first, has failed`;
  return turnError(turn, "unavailable", `${why}; ${nothing}, try again`, {
    retryAfterMs: overloadRetryMs,
    ...(outcome.type === "failed" ? { cause: outcome.error } : {}),
  });
}
