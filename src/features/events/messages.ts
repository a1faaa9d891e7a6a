/** The calls by which events get from their source to its followers. Only nodes make them. */
import { splitEntityName, type EntityName } from "../../model/ids.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import type { ValueCodec } from "../../runtime/turns/turn-services.ts";

/** The function of relays, which has no definition. */
export const relayFunction = "latticework.relay";
/** Of one source, for each function that follows it. */
const relaysMax = 32;

/** Before the name of a handler: source → the key that an event names. The input is its data. */
export const onPrefix = "(on)";

/** Follower → source. */
export const followOperation = "(follow)";
export type Follow = readonly [follower: EntityName, token: string, relay: number, joins: boolean];

/** Source → relay. `from` is the first event that the follower gets; 0: it leaves. */
export const enrolOperation = "(enrol)";
export type Enrol = readonly [source: EntityName, member: string, from: number, id: string];

/** Relay → source: nobody is left after the `Enrol` with this id. */
export const vacantOperation = "(vacant)";
export type Vacant = readonly [relayKey: string, id: string];

/** Source → relay. */
export const relayOperation = "(relay)";
export type Relayed = readonly [
  source: EntityName,
  handler: string,
  number: number,
  data: Uint8Array,
];

/** Before the name of a handler: relay → follower. */
export const heardPrefix = "(heard)";
export type Heard = readonly [source: EntityName, token: string, data: Uint8Array];

/** Tables in feeds; those of sources are by the function that follows. */
export const tables = {
  /** Of a source: the key of each relay → the id of the last `Enrol` to it. */
  relays: (follower: string) => `relays ${follower}`,
  /** Of a source: member → [key of the relay, from], until that is sent. */
  enrolments: (follower: string) => `enrolments ${follower}`,
  /** Of a source: function → the data of a gap that is being passed on. */
  gaps: "gaps",
  /** Of a relay: member → from. */
  members: "members",
  /** Of a key that was restored: source → token, until its `Follow` is sent. */
  untold: "untold",
};

/** A subscription in these tables. */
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

/** The function whose keys a relay serves. */
export function followerOfRelay(relayKey: string): string {
  return relayKey.slice(0, relayKey.indexOf(" "));
}

export function followOf(
  { name, partition }: EntityAddress,
  token: string,
  joins: boolean,
): Follow {
  return [name, token, partition % relaysMax, joins];
}

export function followCall(source: EntityName, follow: Follow, values: ValueCodec): SendRequest {
  return { ...splitEntityName(source), operation: followOperation, input: values.encode(follow) };
}
