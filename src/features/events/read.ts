/** Reads an entity's events in pages. A reader whose next events are gone gets a gap event. */
import { isRecord } from "../../definition/checks/options.ts";
import { gapEvent, type EntityEvent, type EventPage } from "../../definition/events.ts";
import { LatticeError } from "../../model/error.ts";
import { hybridTicksPerMs, hybridTimeToMs } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import { Entity } from "../../state/entity.ts";
import { eventBytes, type Feed } from "../../state/envelope/feed.ts";
import type { Draft } from "../../state/draft.ts";
import { DataError } from "../../model/data-error.ts";
import { watchedOf } from "../../state/plain.ts";
import { broughtUp } from "../migration/migration.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { ValueCodec } from "../../runtime/turns/turn-services.ts";
import { cursorOf, parseCursor } from "./cursor.ts";
import { eventNamesOf } from "./declared.ts";
import { firstReadable } from "./deletion.ts";
import type { EventServices } from "./services.ts";

/** A page of events ends as soon as it reaches this size. */
const pageBytes = 256 * 1024;
const gapStateBytesMax = 512 * 1024;

/**
 * Returns one page of an entity's events.
 * @param after a cursor; "now" for only the newest event; `undefined` to start at the oldest; or
 *   `{ task, after }` for the output of one task
 * @throws LatticeError `invalid_argument`; `unavailable` for a moment after a merge
 */
export function readEvents(turn: Turn, after: unknown, services: EventServices): EventPage {
  const page = pageAfter(turn, after, services);
  if (page.events.length > 0) return page;
  return { ...page, to: services.starts.added(turn.request.address.name, page.to) };
}

function pageAfter(turn: Turn, after: unknown, services: EventServices): EventPage {
  const { values, starts } = services;
  const { feed, hybridTime } = turn.draft!;
  const { name, settings } = turn.operation.function;
  if (eventNamesOf(turn.operation.function).length === 0)
    throw new LatticeError("invalid_argument", `${name} declares no events`);
  if (isRecord(after)) return services.readTaskOutput!(turn, after, starts);
  // Older events stay in the feed for a while, or for as long as a follower needs them.
  const kept = feed.firstSince(hybridTime - (settings.eventsKeptMs ?? Infinity) * hybridTicksPerMs);
  const position = parseCursor(after);
  const first = Math.max(kept, firstReadable(turn, position, starts));
  if (position === undefined)
    return pageOf(feed, after === "now" ? Math.max(first, feed.next - 1) : first, values);
  const { number, stamp } = position;
  const isKnown = feed.stampOf(number) === stamp;
  if (isKnown && number + 1 >= first) return pageOf(feed, number + 1, values);
  // The state is ahead of the feed.
  if (feed.hasUnplaced) throw new LatticeError("unavailable", "events are being merged: try again");
  const isOfThisFeed = isKnown || wasDropped(feed, number, stamp);
  const data = gapOf(turn, isOfThisFeed ? feed.next - 1 - number : null, values);
  const cursor = cursorOf(feed, feed.next - 1);
  const gap = { type: gapEvent, data, at: hybridTimeToMs(hybridTime), cursor };
  return { from: after as string, to: cursor, events: [gap], hasMore: false };
}

/**
 * Builds a gap event's data: the number of missed events, and the state unless it is too large or
 * cannot be read. The turn must not have changed the state.
 */
export function gapOf(
  { draft, operation }: Turn,
  missed: number | null,
  values: ValueCodec,
): Value {
  const { entity, hybridTime } = draft!;
  const hasExpired = entity.hasExpired(hybridTimeToMs(hybridTime));
  const visible = hasExpired ? Entity.create(entity.name) : entity;
  const state = stateOf(visible, operation.function);
  const fits = state !== undefined && values.encode(state).length <= gapStateBytesMax;
  return fits ? { missed, state } : { missed };
}

/**
 * Returns an entity's migrated state. So that events keep flowing, it returns the stored state if
 * `migrate` fails, and `undefined` if a schema rejects a value.
 */
function stateOf(entity: Entity, registered: RegisteredFunction): Value | undefined {
  let migrated: Draft | undefined;
  try {
    migrated = broughtUp(entity, registered);
  } catch {
    // Calls and watches of the key report the failure.
    return undefined;
  }
  try {
    return (migrated?.plain() ?? watchedOf(entity, registered.shape)) as Value;
  } catch (error) {
    if (DataError.is(error)) return undefined;
    throw error;
  }
}

/** Returns the page that starts at the event `first`, with only the events of `task` if given. */
export function pageOf(feed: Feed, first: number, values: ValueCodec, task?: string): EventPage {
  const events: EntityEvent[] = [];
  let next = first;
  for (let bytes = 0; next < feed.next && bytes < pageBytes; next++) {
    const event = feed.event(next)!;
    if (task !== undefined && event.task?.[0] !== task) continue;
    const data = event.data.length === 0 ? undefined : values.decode(event.data);
    const at = hybridTimeToMs(event.stamp);
    events.push({ type: event.type, data, at, cursor: cursorOf(feed, next) });
    bytes += eventBytes(event);
  }
  const hasMore = next < feed.next;
  return { from: cursorOf(feed, first - 1), to: cursorOf(feed, next - 1), events, hasMore };
}

function wasDropped(feed: Feed, number: number, stamp: number): boolean {
  return number < feed.first - 1 && (number === 0 || stamp >= feed.beganAt);
}
