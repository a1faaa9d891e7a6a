/**
 * Keeps one failed call for each follower that has missed events, unless its function follows `gap`.
 * Further losses are added to that call, until somebody discards it.
 */
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import { isoTime } from "../../platform/iso-time.ts";
import { turnError } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { TurnServices } from "../../runtime/turns/turn-services.ts";
import type { Draft } from "../../state/draft.ts";
import type { Feed } from "../../state/envelope/feed.ts";
import type { SendId } from "../../state/envelope/send.ts";
import { followersOf } from "./declared.ts";
import { missedEventsOperation, relayFunction, tables, type MissedEvents } from "./messages.ts";
import { Queues } from "./queues.ts";
import { isOfGap, type Route, type RouteServices } from "./routes.ts";

/** This leaves room in a commit for its other sends. The feed driver continues with the rest. */
const reportsPerCommit = 256;

/** Whether a feed has dropped events of which it has yet to tell an operator. */
export function hasUnreported(feed: Feed, route: Route, services: RouteServices): boolean {
  if (acceptsLoss(feed, route, services)) return false;
  if ((feed.cursors.get(route.follower)?.next ?? feed.first) < feed.first) return true;
  const queues = new Queues(feed, route.follower);
  return queues.targets().some((target) => queues.missedBy(target) > 0);
}

/** Whether a following function has chosen to get a gap event in place of what it misses. */
export function acceptsLoss(feed: Feed, route: Route, { registry }: RouteServices): boolean {
  const source = feed.get(tables.source, "") as EntityName | undefined;
  if (source === undefined) return route.hearsGaps;
  const followers = followersOf(registry, splitEntityName(source).functionName);
  return followers.get(route.follower)?.some(isOfGap) === true;
}

/** Turns the losses that a feed has counted into failed calls, so that the followers can go on. */
export function reportMissed(turn: Turn, routes: readonly Route[], services: RouteServices): void {
  const draft = turn.draft!;
  const { feed } = draft;
  const losing = routes.filter((route) => hasUnreported(feed, route, services));
  if (losing.length === 0) return;
  const reports = new Reports(draft, services);
  for (const { follower } of losing) {
    const { next } = feed.cursors.get(follower)!;
    // Which keys these events were for is not known, nor which keys are behind a relay.
    let unassignedCount = Math.max(0, feed.first - next);
    if (unassignedCount > 0) feed.move(follower, { next: feed.first, after: "" });
    const queues = new Queues(feed, follower);
    for (const target of queues.targets()) {
      const count = queues.missedBy(target);
      if (count === 0 || reports.count >= reportsPerCommit) continue;
      if (splitEntityName(target).functionName === relayFunction) unassignedCount += count;
      else reports.add(target, count, queues.peek(target)?.[1] ?? feed.first);
      queues.setMissed(target, 0);
    }
    if (unassignedCount > 0) reports.add(follower, unassignedCount, feed.first);
  }
}

/** Refuses the retry of such a call, which thereby stays listed. */
export function refuseRetry(_: Draft, turn: Turn, { values }: TurnServices): never {
  const missed = values.decode(turn.request.input) as MissedEvents;
  throw turn.refuse(turnError(turn, "failed_precondition", textOf(missed)));
}

/** The failed calls of one commit, each of which replaces the earlier one for the same follower. */
class Reports {
  count = 0;
  readonly #draft: Draft;
  readonly #values: RouteServices["values"];
  readonly #earlier = new Map<string, readonly [SendId, MissedEvents]>();

  constructor(draft: Draft, { values }: RouteServices) {
    this.#draft = draft;
    this.#values = values;
    for (const send of draft.outbox.parked.sends) {
      if (send.operation !== missedEventsOperation) continue;
      const missed = values.decode(send.input) as MissedEvents;
      this.#earlier.set(missed.follower, [send, missed]);
    }
  }

  /** @param next the number of an event that is later than all missed ones */
  add(follower: string, count: number, next: number): void {
    const draft = this.#draft;
    const { feed, entity, hybridTime } = draft;
    const [id, earlier] = this.#earlier.get(follower) ?? [];
    const missed: MissedEvents = {
      follower,
      source: (feed.get(tables.source, "") as EntityName | undefined) ?? entity.name,
      count: count + (earlier?.count ?? 0),
      until: Math.ceil(hybridTimeToMs(feed.event(next)?.stamp ?? hybridTime)),
    };
    const target = splitEntityName(isKey(follower) ? follower : entity.name);
    const input = this.#values.encode(missed);
    const error = { code: "failed_precondition", message: textOf(missed) };
    if (id !== undefined) draft.envelope.discardFailed(id);
    draft.envelope.parkUnsent({ ...target, operation: missedEventsOperation, input }, error);
    this.count += 1;
  }
}

function textOf({ follower, source, count, until }: MissedEvents): string {
  const [who, amount] = isKey(follower)
    ? [follower, count]
    : [`the keys of ${follower} that follow`, `up to ${count}`];
  const what = `missed ${amount} events of ${source} up to ${isoTime(until)}`;
  return `${who} fell too far behind, and ${what}; they are gone, so make up for them and discard this`;
}

function isKey(follower: string): boolean {
  return follower.includes("/");
}
