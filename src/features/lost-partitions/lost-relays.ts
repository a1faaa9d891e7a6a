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
import type { Settlement } from "./settlement.ts";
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
 * do, and keeps their events as a failed send to each member. It lets the calls through for which it has no room.
 */
export async function parkDoubtful(
  runtime: Runtime,
  staged: Staged,
  [relay, doubtful]: readonly [EntityName, readonly RelayCall[]],
  settlement: Settlement,
): Promise<void> {
  const error = new LatticeError(
    "unavailable",
    "it was on its way when its owners were lost, and may have arrived: check the target, then retry or discard it",
  );
  const calls = doubtful.toReversed();
  const reserve = settlement.roomAt(staged.find(relay));
  let toPark: SendRequest[] = [];
  let hasRoom = true;
  await staged.changeInSteps(relay, (draft) => {
    const call = toPark.length === 0 ? calls.pop() : undefined;
    if (call !== undefined && isNew(draft, call)) {
      const deliveries = deliveriesOf(runtime, draft, call);
      // A record stands for all earlier calls too, so none may follow a call that is let through.
      hasRoom &&= reserve(deliveries);
      if (hasRoom) {
        record(draft, call);
        toPark = deliveries;
      } else for (const delivery of deliveries) settlement.overflow.add(delivery);
    }
    for (const delivery of toPark.splice(0, parkedAtOnce))
      draft.envelope.parkUnsent(delivery, error);
    return calls.length + toPark.length === 0;
  });
}

/** A relay that was saved with a call's record was saved with its event, which is settled like any other. */
function isNew({ entity }: Draft, [caller, number]: RelayCall): boolean {
  return entity.dedupe.lookup(caller, { number, path: "" }, noneSettled).type === "new";
}

function record(draft: Draft, [caller, number, data, principal]: RelayCall): void {
  draft.recordNote({
    caller,
    number,
    path: "",
    ...noneSettled,
    until: hybridTimeToMs(draft.hybridTime) + untoldSendMs,
    digest: callDigest(messages.relayOperation, data, principal),
    outcome: okOutcome(new Uint8Array(0)),
  });
}

/** Returns the calls that a call's event would become at its relay. */
function deliveriesOf(runtime: Runtime, draft: Draft, call: RelayCall): SendRequest[] {
  const [, , data, principal, trace] = call;
  const event = { type: "", data, stamp: draft.hybridTime, principal, trace };
  const route = routesOf(runtime.addresses.ofName(draft.entity.name), runtime)[0]!;
  const recipients = route.recipients(draft.feed, event, 0).values();
  return Array.from(recipients, (recipient) => route.call(recipient, event, 0));
}
