/**
 * What a surviving source still holds for a lost relay: new subscriptions, and events that the relay
 * may have passed on without the source having learned of it.
 */
import { LatticeError } from "../../model/error.ts";
import type { EntityName } from "../../model/ids.ts";
import { hybridTimeToMs, type HybridTime } from "../../model/time.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { RequestName } from "../../runtime/operations.ts";
import { outboxCaller } from "../../runtime/outbox/outbox-caller.ts";
import { parkCalls } from "../../runtime/outbox/record-failures.ts";
import { ledReplica } from "../../runtime/scheduler/kept-between-steps.ts";
import { untoldSendMs } from "../../runtime/turns/retention.ts";
import type { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { Feed } from "../../state/envelope/feed.ts";
import type { OutboxEntry } from "../../state/envelope/outbox.ts";
import { callDigest, okOutcome } from "../../state/envelope/outcome.ts";
import type { SendRequest } from "../../state/envelope/send.ts";
import * as messages from "../events/messages.ts";
import { routesOf } from "../events/routes.ts";
import type { Staged } from "./staged.ts";

/** Asks the primary of a source what it holds for one of its relays. */
export const heldRequest: RequestName<Question, Held> = "(lost-held)";

interface Question {
  readonly source: EntityName;
  readonly relayKey: string;
  /** Calls that were sent after this time cannot have reached the relay. */
  readonly cutOffAt: HybridTime;
}

interface Held {
  /** The new subscriptions that the relay has yet to confirm, oldest first, each with its first event. */
  readonly starts: readonly (readonly [member: string, from: number])[];
  readonly doubtful: readonly RelayCall[];
}

export type RelayCall = readonly [
  caller: string,
  number: number,
  input: Uint8Array,
  principal: string,
  trace: string,
];

/** The most deliveries that one commit parks. */
const parkedAtOnce = 512;
const noneSettled = { received: 0, settled: 0 };

/** Returns the keys of the relays for which a source holds calls or subscriptions. */
export function awaitedRelays(entity: Entity, feed: Feed): string[] {
  const keys = new Set(relayCallsOf(entity).map(({ key }) => key));
  for (const follower of feed.cursors.keys())
    for (const [, [relayKey]] of enrolmentsIn(feed, follower)) keys.add(relayKey);
  return [...keys];
}

export function heldFor(runtime: Runtime, { source, relayKey, cutOffAt }: Question): Held {
  const entity = ledReplica(runtime, runtime.partitions.partitionOf(source)).glance(source);
  if (entity === undefined) return { starts: [], doubtful: [] };
  const calls = relayCallsOf(entity).filter(({ key }) => key === relayKey);
  const sent = calls
    .filter(({ operation }) => operation === messages.enrolOperation)
    .map(({ input }) => runtime.values.decode(input) as messages.Enrol)
    .map(([, member, from, , , isRenewal]) => ({ member, from, isRenewal }));
  const unsent = enrolmentsIn(new Feed(entity.feedIfAny), messages.followerOfRelay(relayKey))
    .filter(([, [key]]) => key === relayKey)
    .map(([member, [, from, isRenewal]]) => ({ member, from, isRenewal }));
  return {
    starts: [...sent, ...unsent]
      .filter(({ from, isRenewal }) => from > 0 && isRenewal !== true)
      .map(({ member, from }) => [member, from]),
    doubtful: calls
      .filter((call) => call.operation === messages.relayOperation && call.hybridTime <= cutOffAt)
      .map(({ writer, number, input, principal = "", trace = "" }) => {
        return [outboxCaller(source, writer), number, input, principal, trace];
      }),
  };
}

function relayCallsOf({ outbox }: Entity): OutboxEntry[] {
  return outbox.entries.filter(({ functionName }) => functionName === messages.relayFunction);
}

function enrolmentsIn(feed: Feed, follower: string): [string, messages.Enrolment][] {
  const table = messages.tables.enrolments(follower);
  return feed.keys(table).map((member) => [member, feed.get(table, member) as messages.Enrolment]);
}

/**
 * Makes a staged relay remember some calls as if they had arrived, so that it ignores them when they
 * do, and keeps their events as a failed send to each member.
 * @returns the number of those failed sends
 */
export async function parkDoubtful(
  runtime: Runtime,
  staged: Staged,
  relay: EntityName,
  doubtful: readonly RelayCall[],
): Promise<number> {
  const error = new LatticeError(
    "unavailable",
    "it was on its way when its owners were lost, and may have arrived: check the target, then retry or discard it",
  );
  const calls = doubtful.toReversed();
  const deliveries: SendRequest[] = [];
  let count = 0;
  await staged.changeInSteps(relay, (draft) => {
    const call = deliveries.length === 0 ? calls.pop() : undefined;
    if (call !== undefined) for (const one of absorb(runtime, draft, call)) deliveries.push(one);
    const some = deliveries.splice(0, parkedAtOnce);
    if (some.length > 0) parkCalls(draft, some, error);
    count += some.length;
    return calls.length + deliveries.length === 0;
  });
  return count;
}

/** Records a call at its relay, and returns the calls that its event would become. */
function absorb(runtime: Runtime, draft: Draft, call: RelayCall): SendRequest[] {
  const [caller, number, data, principal, trace] = call;
  const { entity, hybridTime } = draft;
  const name = { caller, number, path: "" };
  // A relay that was saved with the record was saved with the event, which is settled like any other.
  if (entity.dedupe.lookup(caller, name, noneSettled).type !== "new") return [];
  draft.recordNote({
    ...name,
    ...noneSettled,
    until: hybridTimeToMs(hybridTime) + untoldSendMs,
    digest: callDigest(messages.relayOperation, data, principal),
    outcome: okOutcome(new Uint8Array(0)),
  });
  const event = { type: "", data, stamp: hybridTime, principal, trace };
  const route = routesOf(runtime.addresses.ofName(entity.name), runtime)[0]!;
  const recipients = route.recipients(draft.feed, event, 0).values();
  return Array.from(recipients, (recipient) => route.call(recipient, event, 0));
}
