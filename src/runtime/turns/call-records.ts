/** What a key remembers of a protected call, so that a retry is answered as the first run was. */
import type { Acks } from "../../model/acks.ts";
import type { Entity } from "../../state/entity.ts";
import type { EndedCall } from "../../state/envelope/call-record.ts";
import { callDigest, okOutcome, type Outcome } from "../../state/envelope/outcome.ts";
import { comesUntil } from "./retention.ts";
import type { ValueCodec } from "./turn-services.ts";
import type { Turn } from "./turn.ts";

/** Ends the path of the record that holds a call's `acks`. No nested call has such a path. */
const acksMark = "!";

export function recordOf(turn: Turn, outcome: Outcome): EndedCall {
  const { request } = turn;
  const { received, settled, operation, input, metadata } = request;
  const { number, path } = metadata;
  const caller = dedupeName(turn);
  const digest = callDigest(operation, input, metadata.principal);
  const until = comesUntil(metadata);
  return { caller, number, path, received, settled, until, digest, outcome };
}

/**
 * Returns the name under which a call is deduplicated: its caller id or its idempotency key. Keys
 * are prefixed so that they collide neither with caller ids nor with other principals' keys.
 */
export function dedupeName({ request }: Turn): string {
  const { caller, number, principal } = request.metadata;
  if (number !== 0) return caller;
  return principal === "" ? `=${caller}` : `=${principal}\n${caller}`;
}

/**
 * Returns a second record for a call whose other keys have made its `acks` stricter. A retry runs no
 * handler, so it could not find that out. The record looks like that of a nested call, and ends like one.
 */
export function acksRecordOf(turn: Turn, values: ValueCodec): EndedCall {
  const record = recordOf(turn, okOutcome(values.encode(turn.acks)));
  return { ...record, path: record.path + acksMark };
}

/** Returns the `acks` that the first run of a repeated call has recorded, if it has. */
export function recordedAcks(turn: Turn, { dedupe }: Entity, values: ValueCodec): Acks | undefined {
  const { number, path } = turn.request.metadata;
  const known = dedupe.lookup(dedupeName(turn), { number, path: path + acksMark }, turn.request);
  if (known.type !== "hit" || known.outcome.type !== "ok") return undefined;
  return values.decode(known.outcome.value) as Acks;
}
