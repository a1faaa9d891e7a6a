/** Turns an entity's events into calls to each function that follows it. */
import { gapEvent, type Subscription } from "../../definition/events.ts";
import { entityName, splitEntityName, type EntityName } from "../../model/ids.ts";
import { checkKey } from "../../model/names.ts";
import type { Feed, StoredEvent } from "../../state/envelope/feed.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import type { EntityAddress } from "../../runtime/turns/entity-address.ts";
import { logThrown } from "../../runtime/turns/turn-failures.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Draft } from "../../state/draft.ts";
import * as messages from "./messages.ts";
import { followersOf } from "./declared.ts";
import { relayFunction, tables, type Heard, type Relayed, type Reroute } from "./messages.ts";
import type { EventServices } from "./services.ts";

export type RouteServices = Pick<EventServices, "registry" | "values" | "platform">;

export interface Route {
  /** The name of the function that receives the events. */
  readonly follower: string;
  readonly hearsGaps: boolean;
  /** The types of the events that are kept until their recipients have them, however long that takes. */
  readonly heldTypes: readonly string[];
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
  const addKeys = (all: Map<string, Recipient>, of: Subscription, event: StoredEvent): void => {
    const { handler: via } = of;
    try {
      for (const key of keysOf(of, event.data, source.key, services))
        all.set(`${via} ${key}`, { target: entityName(follower, key), via });
    } catch (error) {
      if (event.type !== gapEvent) {
        const again = `${messages.rerouteOperation} ${via} ${alike(subscriptions, event.type, via).indexOf(of)}`;
        all.set(again, { target: source.name, via: again });
      } else {
        const what = `${source.name}: no key was found for ${event.type}, so ${via} misses it`;
        logThrown(services.platform.logger, what, error);
      }
    }
  };
  const hearsGaps = subscriptions.some(isOfGap);
  const declared = subscriptions.filter(({ recipients }) => recipients !== undefined);
  return {
    follower,
    isQuarantined: userCode.refusal(site) !== undefined,
    hearsGaps,
    heldTypes: hearsGaps ? [] : declared.map(({ event }) => event.name),
    recipients(feed, event) {
      const all = new Map<string, Recipient>();
      for (const subscription of subscriptions) {
        if (subscription.event.name !== event.type) continue;
        const { handler: via, recipients } = subscription;
        if (recipients !== undefined) {
          userCode.watch(site, () => addKeys(all, subscription, event));
          continue;
        }
        for (const key of feed.keys(tables.relays(follower))) {
          all.set(`${via}/${key}`, { target: entityName(relayFunction, key), via });
        }
      }
      return all;
    },
    call({ target, via }, event, number) {
      if (via.startsWith(messages.rerouteOperation)) {
        const [, handler = "", index] = via.split(" ");
        const input: Reroute = [follower, handler, Number(index), event.type, event.data];
        return callOf(target, messages.rerouteOperation, services.values.encode(input), event);
      }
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

export function isOfGap({ event }: Subscription): boolean {
  return event.name === gapEvent;
}

/** Makes the event that tells a follower of those that it has missed. */
export function gapWith(data: Uint8Array): StoredEvent {
  return { type: gapEvent, data, stamp: 0, principal: "", trace: "" };
}

function callOf(
  target: EntityName,
  operation: string,
  input: Uint8Array,
  { principal, trace }: Pick<StoredEvent, "principal" | "trace">,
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

/** Returns the keys that a subscription routes an event to. Throws what the follower's code throws. */
function keysOf(
  { recipients }: Subscription,
  data: Uint8Array,
  sourceKey: string,
  { values }: Pick<RouteServices, "values">,
): readonly string[] {
  const value = data.length === 0 ? undefined : values.decode(data);
  const found = recipients?.(value as never, sourceKey) ?? [];
  const keys = (Array.isArray(found) ? found : [found]) as readonly string[];
  for (const key of keys) checkKey(key);
  return keys;
}

/** The subscriptions by which a function passes one type of event to one handler. */
function alike(all: readonly Subscription[], type: string, handler: string): Subscription[] {
  return all.filter((one) => one.event.name === type && one.handler === handler);
}

/** Sends an event to the recipients that today's code names (`rerouteOperation`). */
export function reroute(draft: Draft, turn: Turn, services: RouteServices): void {
  const { address, input, metadata } = turn.request;
  const [follower, handler, index, type, data] = services.values.decode(input) as Reroute;
  const subscriptions = followersOf(services.registry, address.functionName).get(follower) ?? [];
  const subscription = alike(subscriptions, type, handler)[index];
  if (subscription === undefined) throw new Error(`${follower}.${handler} does not follow ${type}`);
  for (const key of new Set(keysOf(subscription, data, address.key, services))) {
    draft.envelope.send(
      callOf(entityName(follower, key), messages.onPrefix + handler, data, metadata),
    );
  }
}

function relayRoute(relay: EntityAddress, { values }: RouteServices): Route {
  const follower = messages.followerOfRelay(relay.key);
  return {
    follower,
    hearsGaps: false,
    heldTypes: [],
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
