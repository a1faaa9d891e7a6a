/** Turns an entity's events into calls to each function that follows it. */
import { gapEvent, type Subscription } from "../../definition/events.ts";
import { entityName, splitEntityName, type EntityName } from "../../model/ids.ts";
import { checkKey } from "../../model/names.ts";
import type { Feed, StoredEvent } from "../../state/envelope/feed.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { logThrown } from "../../runtime/turns/turn-failures.ts";
import type { TurnServices } from "../../runtime/turns/turn-services.ts";
import * as messages from "./messages.ts";
import { followersOf } from "./declared.ts";
import { relayFunction, tables, type Heard, type Relayed } from "./messages.ts";

export type RouteServices = Pick<TurnServices, "registry" | "values" | "platform">;

export interface Route {
  /** The name of the function that receives the events. */
  readonly follower: string;
  readonly hearsGaps: boolean;
  /** Whether the code that chooses the recipients is quarantined, so the events must wait. */
  readonly isQuarantined: boolean;
  /**
   * Returns the recipients of an event by name. The names must be stable, because a delivery that
   * takes several commits resumes after the last name that it sent to.
   */
  recipients(feed: Feed, event: StoredEvent, number: number): ReadonlyMap<string, Recipient>;
  /** Builds the call that delivers an event. It runs no code of the user. */
  call(recipient: Recipient, event: StoredEvent, number: number): SendRequest;
}

export interface Recipient {
  /** The following key, or a relay. */
  readonly target: EntityName;
  /** Identifies the subscription: by its handler at a source, and by its token at a relay. */
  readonly via: string;
}

export function routesOf(address: EntityAddress, services: RouteServices): readonly Route[] {
  if (address.functionName === relayFunction) return [relayRoute(address, services)];
  const followers = followersOf(services.registry, address.functionName);
  return [...followers].map((follower) => sourceRoute(address, follower, services));
}

function sourceRoute(
  source: EntityAddress,
  [follower, subscriptions]: readonly [string, readonly Subscription[]],
  services: RouteServices,
): Route {
  const { userCode } = services.registry;
  const site = { entity: source.name, operation: `[route to ${follower}]` } as const;
  return {
    follower,
    isQuarantined: userCode.refusal(site) !== undefined,
    hearsGaps: subscriptions.some(({ event }) => event.name === gapEvent),
    recipients(feed, { type, data }) {
      const all = new Map<string, Recipient>();
      for (const subscription of subscriptions.filter(({ event }) => event.name === type)) {
        const { handler: via, recipients } = subscription;
        const keys = userCode.watch(site, () => keysOf(subscription, data, source, services));
        for (const key of keys)
          all.set(`${via} ${key}`, { target: entityName(follower, key), via });
        if (recipients !== undefined) continue;
        for (const key of feed.keys(tables.relays(follower))) {
          all.set(`${via}/${key}`, { target: entityName(relayFunction, key), via });
        }
      }
      return all;
    },
    call({ target, via }, event, number) {
      const direct = callOf(target, messages.onPrefix + via, event.data, event);
      if (direct.functionName !== relayFunction) return direct;
      const input = services.values.encode([
        source.name,
        via,
        number,
        event.data,
      ] satisfies Relayed);
      return { ...direct, operation: messages.relayOperation, input };
    },
  };
}

function callOf(
  target: EntityName,
  operation: string,
  input: Uint8Array,
  { principal, trace }: StoredEvent,
): SendRequest {
  const { functionName, key } = splitEntityName(target);
  return {
    functionName,
    key,
    operation,
    input,
    ...(principal && { principal }),
    ...(trace && { trace }),
  };
}

/**
 * Returns the keys that a subscription routes an event to. If the follower's code throws, the error
 * is logged and the source is unaffected.
 */
function keysOf(
  { event, handler, recipients }: Subscription,
  data: Uint8Array,
  source: EntityAddress,
  { values, platform }: RouteServices,
): readonly string[] {
  if (recipients === undefined) return [];
  try {
    const value = data.length === 0 ? undefined : values.decode(data);
    const keys = [recipients(value as never, source.key) ?? []].flat();
    for (const key of keys) checkKey(key);
    return keys;
  } catch (error) {
    const what = `${source.name}: no key was found for ${event.name}, so ${handler} misses it`;
    logThrown(platform.logger, what, error);
    return [];
  }
}

function relayRoute(relay: EntityAddress, { values }: RouteServices): Route {
  const follower = messages.followerOfRelay(relay.key);
  return {
    follower,
    hearsGaps: false,
    isQuarantined: false,
    recipients(feed, event) {
      const [, , number] = values.decode(event.data) as Relayed;
      const all = new Map<string, Recipient>();
      for (const member of feed.keys(tables.members)) {
        if ((feed.get(tables.members, member) as number) > number) continue;
        const { token, key } = messages.splitMember(member);
        all.set(member, { target: entityName(follower, key), via: token });
      }
      return all;
    },
    call({ target, via }, event) {
      const [source, handler, , data] = values.decode(event.data) as Relayed;
      const input = values.encode([source, via, data] satisfies Heard);
      return callOf(target, messages.heardPrefix + handler, input, event);
    },
  };
}
