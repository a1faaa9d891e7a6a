/**
 * Converts the entities of a cluster snapshot to backup entries. Each entry holds the encoded
 * entity, plus the facts that a restore needs before decoding it.
 */
import { LatticeError } from "../../model/error.ts";
import { splitEntityName } from "../../model/ids.ts";
import { outboxCaller, outboxSender } from "../../runtime/outbox/outbox-caller.ts";
import { isUnended } from "../../runtime/turns/call-records.ts";
import { timersField } from "../../state/crdt/field-tag.ts";
import type { Entity } from "../../state/entity.ts";
import type { CallName } from "../../state/envelope/call-record.ts";
import { Feed } from "../../state/envelope/feed.ts";
import { restorableImageOf } from "./key-size.ts";
import type { ImageEntry } from "./state-entry.ts";

/**
 * Returns the backup entry of an entity, or `undefined` if it has nothing worth restoring.
 * @param watermark records of calls that expired before this time are ignored
 * @param now the cluster's time
 * @throws LatticeError `failed_precondition` for a key that a restore has not filled yet
 */
export function cutEntryOf(
  entity: Entity,
  watermark: number,
  now = watermark,
): ImageEntry | undefined {
  const { name, outbox } = entity;
  checkWhole(entity);
  const records = entity.dedupe.records(watermark);
  const awaited = records.filter((record) => isSend(record.caller) || isUnended(record, now));
  const receipts = [...new Set(awaited.map(({ caller }) => caller))];
  // Only background work and calls with an idempotency key are still retried after a restore.
  const mayComeAgain = receipts.length > 0 || records.some(hasIdempotencyKey);
  if (!holdsSomething(entity) && !mayComeAgain) return undefined;
  const sends = [...new Set(outbox.entries.map(({ writer }) => outboxCaller(name, writer)))];
  const { functionName, key } = splitEntityName(name);
  return {
    function: functionName,
    key,
    image: restorableImageOf(entity),
    ...(sends.length > 0 && { pendingSends: outbox.entries.length, sends }),
    ...(receipts.length > 0 && { receipts }),
    ...(isActive(entity) && { active: true }),
    ...(entity.contents.tableBytes > 0 && { tables: true }),
  };
}

function hasIdempotencyKey({ number }: CallName): boolean {
  return number === 0;
}

/** Whether the entity holds anything besides deduplication records. */
function holdsSomething({ stateBytes, outbox, feedIfAny, ledgerIfAny }: Entity): boolean {
  if (outbox.failedCount > 0 || ledgerIfAny !== undefined) return true;
  return stateBytes + outbox.entries.length > 0 || feedIfAny !== undefined;
}

/** Whether the entity may call other keys without being called, for example from a timer. */
export function isActive(entity: Entity): boolean {
  const { outbox, contents, expireAt = Infinity, feedIfAny, hasTasks } = entity;
  if (outbox.entries.length > 0 || expireAt < Infinity || hasTasks) return true;
  if (entity.ledgerIfAny !== undefined) return true;
  return contents.get(timersField) !== undefined || new Feed(feedIfAny).isNeeded;
}

/** Why a placeholder cannot be used, and what to do about it. */
export const stillReserved =
  "is still being restored, imported or rewound; if that was interrupted, finish it with " +
  "latticework state restore --resume, or repeat the import or the rewind";

/** @throws LatticeError `failed_precondition` for a placeholder, which may hold part of a key */
export function checkWhole(entity: Entity): void {
  if (entity.isReserved)
    throw new LatticeError("failed_precondition", `${entity.name} ${stillReserved}`);
}

/**
 * Whether a caller id belongs to an entity's outbox. Such ids are used by one-way calls (sends),
 * and by the `ctx.get` calls made while handling them.
 */
export function isSend(caller: string): boolean {
  return outboxSender(caller) !== undefined;
}
