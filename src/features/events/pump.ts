/**
 * Updates an entity's event feed on each commit: appends the turn's events, moves events into the
 * outbox up to each follower's flow-control limit, and drops those that are no longer needed.
 */
import { gapEvent } from "../../definition/events.ts";
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { hybridTicksPerMs } from "../../model/time.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { Feed, type StoredEvent } from "../../state/envelope/feed.ts";
import { outboxBytesMax, sendBytes, sendsMax } from "../../state/envelope/outbox.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { TurnServices } from "../../runtime/turns/turn-services.ts";
import {
  enrolOperation,
  followCall,
  followOf,
  followOperation,
  relayFunction,
  tables,
  type Enrol,
} from "./messages.ts";
import { gapOf } from "./read.ts";
import { routesOf, windowOf, type Route } from "./routes.ts";

/**
 * How long events are kept for a following function that this node does not define, because a
 * deploy may be in progress.
 */
const unknownFollowerMs = 24 * 3_600_000;

export interface EventServices extends TurnServices {
  readonly eventWindow: number;
  /**
   * Retention rules of other features. Each returns a hybrid time from which events are kept,
   * regardless of `eventsKept`.
   */
  readonly keepRules: ((turn: Turn) => number)[];
  /**
   * How many events from this node's sources each following function has missed since the node
   * started.
   */
  readonly missedBy: Map<string, number>;
}

/**
 * Appends a turn's events to the feed, forwards what fits into the outbox, and drops old events. It
 * runs just before the commit.
 */
export function pump(turn: Turn, services: EventServices): void {
  const draft = turn.draft!;
  const { feed, emitted } = draft;
  const routes = draft.isFork ? [] : routesOf(turn.request.address, services);
  for (const { follower } of routes) {
    if (!feed.cursors.has(follower)) feed.move(follower, { next: feed.next, after: "" });
  }
  if (!draft.isFork) feed.place(draft.hybridTime, limits.emittedBytesMax);
  const mustWait = draft.isFork || feed.hasUnplaced;
  for (const [index, event] of emitted.entries()) {
    if (mustWait) feed.addUnplaced(event, draft.writer, index);
    else feed.append(event);
  }
  if (draft.isFork) return;
  for (const route of routes) new Delivery(turn, services, route, routes.length).run();
  tellSources(turn, services);
  forgetUnknown(draft, routes);
  const { first } = feed;
  trim(turn, Math.min(...services.keepRules.map((rule) => rule(turn))));
  if (feed.first > first) countMissed(feed, first, services.missedBy);
}

/**
 * Counts, for each follower, the dropped events that it had not received.
 * @param from the number of the first event that was just dropped
 */
function countMissed(feed: Feed, from: number, missedBy: Map<string, number>): void {
  for (const [follower, { next }] of feed.cursors) {
    const count = feed.first - Math.max(from, next);
    if (count > 0) missedBy.set(follower, (missedBy.get(follower) ?? 0) + count);
  }
}

/** Whether an entity's feed has pending work that an extra commit could do now. */
export function needsPump(
  entity: Entity,
  address: EntityAddress,
  services: EventServices,
): boolean {
  const feed = new Feed(entity.feedIfAny);
  if (feed.hasUnplaced) return true;
  if (!feed.isNeeded) return false;
  if (!feed.isEmpty(tables.untold) && windowToSources(entity, services).isHalfEmpty) return true;
  return routesOf(address, services).some(({ follower, isQuarantined }, _, { length }) => {
    if (isQuarantined) return false;
    const isBehind =
      (feed.cursors.get(follower)?.next ?? feed.next) < feed.next ||
      !feed.isEmpty(tables.enrolments(follower));
    return isBehind && new Window(entity.outbox.entries, follower, length, services).isHalfEmpty;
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
  { values }: TurnServices,
  followed: Readonly<Record<EntityName, string>>,
): void {
  const draft = turn.draft!;
  for (const [source, token] of Object.entries(followed)) {
    const call = followCall(source, followOf(turn.request.address, token, true), values);
    if (draft.canSend(call)) draft.send(call);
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
  for (const source of feed.keys(tables.untold, windowToSources(draft, services).room)) {
    const follow = followOf(turn.request.address, feed.get(tables.untold, source) as string, true);
    const call = followCall(source, follow, services.values);
    if (!draft.canSend(call)) return;
    draft.send(call);
    feed.remove(tables.untold, source);
  }
}

/**
 * Returns the share of the outbox for renewing subscriptions: at most a quarter, which leaves room
 * for events and sends.
 */
function windowToSources({ outbox }: Pick<Entity, "outbox">, services: EventServices): Window {
  return new Window(outbox.entries, followOperation, 2, services);
}

/**
 * Limits the event deliveries that one follower may have in an outbox. Events may use half of the
 * outbox, divided equally among the followers.
 */
class Window {
  readonly #countMax: number;
  readonly #bytesMax: number;
  #count = 0;
  #bytes = 0;

  constructor(
    outbox: readonly SendRequest[],
    follower: string,
    followerCount: number,
    { eventWindow }: EventServices,
  ) {
    this.#countMax = Math.min(eventWindow, Math.ceil(sendsMax / 2 / followerCount));
    this.#bytesMax = outboxBytesMax / 2 / followerCount;
    for (const call of outbox) if (windowOf(call) === follower) this.add(call);
  }

  /** How many more calls fit into this share of the outbox. */
  get room(): number {
    return this.#bytes < this.#bytesMax ? Math.max(0, this.#countMax - this.#count) : 0;
  }

  get isHalfEmpty(): boolean {
    return this.#count <= this.#countMax / 2 && this.#bytes <= this.#bytesMax / 2;
  }

  add(call: SendRequest): void {
    this.#count += 1;
    this.#bytes += sendBytes(call);
  }
}

/** Moves events from the feed into the outbox for one following function, within one commit. */
class Delivery {
  readonly #turn: Turn;
  readonly #services: EventServices;
  readonly #route: Route;
  readonly #draft: Draft;
  readonly #window: Window;

  constructor(turn: Turn, services: EventServices, route: Route, followerCount: number) {
    this.#turn = turn;
    this.#services = services;
    this.#route = route;
    this.#draft = turn.draft!;
    this.#window = new Window(this.#draft.outbox.entries, route.follower, followerCount, services);
  }

  run(): void {
    const { feed } = this.#draft;
    const { follower } = this.#route;
    this.#enrol();
    if (this.#route.isQuarantined || !feed.isEmpty(tables.enrolments(follower))) return;
    while (this.#window.room > 0 && this.#passNext());
  }

  #enrol(): void {
    const { feed, hybridTime } = this.#draft;
    const { follower } = this.#route;
    const waiting = tables.enrolments(follower);
    for (const [index, member] of feed.keys(waiting, this.#window.room).entries()) {
      const [key, from] = feed.get(waiting, member) as readonly [string, number];
      const id = `${hybridTime}.${index}`;
      const input = this.#services.values.encode([
        this.#turn.name,
        member,
        from,
        id,
      ] satisfies Enrol);
      if (!this.#send({ functionName: relayFunction, key, operation: enrolOperation, input }))
        return;
      feed.remove(waiting, member);
      feed.set(tables.relays(follower), key, id);
    }
  }

  /** Forwards the follower's next event. Returns false if there is none, or it has to wait. */
  #passNext(): boolean {
    const { feed } = this.#draft;
    const { follower } = this.#route;
    const { next, after } = feed.cursors.get(follower)!;
    if (next >= feed.next) return false;
    const gap = feed.get(tables.gaps, follower) as Uint8Array | undefined;
    const event = gap === undefined ? feed.event(next) : { ...gapStandIn, data: gap };
    if (event === undefined) return this.#skip(next);
    const { principal, trace } = event;
    const behalf = { ...(principal && { principal }), ...(trace && { trace }) };
    const calls = this.#route.calls(feed, event, next);
    for (const recipient of [...calls.keys()].filter((name) => name > after).sort()) {
      if (!this.#send({ ...calls.get(recipient)!(), ...behalf })) return false;
      feed.move(follower, { next, after: recipient });
    }
    if (gap !== undefined) feed.remove(tables.gaps, follower);
    feed.move(follower, { next: next + 1, after: "" });
    return true;
  }

  /**
   * Moves a follower past events that were dropped before it got them. If the follower handles gap
   * events (notices of missed events), it gets one such notice instead of its whole backlog.
   */
  #skip(from: number): boolean {
    const { feed } = this.#draft;
    const { follower, hearsGaps } = this.#route;
    const { values, platform } = this.#services;
    // A gap carries the state as of the last event, so it must not include a handler's changes.
    if (hearsGaps && (!this.#turn.operation.isInternal || feed.hasUnplaced)) return false;
    const missed = (hearsGaps ? feed.next : feed.first) - from;
    const fields = { source: this.#turn.name, follower, missed };
    platform.logger.warn("a follower is too far behind, and misses events", fields);
    feed.move(follower, { next: hearsGaps ? feed.next - 1 : feed.first, after: "" });
    if (hearsGaps)
      feed.set(tables.gaps, follower, values.encode(gapOf(this.#turn, missed, values)));
    return true;
  }

  #send(call: SendRequest): boolean {
    if (this.#window.room === 0 || !this.#draft.canSend(call)) return false;
    this.#draft.send(call);
    this.#window.add(call);
    return true;
  }
}

const gapStandIn: Omit<StoredEvent, "data"> = {
  type: gapEvent,
  stamp: 0,
  principal: "",
  trace: "",
};

function forgetUnknown({ feed, hybridTime }: Draft, routes: readonly Route[]): void {
  for (const [name, { next }] of feed.cursors) {
    if (next >= feed.next || routes.some(({ follower }) => follower === name)) continue;
    const since = feed.stampOf(next) ?? 0;
    if (since > hybridTime - unknownFollowerMs * hybridTicksPerMs) continue;
    feed.move(name, undefined);
    feed.remove(tables.gaps, name);
  }
}

function trim({ draft, operation }: Turn, heldSince: number): void {
  const { feed, hybridTime } = draft!;
  const { eventsKept = limits.eventsKeptDefault, eventsKeptMs = Infinity } =
    operation.function.settings;
  const keptFrom = feed.next - (operation.function.name === relayFunction ? 0 : eventsKept);
  const keptSince = hybridTime - eventsKeptMs * hybridTicksPerMs;
  const { firstAwaited } = feed;
  const isSpare = (number: number): boolean =>
    number < firstAwaited &&
    feed.stampOf(number)! < heldSince &&
    (number < keptFrom || feed.stampOf(number)! < keptSince);
  while (feed.bytes > limits.feedBytesMax || isSpare(feed.first)) feed.dropFirst();
}
