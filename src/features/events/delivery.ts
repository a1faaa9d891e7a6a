/** Moves events from a feed into its outbox for one following function, within one commit. */
import { gapEvent } from "../../definition/events.ts";
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import type { StoredEvent } from "../../state/envelope/feed.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import {
  enrolOperation,
  missedOperation,
  relayFunction,
  tables,
  twinOfRelay,
  type Enrol,
  type Enrolment,
  type Missed,
} from "./messages.ts";
import { acceptsLoss } from "./missed-events.ts";
import { Queues } from "./queues.ts";
import { gapOf } from "./read.ts";
import { gapWith, type Recipient, type Route } from "./routes.ts";
import type { EventServices } from "./services.ts";
import type { Window } from "./window.ts";

/** These limits keep a commit short. The feed driver continues with the rest. */
const setAsidePerCommit = 2_048;
const enrolmentsPerCommit = 128;

export class Delivery {
  hasSent = false;
  readonly #turn: Turn;
  readonly #services: EventServices;
  readonly #route: Route;
  readonly #draft: Draft;
  readonly #window: Window;
  readonly #queues: Queues;
  #setAsideCount = 0;
  /** Whether a call did not fit into this commit. */
  #isFull = false;

  constructor(turn: Turn, services: EventServices, route: Route, window: Window) {
    this.#turn = turn;
    this.#services = services;
    this.#route = route;
    this.#draft = turn.draft!;
    this.#window = window;
    this.#queues = new Queues(this.#draft.feed, route.follower);
  }

  /** Moves the follower's cursor as far as the window allows. */
  advance(): void {
    const { feed } = this.#draft;
    const { follower } = this.#route;
    this.#enrol();
    if (this.#route.isQuarantined || !feed.isEmpty(tables.enrolments(follower))) return;
    while (this.#window.room > 0 && this.#passNext());
  }

  /**
   * Sends what was set aside to the keys that have room again. The turn must not have changed the
   * state, which gap events carry.
   */
  catchUp(): void {
    if (this.#route.isQuarantined) return;
    for (const target of this.#queues.targets()) {
      if (this.#isFull) return;
      if (!canCatchUp(target, this.#queues, this.#window)) continue;
      if (this.#queues.missedBy(target) > 0) this.#closeGap(target);
      if (this.#queues.missedBy(target) > 0) continue;
      while (this.#window.admits(target) && this.#passQueued(target));
    }
  }

  #enrol(): void {
    const { feed, hybridTime } = this.#draft;
    const { follower } = this.#route;
    const [waiting, relays] = [tables.enrolments(follower), tables.relays(follower)];
    for (const [index, member] of feed
      .keys(waiting, Math.min(this.#window.room, enrolmentsPerCommit))
      .entries()) {
      const [key, from, ...renewal] = feed.get(waiting, member) as Enrolment;
      const id = `${hybridTime}.${index}`;
      const source = this.#turn.name;
      const inputs = new Map<string, Enrol>([[key, [source, member, from, id, false, ...renewal]]]);
      const twin = twinOfRelay(key, member);
      if (twin !== undefined && feed.get(relays, twin) !== undefined)
        inputs.set(twin, [source, member, 0, id, from > 0]);
      const calls = Array.from(inputs, ([relay, enrol]) => {
        const input = this.#services.values.encode(enrol);
        return { functionName: relayFunction, key: relay, operation: enrolOperation, input };
      });
      if (!this.#send(...calls)) return;
      feed.remove(waiting, member);
      for (const relay of inputs.keys()) feed.set(relays, relay, id);
    }
  }

  /** Forwards the follower's next event. Returns false if there is none, or it has to wait. */
  #passNext(): boolean {
    const { feed } = this.#draft;
    const { follower } = this.#route;
    const { next, after } = feed.cursors.get(follower)!;
    if (next >= feed.next) return false;
    const gap = feed.get(tables.gaps, follower) as Uint8Array | undefined;
    if (gap === undefined && next < feed.first) return this.#skip(next);
    const event = gap === undefined ? feed.event(next)! : gapWith(gap);
    const recipients = this.#route.recipients(feed, event, next);
    for (const name of [...recipients.keys()].filter((other) => other > after).sort()) {
      if (!this.#pass(recipients.get(name)!, event, next)) return false;
      feed.move(follower, { next, after: name });
    }
    if (gap !== undefined) feed.remove(tables.gaps, follower);
    feed.move(follower, { next: next + 1, after: "" });
    return true;
  }

  /** Sends an event to one recipient, or sets it aside. Returns false if it has to wait. */
  #pass(recipient: Recipient, event: StoredEvent, number: number): boolean {
    const { target, via } = recipient;
    const isBehind = this.#queues.has(target);
    if (event.type === gapEvent) {
      // The state in a gap event replaces all earlier events.
      if (isBehind) this.#queues.remove(target);
    } else if (isBehind || !this.#window.admits(target)) {
      if (this.#queues.isFull || this.#setAsideCount++ >= setAsidePerCommit) return false;
      this.#queues.push(target, via, number);
      return true;
    }
    return this.#send(this.#route.call(recipient, event, number));
  }

  /** Sends the oldest event of a key's queue. Returns false if there is none, or it has to wait. */
  #passQueued(target: EntityName): boolean {
    const run = this.#queues.peek(target);
    if (run === undefined) return false;
    const [via, number] = run;
    const event = this.#draft.feed.event(number);
    if (event && !this.#send(this.#route.call({ target, via }, event, number))) return false;
    this.#queues.shift(target);
    return true;
  }

  /**
   * Lets a key continue after it has missed events: with a gap event in place of its queue if it is
   * a recipient of that event, and otherwise with the rest of its queue. If its function does not
   * follow `gap`, it waits for `reportMissed`.
   */
  #closeGap(target: EntityName): void {
    const { feed } = this.#draft;
    const { values } = this.#services;
    const [route, queues] = [this.#route, this.#queues];
    if (!acceptsLoss(feed, route, this.#services)) return;
    if (this.#turn.request.address.functionName === relayFunction) return this.#askForGap(target);
    // The state includes every event, so none may be passed to the key afterwards.
    if (feed.hasUnplaced || feed.cursors.get(route.follower)!.next < feed.next) return;
    const gap = gapWith(values.encode(gapOf(this.#turn, queues.lagOf(target), values)));
    const calls = [...route.recipients(feed, gap, feed.next - 1).values()]
      .filter((recipient) => recipient.target === target)
      .map((recipient) => route.call(recipient, gap, feed.next - 1));
    if (calls.length === 0) queues.setMissed(target, 0);
    else if (this.#send(...calls)) queues.remove(target);
  }

  /** Asks a relay's source for a gap event, because only the source has the state. */
  #askForGap(target: EntityName): void {
    const source = this.#draft.feed.get(tables.source, "") as EntityName;
    const { key } = this.#turn.request.address;
    const input = this.#services.values.encode([key, target] satisfies Missed);
    if (this.#send({ ...splitEntityName(source), operation: missedOperation, input }))
      this.#queues.setMissed(target, this.#queues.missedBy(target), true);
  }

  /**
   * Moves a follower past events that were dropped before it got them. If the follower handles gap
   * events (notices of missed events), it gets one such notice instead of its whole backlog.
   * Otherwise it waits for `reportMissed`.
   */
  #skip(from: number): boolean {
    const { feed } = this.#draft;
    const { follower, hearsGaps } = this.#route;
    const { values } = this.#services;
    if (!acceptsLoss(feed, this.#route, this.#services)) return false;
    // A gap carries the state as of the last event, so it must not include a handler's changes.
    if (hearsGaps && (!this.#turn.operation.isInternal || feed.hasUnplaced)) return false;
    const missed = feed.next - from;
    feed.move(follower, { next: hearsGaps ? feed.next - 1 : feed.first, after: "" });
    if (hearsGaps)
      feed.set(tables.gaps, follower, values.encode(gapOf(this.#turn, missed, values)));
    return true;
  }

  /** Sends all of the calls or none, and returns whether it has sent them. */
  #send(...calls: readonly SendRequest[]): boolean {
    this.#isFull = this.#window.room === 0 || !this.#draft.envelope.canSend(...calls);
    if (this.#isFull) return false;
    for (const call of calls) {
      this.#draft.envelope.send(call);
      this.#window.add(call);
    }
    this.hasSent = true;
    return true;
  }
}

/** Whether a key that is behind has enough room in the window to be worth a commit. */
export function canCatchUp(target: EntityName, queues: Queues, window: Window): boolean {
  return window.admits(target, 1 / 2) && !queues.awaitsGap(target);
}
