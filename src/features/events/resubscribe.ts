/**
 * Writes a subscription back into a source or a relay that has lost it. The follower's token is all
 * that it takes, and writing one that is still there does no harm.
 */
import { entityName, type EntityName } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Draft } from "../../state/draft.ts";
import * as messages from "./messages.ts";
import { fromTheStart, memberOf, tables } from "./messages.ts";
import { Queues } from "./queues.ts";

type Services = Pick<Runtime, "routes" | "addresses">;

/** Returns the key of a subscription's relay, and the subscription's name there. */
export function placeOf(services: Services, feedId: string, follower: EntityName, token: string) {
  const address = services.addresses.ofName(follower);
  const { functionName, key } = address;
  const [, , relay] = messages.followOf(services, address, token, true);
  const relayKey = messages.relayKeyOf(functionName, feedId, relay);
  return { relayKey, member: memberOf(token, key) };
}

/** Makes a source enrol a follower before it passes any further event on. */
export function restoreEnrolment(
  { feed }: Draft,
  services: Services,
  follower: EntityName,
  token: string,
): void {
  const { relayKey, member } = placeOf(services, feed.id, follower, token);
  const functionName = messages.followerOfRelay(relayKey);
  feed.addCursor(functionName);
  feed.set(tables.enrolments(functionName), member, [relayKey, fromTheStart]);
}

/** Makes a relay pass the events from a number on to a member. */
export function restoreMember(
  { feed }: Draft,
  relayKey: string,
  member: string,
  from: number,
): void {
  const functionName = messages.followerOfRelay(relayKey);
  feed.addCursor(functionName);
  feed.set(tables.members, member, from);
  // A source that was lost no longer knows that it was asked for a gap event.
  const queues = new Queues(feed, functionName);
  const target = entityName(functionName, messages.splitMember(member).key);
  if (queues.awaitsGap(target)) queues.setMissed(target, queues.missedBy(target));
}
