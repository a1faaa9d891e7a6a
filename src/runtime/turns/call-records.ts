/** What a key remembers of a protected call, so that a retry is answered as the first run was. */
import type { Acks } from "../../model/acks.ts";
import type { CallName } from "../../model/call-metadata.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Entity } from "../../state/entity.ts";
import type { EndedCall } from "../../state/envelope/call-record.ts";
import type { DedupeLookup } from "../../state/envelope/dedupe.ts";
import { callDigest, okOutcome, type Outcome } from "../../state/envelope/outcome.ts";
import {
  comesUntil,
  endsAheadMsMax,
  isBackgroundAsk,
  renewalMs,
  untoldAskMs,
} from "./retention.ts";
import type { TurnServices } from "./turn-services.ts";
import type { Turn } from "./turn.ts";

/** Ends the path of the record that holds a call's `acks`. No nested call has such a path. */
const acksMark = "!";
/** Begins the names of lasting records. Clients may not use it. */
const lastingMark = "\t";

type Services = Pick<TurnServices, "background">;

/**
 * Returns the record of a turn's call.
 * @param call another name for it, to store a note about the call
 */
export function recordOf(
  turn: Turn,
  outcome: Outcome,
  { background }: Services,
  call: CallName = turn.request.metadata,
): EndedCall {
  const { received, settled, operation, input, metadata } = turn.request;
  const { number, path } = call;
  const isLasting = isBackgroundAsk(call) && background?.keepsRecords === true;
  const caller = isLasting ? lastingName(call.caller, rootOf(turn)) : dedupeName(turn, call);
  const digest = callDigest(operation, input, metadata.principal);
  const until = isLasting ? call.endsAt + untoldAskMs : comesUntil(call);
  return { caller, number, path, received, settled, until, digest, outcome };
}

/** Looks up the record of a turn's call, or a note about it. */
export function findRecord(
  turn: Turn,
  { dedupe }: Entity,
  call: CallName = turn.request.metadata,
): DedupeLookup {
  if (isBackgroundAsk(call)) {
    const known = dedupe.lookup(lastingName(call.caller, rootOf(turn)), call, turn.request);
    if (known.type !== "new") return known;
  }
  return dedupe.lookup(dedupeName(turn, call), call, turn.request);
}

/**
 * Returns the name under which a call is deduplicated: its caller id or its idempotency key. Keys
 * are prefixed so that they collide neither with caller ids nor with other principals' keys.
 */
export function dedupeName(
  { request }: Turn,
  { caller, number }: CallName = request.metadata,
): string {
  if (number !== 0) return caller;
  const { principal } = request.metadata;
  return principal === "" ? `=${caller}` : `=${principal}\n${caller}`;
}

/**
 * Returns the name for the lasting records of the asks below a send or trigger. It includes the key
 * that runs that handler, because only the sends to one key end in the order of their numbers.
 */
export function lastingName(caller: string, root: EntityName): string {
  return `${lastingMark}${caller}\n${root}`;
}

export function isLastingName(name: string): boolean {
  return name.startsWith(lastingMark);
}

/** Whether a record is a lasting one that nothing had ended at the cluster time `now`. */
export function isUnended({ caller, until }: EndedCall, now: number): boolean {
  // A notice leaves a record a few minutes.
  return isLastingName(caller) && until > now + endsAheadMsMax;
}

/** The key whose handler has begun a turn's chain of calls. */
export function rootOf({ name, request }: Turn): EntityName {
  return request.metadata.chain[0] ?? name;
}

/** Returns the record anew if a repeated ask needs it for longer, or under another name. */
export function renewalOf(
  turn: Turn,
  { dedupe }: Entity,
  known: Pick<EndedCall, "outcome" | "until">,
  services: Services,
): EndedCall | undefined {
  if (turn.request.metadata.chain.length === 0 || known.outcome.type !== "ok") return undefined;
  const record = recordOf(turn, known.outcome, services);
  return record.until > known.until + renewalMs || !dedupe.knows(record.caller)
    ? record
    : undefined;
}

/**
 * Returns a second record for a call whose other keys have made its `acks` stricter. A retry runs no
 * handler, so it could not find that out. The record looks like that of a nested call, and ends like one.
 */
export function acksRecordOf(turn: Turn, services: TurnServices): EndedCall {
  const record = recordOf(turn, okOutcome(services.values.encode(turn.acks)), services);
  return { ...record, path: record.path + acksMark };
}

/** Returns the `acks` that the first run of a repeated call has recorded, if it has. */
export function recordedAcks(
  turn: Turn,
  entity: Entity,
  { values }: TurnServices,
): Acks | undefined {
  const { caller, number, path, endsAt } = turn.request.metadata;
  const known = findRecord(turn, entity, { caller, number, path: path + acksMark, endsAt });
  if (known.type !== "hit" || known.outcome.type !== "ok") return undefined;
  return values.decode(known.outcome.value) as Acks;
}
