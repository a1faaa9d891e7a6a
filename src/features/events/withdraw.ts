/** Takes undelivered events out of the feed of a key that was loaded from an earlier instant. */
import type { EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { Feed } from "../../state/envelope/feed.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import { tables, type Enrolment } from "./messages.ts";
import { Queues } from "./queues.ts";
import { gapWith, routesOf, type Route, type RouteServices } from "./routes.ts";

/** The most deliveries that one commit looks at. A commit has room for that many sends. */
const stepsPerCommit = 512;

export function hasBacklog({ feedIfAny }: Entity): boolean {
  return feedIfAny !== undefined && !new Feed(feedIfAny).isIdle;
}

/** Counts the events that a withdrawal has left to be delivered, for each key that gets any. */
export function* countQueued({ feedIfAny }: Entity): Generator<readonly [EntityName, number]> {
  const feed = new Feed(feedIfAny);
  for (const follower of feed.cursors.keys()) {
    const queues = new Queues(feed, follower);
    for (const target of queues.targets())
      yield [target, queues.lagOf(target) - queues.missedBy(target)];
  }
}

/**
 * Takes one commit's share of the waiting events out of delivery, and returns their calls in order.
 * @param isDue whether a call stays to be delivered. It must answer alike for all calls to one key.
 */
export function withdrawBacklog(
  draft: Draft,
  services: RouteServices & Pick<Runtime, "addresses">,
  isDue: (call: SendRequest) => boolean,
): { readonly calls: readonly SendRequest[]; readonly isDone: boolean } {
  const { feed } = draft;
  const routes = routesOf(services.addresses.ofName(draft.entity.name), services);
  if (feed.hasUnplaced) {
    for (const { follower } of routes) feed.addCursor(follower);
    feed.place(draft.hybridTime, limits.emittedBytesMax);
    return { calls: [], isDone: false };
  }
  const withdrawal = new Withdrawal(feed, isDue);
  const isDone = routes.every((route) => withdrawal.ofQueues(route) && withdrawal.atCursor(route));
  return { calls: withdrawal.calls, isDone };
}

/** Its methods return false if they need another commit. */
class Withdrawal {
  readonly calls: SendRequest[] = [];
  readonly #feed: Feed;
  readonly #isDue: (call: SendRequest) => boolean;
  #stepsLeft = stepsPerCommit;

  constructor(feed: Feed, isDue: (call: SendRequest) => boolean) {
    this.#feed = feed;
    this.#isDue = isDue;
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
        if (call !== undefined && this.#isDue(call)) break;
        if (this.#stepsLeft-- <= 0) return false;
        if (call !== undefined) this.calls.push(call);
        queues.shift(target);
      }
    }
    return true;
  }

  /** Moves a follower's cursor to the end. The events that are due go into their keys' queues. */
  atCursor(route: Route): boolean {
    const feed = this.#feed;
    const { follower } = route;
    const cursor = feed.cursors.get(follower);
    // Quarantine has kept the events back, and the code that finds their recipients must not run.
    if (cursor === undefined || route.isQuarantined) return true;
    if (cursor.next < feed.first && feed.get(tables.gaps, follower) === undefined) {
      // The follower is about to get the state in place of all events.
      if (route.hearsGaps) return true;
      feed.move(follower, { next: feed.first, after: "" });
    }
    this.#noteNewRelays(follower);
    while (feed.cursors.get(follower)!.next < feed.next) if (!this.#takeNext(route)) return false;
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

  #takeNext(route: Route): boolean {
    const feed = this.#feed;
    const { follower } = route;
    const queues = new Queues(feed, follower);
    const { next, after } = feed.cursors.get(follower)!;
    const gap = feed.get(tables.gaps, follower) as Uint8Array | undefined;
    const event = gap === undefined ? feed.event(next)! : gapWith(gap);
    const recipients = route.recipients(feed, event, next);
    for (const name of [...recipients.keys()].filter((other) => other > after).sort()) {
      if (this.#stepsLeft-- <= 0) return false;
      const recipient = recipients.get(name)!;
      const call = route.call(recipient, event, next);
      // A gap event has no number, so no queue can hold it.
      const stays = gap === undefined && !queues.isFull && this.#isDue(call);
      if (stays) queues.push(recipient.target, recipient.via, next);
      else this.calls.push(call);
      feed.move(follower, { next, after: name });
    }
    if (gap !== undefined) feed.remove(tables.gaps, follower);
    // The events after a gap event may have been dropped while it waited.
    feed.move(follower, { next: Math.max(next + 1, feed.first), after: "" });
    return recipients.size > 0 || this.#stepsLeft-- > 0;
  }
}
