/** The note that holds the sends of one commit while they are in the partition's log. This is a stored format. */
import { ByteReader } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { MalformedBytes } from "../../codec/malformed.ts";
import type { EntityName } from "../../model/ids.ts";
import type { OutboxEntry } from "../envelope/outbox.ts";
import { readSends, writeSends } from "./send-bytes.ts";

/** Follows the sender's name, and tells this kind of note from later ones. */
const sendsTag = 1;
const none: readonly never[] = [];
const to = new ByteWriter(32 * 1024);

export function encodeSendNote(sender: EntityName, entries: readonly OutboxEntry[]): Uint8Array {
  to.string(sender);
  to.u8(sendsTag);
  writeSends(to, { entries, failed: none });
  return to.take();
}

/** @throws MalformedBytes */
export function sendsInNote(bytes: Uint8Array): readonly OutboxEntry[] {
  const from = new ByteReader(bytes);
  from.bytes();
  if (from.u8() !== sendsTag) throw new MalformedBytes("has a note of an unknown kind");
  return readSends(from).entries;
}
