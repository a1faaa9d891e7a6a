/**
 * Reads an entity's events in pages. A cursor holds an event's number and timestamp, because
 * numbers repeat when an entity is recreated or a cluster loses its last commits. In that case the
 * reader gets a gap event.
 */
import { isRecord } from "../../definition/checks/options.ts";
import { gapEvent, type EntityEvent, type EventPage } from "../../definition/events.ts";
import { LatticeError } from "../../model/error.ts";
import { shown } from "../../model/shown.ts";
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
import { eventNamesOf } from "./declared.ts";
import type { EventServices } from "./services.ts";

/** A page of events ends as soon as it reaches this size. */
const pageBytes = 256 * 1024;
const gapStateBytesMax = 512 * 1024;
const cursorPattern = /^([0-9a-z]{1,11})\.([0-9a-z]{1,11})$/;

/**
 * Returns one page of an entity's events.
 * @param after a cursor; "now" for only the newest event; `undefined` to start at the oldest; or
 *   `{ task, after }` for the output of one task
 * @throws LatticeError `invalid_argument`; `unavailable` for a moment after a merge
 */
export function readEvents(turn: Turn, after: unknown, services: EventServices): EventPage {
  const { values } = services;
  const { feed, hybridTime } = turn.draft!;
  const { name, settings } = turn.operation.function;
  if (eventNamesOf(turn.operation.function).length === 0)
    throw new LatticeError("invalid_argument", `${name} declares no events`);
  if (isRecord(after)) return services.readTaskOutput!(turn, after);
  const first = firstSince(
    feed,
    hybridTime - (settings.eventsKeptMs ?? Infinity) * hybridTicksPerMs,
  );
  if (after === undefined) return pageOf(feed, first, values);
  if (after === "now") return pageOf(feed, Math.max(first, feed.next - 1), values);
  const { number, stamp } = parseCursor(after);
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

/**
 * Returns the number of the first event whose timestamp is at least `stamp`. Reads start there to
 * skip older events, which stay in the feed for a while, or for as long as a follower needs them.
 */
function firstSince(feed: Feed, stamp: number): number {
  let { first } = feed;
  while (first < feed.next && feed.stampOf(first)! < stamp) first += 1;
  return first;
}

function wasDropped(feed: Feed, number: number, stamp: number): boolean {
  return number < feed.first - 1 && (number === 0 || stamp >= feed.beganAt);
}

function cursorOf(feed: Feed, number: number): string {
  return `${number.toString(36)}.${feed.stampOf(number)!.toString(36)}`;
}

export function parseCursor(cursor: unknown): { readonly number: number; readonly stamp: number } {
  const [, number, stamp] = (typeof cursor === "string" ? cursorPattern.exec(cursor) : null) ?? [];
  if (number === undefined || stamp === undefined) {
    const message = `after must be the cursor of an event or "now", got ${shown(cursor)}`;
    throw new LatticeError("invalid_argument", `events: ${message}`);
  }
  return { number: parseInt(number, 36), stamp: parseInt(stamp, 36) };
}
