/**
 * Updates an entity's event feed on each commit: appends the turn's events, moves events into the
 * outbox up to each follower's flow-control limit, and drops those that are no longer needed.
 */
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { Entity } from "../../state/entity.ts";
import type { Feed } from "../../state/envelope/feed.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { checkBacklogs, reviewBacklogs } from "./backlog.ts";
import { canCatchUp, Delivery } from "./delivery.ts";
import { followCall, followOf, tables } from "./messages.ts";
import { hasUnreported, reportMissed } from "./missed-events.ts";
import { Queues } from "./queues.ts";
import { trim } from "./retention.ts";
import { routesOf, type Route } from "./routes.ts";
import type { EventServices } from "./services.ts";
import { Window } from "./window.ts";

/**
 * Appends a turn's events to the feed, forwards what fits into the outbox, and drops old events. It
 * runs just before the commit.
 * @param catchesUp whether to visit the keys that are behind, which only the feed driver's turns do
 * @throws LatticeError `overloaded` if the turn's events would add to a full backlog
 */
export function pump(turn: Turn, services: EventServices, catchesUp: boolean): void {
  const draft = turn.draft!;
  const { feed, envelope } = draft;
  const { emitted } = envelope;
  const routes = draft.isFork ? [] : routesOf(turn.request.address, services);
  for (const { follower } of routes) feed.addCursor(follower);
  checkBacklogs(turn, routes);
  if (!draft.isFork) feed.place(draft.hybridTime, limits.emittedBytesMax);
  const mustWait = draft.isFork || feed.hasUnplaced;
  for (const [index, event] of emitted.entries()) {
    if (mustWait) feed.addUnplaced(event, draft.writer, index);
    else feed.append(event);
  }
  if (draft.isFork) return;
  if (catchesUp) reportMissed(turn, routes, services);
  const served: string[] = [];
  for (const route of routes) {
    const window = Window.ofFollower(draft.entity, route.follower, routes.length, services);
    const delivery = new Delivery(turn, services, route, window);
    delivery.advance();
    if (catchesUp) delivery.catchUp();
    if (delivery.hasSent) served.push(route.follower);
  }
  tellSources(turn, services);
  trim(turn, routes, services);
  reviewBacklogs(feed, routes, served);
}

/** Whether an entity's feed has pending work that an extra commit could do now. */
export function needsPump(
  entity: Entity,
  feed: Feed,
  routes: readonly Route[],
  services: EventServices,
): boolean {
  if (feed.hasUnplaced) return true;
  if (!feed.isNeeded) return false;
  if (!feed.isEmpty(tables.untold) && Window.toSources(entity, services).isHalfEmpty) return true;
  if (routes.some((route) => hasUnreported(feed, route, services))) return true;
  return routes.some(({ follower, isQuarantined }) => {
    if (isQuarantined) return false;
    const window = Window.ofFollower(entity, follower, routes.length, services);
    const isBehind =
      (feed.cursors.get(follower)?.next ?? feed.next) < feed.next ||
      !feed.isEmpty(tables.enrolments(follower));
    if (isBehind) return window.room > 0;
    const queues = new Queues(feed, follower);
    return queues.targets().some((target) => canCatchUp(target, queues, window));
  });
}

/**
 * Subscribes a restored key to its event sources again, because backups of format 1 lack the event
 * feeds in which sources store their subscribers. Subscription calls that do not fit into the
 * outbox wait in the key's own feed.
 * @param followed the subscription token for each source
 * @throws LatticeError `unavailable` if calls would have to wait while the key is served without a
 *   majority
 */
export function followAgain(
  turn: Turn,
  services: Pick<EventServices, "values" | "routes">,
  followed: Readonly<Record<EntityName, string>>,
): void {
  const draft = turn.draft!;
  for (const [source, token] of Object.entries(followed)) {
    const follow = followOf(services, turn.request.address, token, true);
    const call = followCall(source, follow, services.values);
    if (draft.envelope.canSend(call)) draft.envelope.send(call);
    else if (!draft.isFork) draft.feed.set(tables.untold, source, token);
    else {
      const message = `${turn.name} follows so many keys that it needs a majority of the owners: try again later`;
      throw new LatticeError("unavailable", message);
    }
  }
}

function tellSources(turn: Turn, services: EventServices): void {
  const draft = turn.draft!;
  const { feed } = draft;
  if (feed.isEmpty(tables.untold)) return;
  for (const source of feed.keys(tables.untold, Window.toSources(draft.entity, services).room)) {
    const follow = followOf(
      services,
      turn.request.address,
      feed.get(tables.untold, source) as string,
      true,
    );
    const call = followCall(source, follow, services.values);
    if (!draft.envelope.canSend(call)) return;
    draft.envelope.send(call);
    feed.remove(tables.untold, source);
  }
}
