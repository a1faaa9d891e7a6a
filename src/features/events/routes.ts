/** Turns an entity's events into calls to each function that follows it. */
import { gapEvent, type Subscription } from "../../definition/events.ts";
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
   * Returns the calls that deliver an event, keyed by recipient name. The names must be stable,
   * because a delivery that takes several commits resumes after the last name that it sent to.
   */
  calls(feed: Feed, event: StoredEvent, number: number): ReadonlyMap<string, () => SendRequest>;
}

export function routesOf(address: EntityAddress, services: RouteServices): readonly Route[] {
  if (address.functionName === relayFunction) return [relayRoute(address, services)];
  const followers = followersOf(services.registry, address.functionName);
  return [...followers].map((follower) => sourceRoute(address, follower, services));
}

/**
 * Returns the name of the outbox quota (flow-control window) that a call counts toward. That is the
 * receiving function's name for an event, `followOperation` for a subscription, and `undefined` for
 * any other call.
 */
export function windowOf({ functionName, key, operation }: SendRequest): string | undefined {
  if (functionName === relayFunction) return messages.followerOfRelay(key);
  if (operation === messages.followOperation) return operation;
  const isEvent =
    operation.startsWith(messages.onPrefix) || operation.startsWith(messages.heardPrefix);
  return isEvent ? functionName : undefined;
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
    calls(feed, { type, data }, number) {
      const calls = new Map<string, () => SendRequest>();
      for (const subscription of subscriptions.filter(({ event }) => event.name === type)) {
        const { handler, recipients } = subscription;
        const toKey = {
          functionName: follower,
          operation: messages.onPrefix + handler,
          input: data,
        };
        for (const key of userCode.watch(site, () =>
          keysOf(subscription, data, source, services),
        )) {
          calls.set(`${handler} ${key}`, () => ({ ...toKey, key }));
        }
        if (recipients !== undefined) continue;
        const input = services.values.encode([
          source.name,
          handler,
          number,
          data,
        ] satisfies Relayed);
        const toRelay = { functionName: relayFunction, operation: messages.relayOperation, input };
        for (const key of feed.keys(tables.relays(follower))) {
          calls.set(`${handler}/${key}`, () => ({ ...toRelay, key }));
        }
      }
      return calls;
    },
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
    calls(feed, event) {
      const [source, handler, number, data] = values.decode(event.data) as Relayed;
      const operation = messages.heardPrefix + handler;
      const calls = new Map<string, () => SendRequest>();
      for (const member of feed.keys(tables.members)) {
        if ((feed.get(tables.members, member) as number) > number) continue;
        calls.set(member, () => {
          const { token, key } = messages.splitMember(member);
          const input = values.encode([source, token, data] satisfies Heard);
          return { functionName: follower, key, operation, input };
        });
      }
      return calls;
    },
  };
}
