/** Serves the internal calls of `messages.ts`, and the calls that read events. */
import { gapEvent } from "../../definition/events.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName, splitEntityName, type EntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { denial, isGranted, type Principal } from "../../model/principal.ts";
import { eventsOperation } from "../../model/readings.ts";
import type { Value } from "../../model/value.ts";
import { ofNodes } from "../../runtime/clients/access.ts";
import {
  draftOperation,
  type InternalOperation,
  type NamedCall,
  type TurnOperation,
} from "../../runtime/operations.ts";
import type { Registry } from "../../runtime/registry/registry.ts";
import type { Draft } from "../../state/draft.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { TurnServices } from "../../runtime/turns/turn-services.ts";
import { leave } from "./context.ts";
import { followersOf } from "./declared.ts";
import * as messages from "./messages.ts";
import {
  tables,
  type Enrol,
  type Enrolment,
  type Follow,
  type Gap,
  type Heard,
  type Missed,
  type Relayed,
  type Vacant,
} from "./messages.ts";
import { refuseRetry } from "./missed-events.ts";
import { Queues } from "./queues.ts";
import { gapOf, readEvents } from "./read.ts";
import { restoreMember } from "./resubscribe.ts";
import { reroute } from "./routes.ts";
import type { EventServices } from "./services.ts";

/**
 * The maximum number of pending subscriptions to one entity's events. A subscription is pending
 * until it is registered with a relay, which fans the events out.
 */
export const enrolmentsMax = 65_536;

/** A relay refuses further events while more than this many bytes wait at its cursor. */
const relayBytesMax = limits.feedBytesMax / 32;

type Step = (draft: Draft, turn: Turn, services: TurnServices) => unknown;

export function eventOperations(services: EventServices): Record<string, InternalOperation> {
  const { registry } = services;
  const step = (run: Step): TurnOperation =>
    draftOperation(registry, (draft, turn) => run(draft, turn, services));
  const toHandler = (prefix: string): TurnOperation => ({
    runsOn: "turn",
    isPrefix: true,
    resolve: ({ address, operation }) =>
      registry.operation(address.functionName, operation.slice(prefix.length)),
  });
  const read = (_: Draft, turn: Turn): unknown =>
    readEvents(turn, inputOf(turn, services), services);
  return {
    [messages.onPrefix]: toHandler(messages.onPrefix),
    [messages.heardPrefix]: toHandler(messages.heardPrefix),
    [messages.followOperation]: step(follow),
    [messages.enrolOperation]: step(enrol),
    [messages.vacantOperation]: step(vacant),
    [messages.relayOperation]: step(relay),
    [messages.missedOperation]: step(answerMissed),
    [messages.missedEventsOperation]: step(refuseRetry),
    [messages.rerouteOperation]: step(reroute),
    [messages.gapOperation]: step(passGap),
    [eventsOperation]: {
      ...draftOperation(registry, read, { isQuery: true }),
      authorize: (call, principal) => checkReader(registry, call, principal),
    },
  };
}

/**
 * Unpacks a relayed event's source and data for its handler. If the key no longer follows that
 * source, the handler is skipped and the source is notified.
 */
export function unwrapEvent(turn: Turn, services: EventServices): void {
  if (!turn.request.operation.startsWith(messages.heardPrefix)) return;
  const [source, token, data] = inputOf(turn, services) as Heard;
  const follows = turn.draft!.followed.get(source) === token;
  turn.relayed = { from: source, input: follows ? data : undefined };
  if (!follows) leave(turn, services, source, token);
}

/** Checks that a principal may read a key's events. @throws LatticeError `permission_denied` */
export function checkReader(
  registry: Registry,
  call: Pick<NamedCall, "functionName" | "key">,
  principal: Principal,
): void {
  const { functionName, key } = call;
  if (!isGranted(principal, "watch", functionName, key)) {
    throw denial(principal, "watch", functionName, key);
  }
  if (registry.showsState(functionName) || principal === ofNodes) return;
  const message = `clients cannot read the events of ${functionName}: it needs watchState: true`;
  throw new LatticeError("permission_denied", message, { function: functionName });
}

function follow(draft: Draft, turn: Turn, services: TurnServices): void {
  const [follower, token, relay, joins, ...renewal] = inputOf(turn, services) as Follow;
  const { functionName, key } = splitEntityName(follower);
  const { feed } = draft;
  const [table, member] = [tables.enrolments(functionName), messages.memberOf(token, key)];
  if (joins && feed.get(table, member) !== undefined) return;
  if (joins && feed.sizeOf(table) >= enrolmentsMax) {
    const message = `${turn.name}: too many keys have just begun to follow it: try again later`;
    throw new LatticeError("overloaded", message);
  }
  feed.set(table, member, [
    messages.relayKeyOf(functionName, feed.id, relay),
    joins ? feed.next : 0,
    ...renewal,
  ] satisfies Enrolment);
}

function enrol(draft: Draft, turn: Turn, services: TurnServices): void {
  const [source, member, from, id, moves] = inputOf(turn, services) as Enrol;
  const { feed } = draft;
  if (moves && isOwed(draft, turn, member))
    throw new LatticeError(
      "overloaded",
      `${turn.name}: a follower cannot be moved until it has received its earlier events`,
    );
  // The relay is marked as deleted, so that it is removed once its feed is no longer needed.
  draft.delete();
  if (from === 0) removeMember(draft, turn, member);
  else if (from === messages.fromTheStart)
    restoreMember(draft, turn.request.address.key, member, from);
  else if (feed.get(tables.members, member) === undefined) feed.set(tables.members, member, from);
  if (!feed.isEmpty(tables.members)) return;
  feed.remove(tables.source, "");
  const input = services.values.encode([turn.request.address.key, id] satisfies Vacant);
  draft.envelope.send({ ...splitEntityName(source), operation: messages.vacantOperation, input });
}

/** Whether a relay holds events that it has yet to send to a subscription. */
function isOwed({ feed }: Draft, turn: Turn, member: string): boolean {
  if (feed.get(tables.members, member) === undefined) return false;
  const follower = messages.followerOfRelay(turn.request.address.key);
  const target = entityName(follower, messages.splitMember(member).key);
  const isBehind = (feed.cursors.get(follower)?.next ?? Infinity) < feed.next;
  return isBehind || new Queues(feed, follower).has(target);
}

/** Removes a subscription from a relay, with the events that were set aside for it. */
function removeMember({ feed }: Draft, turn: Turn, member: string): void {
  const follower = messages.followerOfRelay(turn.request.address.key);
  const { token, key } = messages.splitMember(member);
  const [queues, target] = [new Queues(feed, follower), entityName(follower, key)];
  feed.remove(tables.members, member);
  for (let run = queues.peek(target); run?.[0] === token; run = queues.peek(target)) {
    queues.shift(target, run[2]);
  }
}

function vacant({ feed }: Draft, turn: Turn, services: TurnServices): void {
  const [relayKey, id] = inputOf(turn, services) as Vacant;
  const table = tables.relays(messages.followerOfRelay(relayKey));
  if (feed.get(table, relayKey) === id) feed.remove(table, relayKey);
}

function relay(draft: Draft, turn: Turn, services: TurnServices): void {
  const { feed } = draft;
  const { input, metadata } = turn.request;
  if (feed.bytes > relayBytesMax) {
    throw new LatticeError(
      "overloaded",
      `${turn.name}: too many events are waiting to be delivered to its followers`,
    );
  }
  if (feed.asideBytes > 0 && feed.isEmpty(tables.source) && !feed.isEmpty(tables.members)) {
    feed.set(tables.source, "", (inputOf(turn, services) as Relayed)[0]);
  }
  const { principal, trace } = metadata;
  draft.envelope.emit({
    type: "",
    data: Uint8Array.from(input),
    stamp: draft.hybridTime,
    principal,
    trace,
  });
}

/** Sends a source's state to a relay, for a follower that has missed events there. */
function answerMissed(draft: Draft, turn: Turn, services: TurnServices): void {
  const { registry, values } = services;
  const { next, hasUnplaced } = draft.feed;
  if (hasUnplaced) throw new LatticeError("unavailable", "events are being merged: try again");
  const [key, follower] = inputOf(turn, services) as Missed;
  const followers = followersOf(registry, turn.request.address.functionName);
  const handlers = (followers.get(messages.followerOfRelay(key)) ?? [])
    .filter(({ event, recipients }) => event.name === gapEvent && recipients === undefined)
    .map(({ handler }) => handler);
  const data = handlers.length === 0 ? null : gapOf(turn, null, values);
  const input = values.encode([follower, handlers, next, data] satisfies Gap);
  draft.envelope.send({
    functionName: messages.relayFunction,
    key,
    operation: messages.gapOperation,
    input,
  });
}

/**
 * Gives a follower a gap event in place of its queue at a relay. The source's calls arrive in order,
 * so the relay has no event yet that is newer than the state.
 */
function passGap(draft: Draft, turn: Turn, services: TurnServices): void {
  const { values } = services;
  const { feed } = draft;
  const [follower, handlers, next, gap] = inputOf(turn, services) as Gap;
  const { functionName, key } = splitEntityName(follower);
  const queues = new Queues(feed, functionName);
  const source = feed.get(tables.source, "") as EntityName | undefined;
  if (queues.missedBy(follower) === 0) return;
  if (handlers.length === 0 || source === undefined) return queues.setMissed(follower, 0);
  const data = values.encode({ ...(gap as object), missed: queues.lagOf(follower) });
  queues.remove(follower);
  for (const member of feed.keys(tables.members)) {
    const { token, key: memberKey } = messages.splitMember(member);
    if (memberKey !== key) continue;
    feed.set(tables.members, member, next);
    const input = values.encode([source, token, data] satisfies Heard);
    for (const handler of handlers) {
      draft.envelope.send({ functionName, key, operation: messages.heardPrefix + handler, input });
    }
  }
}

function inputOf({ request: { input } }: Turn, { values }: TurnServices): Value | undefined {
  return input.length === 0 ? undefined : values.decode(input);
}
