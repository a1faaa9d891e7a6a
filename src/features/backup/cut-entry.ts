/** An entity of a cut as an entry of a backup, with what a restore has to know before it reads images. */
import { LatticeError } from "../../model/error.ts";
import { splitEntityName } from "../../model/ids.ts";
import { outboxCaller, outboxSender } from "../../runtime/outbox/outbox-caller.ts";
import { reservedField, timersField } from "../../state/crdt/field-tag.ts";
import type { Entity } from "../../state/entity.ts";
import type { CallName } from "../../state/envelope/call-record.ts";
import { Feed } from "../../state/envelope/feed.ts";
import { restorableImageOf } from "./key-size.ts";
import type { ImageEntry } from "./state-entry.ts";

/**
 * `undefined` if nothing of it is needed.
 * @param watermark of its partition
 * @throws LatticeError `failed_precondition` for a key that a restore has not filled
 */
export function cutEntryOf(entity: Entity, watermark: number): ImageEntry | undefined {
  const { name, outbox } = entity;
  if (isReserved(entity)) {
    const way = "finish it with latticework state restore --resume";
    throw new LatticeError("failed_precondition", `${name} is still being restored: ${way}`);
  }
  const records = entity.dedupe.records(watermark);
  const receipts = [...new Set(records.map(({ caller }) => caller))].filter(isSend);
  // Other calls than these are not repeated for as long as a restore takes.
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
  };
}

function hasIdempotencyKey({ number }: CallName): boolean {
  return number === 0;
}

/** Whether it has more than records of calls. */
function holdsSomething({ stateBytes, outbox, feedIfAny }: Entity): boolean {
  return stateBytes + outbox.entries.length + outbox.failed.length > 0 || feedIfAny !== undefined;
}

/** Whether it may call other keys without being called. */
export function isActive(entity: Entity): boolean {
  const { outbox, contents, expireAt = Infinity, feedIfAny, hasTasks } = entity;
  if (outbox.entries.length > 0 || expireAt < Infinity || hasTasks) return true;
  return contents.get(timersField) !== undefined || new Feed(feedIfAny).isNeeded;
}

/** Whether it only keeps the place of a key that a restore has yet to fill. */
export function isReserved({ contents }: Entity): boolean {
  return contents.get(reservedField) !== undefined;
}

/** Whether this caller's calls are sends, or asks of their handlers. */
export function isSend(caller: string): boolean {
  return outboxSender(caller) !== undefined;
}
