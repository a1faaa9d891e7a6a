/** Takes undelivered events out of the feed of a key that was loaded from an earlier instant. */
import { limits } from "../../model/limits.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { Feed, type StoredEvent } from "../../state/envelope/feed.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import { tables, type Enrolment } from "./messages.ts";
import { Queues } from "./queues.ts";
import { gapWith, routesOf, type Recipient, type Route, type RouteServices } from "./routes.ts";

type Services = RouteServices & Pick<Runtime, "addresses">;

export interface Choices {
  /** Whether a call stays to be delivered. It must answer alike for all calls to one key. */
  readonly isDue: (call: SendRequest) => boolean;
  /** Whether there is room for a call outside the feed. If so, that call is withdrawn. */
  readonly takes: (call: SendRequest) => boolean;
}

/** The most deliveries that one commit looks at. A commit has room for that many sends. */
const stepsPerCommit = 512;

export function hasBacklog({ feedIfAny }: Entity): boolean {
  return feedIfAny !== undefined && !new Feed(feedIfAny).isIdle;
}

/**
 * Yields the calls that a withdrawal has left to be delivered. The first call of a key's queue stands
 * for the whole queue, and comes with its length.
 */
export function* callsLeft(
  { name, feedIfAny }: Entity,
  services: Services,
): Generator<readonly [call: SendRequest, count: number]> {
  const feed = new Feed(feedIfAny);
  for (const route of routesOf(services.addresses.ofName(name), services)) {
    const queues = new Queues(feed, route.follower);
    for (const target of queues.targets()) {
      const run = queues.peek(target);
      if (run === undefined) continue;
      const [via, number] = run;
      const call = route.call({ target, via }, feed.event(number)!, number);
      yield [call, queues.lagOf(target) - queues.missedBy(target)];
    }
    if (!passesEvents(feed, route)) continue;
    let { next, after } = feed.cursors.get(route.follower)!;
    for (let gap = gapFor(feed, route); next < feed.next; gap = undefined) {
      const event = gap ?? feed.event(next)!;
      for (const [, recipient] of recipientsAfter(after, route.recipients(feed, event, next)))
        yield [route.call(recipient, event, next), 1];
      [next, after] = [Math.max(next + 1, feed.first), ""];
    }
  }
}

/** Takes one commit's share of the waiting events out of delivery, and returns their calls in order. */
export function withdrawBacklog(
  draft: Draft,
  services: Services,
  choices: Choices,
): { readonly calls: readonly SendRequest[]; readonly isDone: boolean } {
  const { feed } = draft;
  const routes = routesOf(services.addresses.ofName(draft.entity.name), services);
  if (feed.hasUnplaced) {
    for (const { follower } of routes) feed.addCursor(follower);
    feed.place(draft.hybridTime, limits.emittedBytesMax);
    return { calls: [], isDone: false };
  }
  const withdrawal = new Withdrawal(feed, choices);
  const isDone = routes.every((route) => withdrawal.ofQueues(route) && withdrawal.atCursor(route));
  return { calls: withdrawal.calls, isDone };
}

/** Its methods return false if they need another commit. */
class Withdrawal {
  readonly calls: SendRequest[] = [];
  readonly #feed: Feed;
  readonly #choices: Choices;
  #stepsLeft = stepsPerCommit;

  constructor(feed: Feed, choices: Choices) {
    this.#feed = feed;
    this.#choices = choices;
  }

  ofQueues(route: Route): boolean {
    const queues = new Queues(this.#feed, route.follower);
    for (const target of queues.targets()) {
      // The answer to a request for a gap event may have come since, so the relay asks again.
      if (queues.awaitsGap(target)) queues.setMissed(target, queues.missedBy(target));
      for (let run = queues.peek(target); run !== undefined; run = queues.peek(target)) {
        const [via, number] = run;
        const event = this.#feed.event(number);
        const call = event && route.call({ target, via }, event, number);
        if (call !== undefined && this.#choices.isDue(call)) break;
        if (this.#stepsLeft <= 0) return false;
        if (call !== undefined && !this.#withdraw(call)) break;
        this.#stepsLeft -= 1;
        queues.shift(target);
      }
    }
    return true;
  }

  /**
   * Moves a follower's cursor to the end, or to the first call for which there is no room. The events
   * that are due go into their keys' queues.
   */
  atCursor(route: Route): boolean {
    const feed = this.#feed;
    const { follower } = route;
    if (!passesEvents(feed, route)) return true;
    if (hasMissed(feed, route)) feed.move(follower, { next: feed.first, after: "" });
    this.#noteNewRelays(follower);
    while (feed.cursors.get(follower)!.next < feed.next) {
      const outcome = this.#takeNext(route);
      if (outcome !== "taken") return outcome === "no room";
    }
    return true;
  }

  /** The relays of the subscriptions that wait to be enrolled are recipients too. */
  #noteNewRelays(follower: string): void {
    const feed = this.#feed;
    const [waiting, relays] = [tables.enrolments(follower), tables.relays(follower)];
    for (const member of feed.keys(waiting)) {
      const [relay] = feed.get(waiting, member) as Enrolment;
      if (feed.get(relays, relay) === undefined) feed.set(relays, relay, "");
    }
  }

  #takeNext(route: Route): "taken" | "no room" | "no steps" {
    const feed = this.#feed;
    const { follower } = route;
    const queues = new Queues(feed, follower);
    const { next, after } = feed.cursors.get(follower)!;
    const gap = gapFor(feed, route);
    const event = gap ?? feed.event(next)!;
    const recipients = route.recipients(feed, event, next);
    for (const [name, recipient] of recipientsAfter(after, recipients)) {
      if (this.#stepsLeft <= 0) return "no steps";
      const { target, via } = recipient;
      const call = route.call(recipient, event, next);
      // A gap event has no number, so no queue can hold it.
      const stays =
        gap === undefined && this.#choices.isDue(call) && queues.hasRoomFor(target, via);
      if (stays) queues.push(target, via, next);
      else if (!this.#withdraw(call)) return "no room";
      this.#stepsLeft -= 1;
      feed.move(follower, { next, after: name });
    }
    if (gap !== undefined) feed.remove(tables.gaps, follower);
    // The events after a gap event may have been dropped while it waited.
    feed.move(follower, { next: Math.max(next + 1, feed.first), after: "" });
    return recipients.size > 0 || this.#stepsLeft-- > 0 ? "taken" : "no steps";
  }

  #withdraw(call: SendRequest): boolean {
    if (!this.#choices.takes(call)) return false;
    this.calls.push(call);
    return true;
  }
}

/** Whether the events behind a follower's cursor are about to be passed on. */
function passesEvents(feed: Feed, route: Route): boolean {
  // Quarantine has kept the events back, and the code that finds their recipients must not run.
  if (!feed.cursors.has(route.follower) || route.isQuarantined) return false;
  // A follower that hears of gaps is about to get the state in place of all events.
  return !(route.hearsGaps && hasMissed(feed, route));
}

/** Whether the event at a follower's cursor has been dropped, and no gap event has taken its place. */
function hasMissed(feed: Feed, route: Route): boolean {
  return feed.cursors.get(route.follower)!.next < feed.first && gapFor(feed, route) === undefined;
}

function gapFor(feed: Feed, { follower }: Route): StoredEvent | undefined {
  const data = feed.get(tables.gaps, follower) as Uint8Array | undefined;
  return data && gapWith(data);
}

function recipientsAfter(
  after: string,
  all: ReadonlyMap<string, Recipient>,
): [string, Recipient][] {
  return [...all].filter(([name]) => name > after).sort(([a], [b]) => (a < b ? -1 : 1));
}
