/** What runs when one of the calls of `messages.ts` arrives, or that of a reader. */
import { LatticeError } from "../../model/error.ts";
import { splitEntityName } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { eventsOperation } from "../../model/readings.ts";
import type { Value } from "../../model/value.ts";
import type { Draft } from "../../state/draft.ts";
import { internalOperation } from "../../runtime/registry/internal-operation.ts";
import type { RegisteredOperation } from "../../runtime/registry/registry.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { TurnRequest } from "../../runtime/turns/turn-request.ts";
import type { TurnServices } from "../../runtime/turns/turn-services.ts";
import { leave } from "./context.ts";
import * as messages from "./messages.ts";
import { tables, type Enrol, type Follow, type Heard, type Vacant } from "./messages.ts";
import { readEvents } from "./read.ts";

/** A relay takes no events while it has so many bytes of them. */
const relayBytesMax = limits.feedBytesMax / 32;

type Step = (draft: Draft, turn: Turn, services: TurnServices) => unknown;

const steps = new Map<string, Step>([
  [messages.followOperation, follow],
  [messages.enrolOperation, enrol],
  [messages.vacantOperation, vacant],
  [messages.relayOperation, relay],
  [
    eventsOperation,
    (_, turn, services) => readEvents(turn, inputOf(turn, services), services.values),
  ],
]);

/**
 * The operation of a request that names one of these.
 * @throws LatticeError as `Registry.operation` does
 */
export function eventOperation(
  services: TurnServices,
  { address: { functionName }, operation }: TurnRequest,
): RegisteredOperation | undefined {
  const { registry } = services;
  const mark = [messages.onPrefix, messages.heardPrefix].find((own) => operation.startsWith(own));
  if (mark !== undefined) return registry.operation(functionName, operation.slice(mark.length));
  const step = steps.get(operation);
  if (step === undefined) return undefined;
  const run = (draft: Draft, turn: Turn): unknown => step(draft, turn, services);
  const internal = internalOperation(registry, functionName, run, operation);
  return operation === eventsOperation ? { ...internal, isQuery: true } : internal;
}

/**
 * The input of the handler that an event is for; `undefined` if the key follows its source no longer,
 * which the source is then told.
 */
export function eventInput(turn: Turn, services: TurnServices): Uint8Array | undefined {
  if (!turn.request.operation.startsWith(messages.heardPrefix)) return turn.request.input;
  const [source, token, data] = inputOf(turn, services) as Heard;
  if (turn.draft!.followed.get(source) === token) return data;
  leave(turn, services, source, token);
  return undefined;
}

function follow(draft: Draft, turn: Turn, services: TurnServices): void {
  const [follower, token, relay, joins] = inputOf(turn, services) as Follow;
  const { functionName, key } = splitEntityName(follower);
  const { feed } = draft;
  const [table, member] = [tables.enrolments(functionName), messages.memberOf(token, key)];
  if (joins && feed.get(table, member) !== undefined) return;
  if (joins && feed.sizeOf(table) >= limits.enrolmentsMax) {
    const message = `${turn.name}: too many keys have just begun to follow it: try again later`;
    throw new LatticeError("overloaded", message);
  }
  feed.set(table, member, [
    messages.relayKeyOf(functionName, feed.id, relay),
    joins ? feed.next : 0,
  ]);
}

function enrol(draft: Draft, turn: Turn, services: TurnServices): void {
  const [source, member, from, id] = inputOf(turn, services) as Enrol;
  const { feed } = draft;
  // So that it is forgotten, like all that is deleted, once its feed is not needed.
  draft.delete();
  if (from === 0) feed.remove(tables.members, member);
  else if (feed.get(tables.members, member) === undefined) feed.set(tables.members, member, from);
  if (!feed.isEmpty(tables.members)) return;
  const input = services.values.encode([turn.request.address.key, id] satisfies Vacant);
  draft.send({ ...splitEntityName(source), operation: messages.vacantOperation, input });
}

function vacant({ feed }: Draft, turn: Turn, services: TurnServices): void {
  const [relayKey, id] = inputOf(turn, services) as Vacant;
  const table = tables.relays(messages.followerOfRelay(relayKey));
  if (feed.get(table, relayKey) === id) feed.remove(table, relayKey);
}

function relay(draft: Draft, { name, request: { input, metadata } }: Turn): void {
  if (draft.feed.bytes > relayBytesMax) {
    throw new LatticeError("overloaded", `${name}: its followers are behind`);
  }
  const { principal, trace } = metadata;
  draft.emit({ type: "", data: Uint8Array.from(input), stamp: draft.hybridTime, principal, trace });
}

function inputOf({ request: { input } }: Turn, { values }: TurnServices): Value | undefined {
  return input.length === 0 ? undefined : values.decode(input);
}
