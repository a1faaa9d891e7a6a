/** The calls by which events get from their source to its followers. Only nodes make them. */
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import { partitionOf } from "../../ring/partition.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { ValueCodec } from "../../runtime/turns/turn-services.ts";

/**
 * The function name of relays, the internal keys that fan events out to followers. It has no
 * definition.
 */
export const relayFunction = "latticework.relay";
/** The maximum number of relays that one event source has for each following function. */
const relaysMax = 32;

/**
 * The prefix of the handler name when a source delivers an event directly to a key. The call's
 * input is the event's data.
 */
export const onPrefix = "(on)";

/**
 * The mark of a `ctx.follow` by a key that follows the source already. Calls that releases up to
 * 0.7.0 have stored lack it.
 */
type Renewal = readonly [] | readonly [isRenewal: true];

/** The call by which a follower subscribes to an event source, or unsubscribes. */
export const followOperation = "(follow)";
export type Follow = readonly [
  follower: EntityName,
  token: string,
  relay: number,
  joins: boolean,
  ...renewal: Renewal,
];

/** A subscription that its source has yet to send to the relay. The fields are those of `Enrol`. */
export type Enrolment = readonly [relayKey: string, from: number, ...renewal: Renewal];

/**
 * The call by which a source adds a follower to a relay. Its `from` is the number of the follower's
 * first event, or 0 to remove the follower. A follower that `moves` to another relay first gets the
 * events that wait for it. Releases up to 0.5.0 leave that field out. The `from` of a renewal is
 * not where its subscription began, which matters if the relay is lost.
 */
export const enrolOperation = "(enrol)";
export type Enrol = readonly [
  source: EntityName,
  member: string,
  from: number,
  id: string,
  moves: boolean,
  ...renewal: Renewal,
];

/**
 * The `from` of a follower that gets every event that reaches its relay. It replaces an earlier
 * `from`, because a source that was loaded from the bucket uses numbers again.
 */
export const fromTheStart = 1;

/**
 * The call by which an event relay tells its source that it has no followers left. It names the
 * last `Enrol` (subscription change) that the relay applied, so that the source can ignore it if it
 * has sent a later one.
 */
export const vacantOperation = "(vacant)";
export type Vacant = readonly [relayKey: string, id: string];

/** The call by which a source passes an event to a relay. */
export const relayOperation = "(relay)";
export type Relayed = readonly [
  source: EntityName,
  handler: string,
  number: number,
  data: Uint8Array,
];

/** The prefix of the handler name when a relay delivers an event to a follower. */
export const heardPrefix = "(heard)";
export type Heard = readonly [source: EntityName, token: string, data: Uint8Array];

/** The call by which a relay tells its source that a follower has missed events. */
export const missedOperation = "(missed)";
export type Missed = readonly [relayKey: string, follower: EntityName];

/**
 * A source's answer to `Missed`. It names the follower's handlers of the gap event, if any, and has
 * that event's data as of all events below the number `next`.
 */
export const gapOperation = "(gap)";
export type Gap = readonly [
  follower: EntityName,
  handlers: readonly string[],
  next: number,
  data: Value,
];

/**
 * A call from a source to itself, for an event whose recipients could not be computed.
 * It tries again, and otherwise fails like any send, so the event is kept for redelivery.
 */
export const rerouteOperation = "(reroute)";
export type Reroute = readonly [
  follower: string,
  handler: string,
  subscription: number,
  type: string,
  data: Uint8Array,
];

/**
 * The failed call that stands for the events which a follower has missed. It is never delivered
 * successfully, because the events are gone.
 */
export const missedEventsOperation = "(missed-events)";
export type MissedEvents = {
  /** The key that has missed them, or its function if that cannot be told. */
  readonly follower: string;
  readonly source: EntityName;
  readonly count: number;
  /** They were all emitted up to this time, in milliseconds since the epoch. */
  readonly until: number;
};

/** The names of the tables that an event feed stores. */
export const tables = {
  /**
   * Names the table in which an event source stores, for each of its relays, the id of the last
   * subscription change (`Enrol`) sent to that relay.
   */
  relays: (follower: string) => `relays ${follower}`,
  /** A source's table of subscriptions not yet sent to their relays, each with its `Enrolment`. */
  enrolments: (follower: string) => `enrolments ${follower}`,
  /**
   * The table in which an event source stores, for each subscribing function, the gap event (a
   * notice of missed events) that is being delivered to it.
   */
  gaps: "gaps",
  /** A relay's table that maps each subscription to the number of its first event. */
  members: "members",
  /** A relay's table with the name of its source, once it has set events aside. */
  source: "source",
  /** A source's table with the size of each function's backlog (`backlog.ts`). */
  backlogs: "backlogs",
  /** The tables of `Queues`. */
  queues: (follower: string) => `queues ${follower}`,
  pages: (follower: string) => `pages ${follower}`,
  /**
   * The table in which a key restored from a backup lists the event sources that it has yet to
   * subscribe to again, each with the subscription's token.
   */
  untold: "untold",
};

/** Returns the name under which a subscription is stored in a feed's tables. */
export function memberOf(token: string, key: string): string {
  return `${token} ${key}`;
}

export function splitMember(member: string): { readonly token: string; readonly key: string } {
  const blank = member.indexOf(" ");
  return { token: member.slice(0, blank), key: member.slice(blank + 1) };
}

export function relayKeyOf(follower: string, feedId: string, relay: number): string {
  return `${follower} ${feedId} ${relay}`;
}

/** Extracts the name of the subscribing function from the key of an event relay. */
export function followerOfRelay(relayKey: string): string {
  return relayKey.slice(0, relayKey.indexOf(" "));
}

/**
 * Makes the token of a new subscription. It ends with the number of its relay, which a restore into
 * another number of partitions so cannot change.
 */
export function newToken(
  services: Pick<Runtime, "routes" | "platform">,
  follower: EntityAddress,
): string {
  return `${services.platform.ids.unique()}.${relayByKey(services, follower)}`;
}

/** The relay that a token names. The tokens of releases up to 0.5.0 name none. */
function relayIn(token: string): number | undefined {
  const [, relay] = token.split(".");
  return relay === undefined ? undefined : Number(relay);
}

/** Picks the same relay as releases up to 0.5.0, which use only 16 in a cluster of 16 partitions. */
function relayByKey({ routes }: Pick<Runtime, "routes">, follower: EntityAddress): number {
  const relayCount = routes.partitionCount === 16 ? 16 : relaysMax;
  return partitionOf(follower.functionName, follower.key, relayCount);
}

/**
 * The other relay in which a subscription may be, if its token names none, after a restore from or
 * into a cluster of 16 partitions.
 */
export function twinOfRelay(relayKey: string, member: string): string | undefined {
  if (relayIn(splitMember(member).token) !== undefined) return undefined;
  return relayKey.replace(/\d+$/, (relay) => String(Number(relay) ^ 16));
}

export function followOf(
  services: Pick<Runtime, "routes">,
  follower: EntityAddress,
  token: string,
  joins: boolean,
): readonly [follower: EntityName, token: string, relay: number, joins: boolean] {
  return [follower.name, token, relayIn(token) ?? relayByKey(services, follower), joins];
}

export function followCall(source: EntityName, follow: Follow, values: ValueCodec): SendRequest {
  return { ...splitEntityName(source), operation: followOperation, input: values.encode(follow) };
}
