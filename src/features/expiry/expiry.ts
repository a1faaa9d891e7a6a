/**
 * How turns and timers meet an entity that has a time to expire. From then on nobody sees anything
 * of it. If its function has an `onExpire`, that runs as the turn of a timer which is read off the
 * expiry: its commit notes that the entity has lapsed, so it takes effect once. Whoever calls the
 * entity before that lets it run first (`Turns.expireFirst`).
 */
import { splitEntityName } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { Entity } from "../../state/entity.ts";
import { noTimers, type EntityTimer } from "../../state/envelope/timers.ts";
import { expireOperation, type Registry } from "../../runtime/registry/registry.ts";
import type { TurnServices } from "../../runtime/turns/turn-services.ts";

/** The cluster's time in milliseconds, by which entities expire. */
export function clusterMs({ store, platform }: Pick<TurnServices, "store" | "platform">): number {
  return hybridTimeToMs(store.timeAt(platform.clock.now()));
}

/**
 * The timers that an entity still has to run: those that are due before it expires, and `onExpire`.
 * @param now the cluster's time in milliseconds; asked for only if it may expire
 */
export function timersOf(
  entity: Entity,
  registry: Pick<Registry, "hasOnExpire">,
  now: () => number,
): readonly EntityTimer[] {
  const { timers, expireAt } = entity;
  if (expireAt === undefined) return timers;
  const isOver = timers.length === 0 || expireAt <= now();
  const own = isOver ? noTimers : timers.filter(({ at }) => at < expireAt);
  const { functionName } = splitEntityName(entity.name);
  const last = registry.hasOnExpire(functionName) ? entity.expiryTimer(expireOperation) : undefined;
  return last === undefined ? own : [...own, last];
}
