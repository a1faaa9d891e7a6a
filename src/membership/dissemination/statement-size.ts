/**
 * Works out how many membership updates fit into one message, from upper bounds on their encoded
 * size. This layer does not encode messages, but must keep each within one control frame.
 */
import { utf8Length } from "../../codec/utf8.ts";
import { limits } from "../../model/limits.ts";
import type { MemberUpdate } from "../../wire/membership-messages.ts";

/**
 * The bytes reserved in a message for everything but its membership updates: type, sequence number,
 * target and frame header.
 */
const overheadBytes = 384;
/** An upper bound on the encoded size of one membership update, excluding its strings. */
const fixedBytes = 50;

/**
 * Tracks the space left in one membership message. Any valid update (see `isSound`) fits into an
 * empty message.
 */
export class MessageRoom {
  #bytesLeft = limits.controlMessageBytesMax - overheadBytes;

  /** Reserves space in the message for a membership update. Returns false if it does not fit. */
  take({ id, address, zone, from }: MemberUpdate): boolean {
    const texts = utf8Length(id) + utf8Length(address) + utf8Length(zone) + utf8Length(from);
    const bytesLeft = this.#bytesLeft - fixedBytes - texts;
    if (bytesLeft < 0) return false;
    this.#bytesLeft = bytesLeft;
    return true;
  }
}

/**
 * Splits membership updates into batches that each fit into one message. An empty list gives one
 * empty batch.
 */
export function splitStatements(
  statements: readonly MemberUpdate[],
): readonly (readonly MemberUpdate[])[] {
  let room = new MessageRoom();
  let part: MemberUpdate[] = [];
  const parts = [part];
  for (const statement of statements) {
    if (!room.take(statement)) {
      room = new MessageRoom();
      room.take(statement);
      part = [];
      parts.push(part);
    }
    part.push(statement);
  }
  return parts;
}
