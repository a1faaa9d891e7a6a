/**
 * The notes in which a partition holds the open work of its keys: the sends of one commit, an intent, or a
 * decision. Each begins with the name of its key and a tag. This is a stored format.
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { MalformedBytes } from "../../codec/malformed.ts";
import type { EntityName } from "../../model/ids.ts";
import type { Intent } from "../envelope/ledger.ts";
import type { OutboxEntry } from "../envelope/outbox.ts";
import { readSends, writeSends } from "./send-bytes.ts";

export type NoteContents =
  | { readonly type: "sends"; readonly entries: readonly OutboxEntry[] }
  | { readonly type: "intent"; readonly intent: Intent }
  | { readonly type: "decision"; readonly attempt: string; readonly keys: readonly EntityName[] };

const tags = { sends: 1, intent: 2, decision: 3 } as const;
const none: readonly never[] = [];
const to = new ByteWriter(32 * 1024);

export function encodeSendNote(sender: EntityName, entries: readonly OutboxEntry[]): Uint8Array {
  to.string(sender);
  to.u8(tags.sends);
  writeSends(to, { entries, failed: none });
  return to.take();
}

export function encodeIntentNote(key: EntityName, intent: Intent): Uint8Array {
  to.string(key);
  to.u8(tags.intent);
  to.string(intent.attempt);
  to.string(intent.decider);
  to.varint(intent.incarnation);
  to.varint(intent.commits.length);
  for (const { writer, sequence, delta } of intent.commits) {
    to.varint(writer);
    to.varint(sequence);
    to.bytes(delta);
  }
  return to.take();
}

/** @param keys the keys that have the attempt's intents */
export function encodeDecisionNote(
  decider: EntityName,
  attempt: string,
  keys: readonly EntityName[],
): Uint8Array {
  to.string(decider);
  to.u8(tags.decision);
  to.string(attempt);
  to.varint(keys.length);
  for (const key of keys) to.string(key);
  return to.take();
}

/** @throws MalformedBytes */
export function decodeNote(bytes: Uint8Array): NoteContents {
  const from = new ByteReader(bytes);
  const text = (): string => from.string(from.remaining);
  const many = <T>(read: () => T): T[] => Array.from({ length: from.count(Infinity, 1) }, read);
  const entity = text();
  switch (from.u8()) {
    case tags.sends:
      return { type: "sends", entries: readSends(from).entries };
    case tags.intent: {
      const head = { attempt: text(), decider: text(), incarnation: from.varint() };
      const commits = many(() => ({
        entity,
        writer: from.varint(),
        sequence: from.varint(),
        delta: from.bytes(),
      }));
      return { type: "intent", intent: { ...head, commits } };
    }
    case tags.decision:
      return { type: "decision", attempt: text(), keys: many(text) };
    default:
      throw new MalformedBytes("has a note of an unknown kind");
  }
}

export const isSendNote = (bytes: Uint8Array): boolean => tagOf(bytes) === tags.sends;
export const isIntentNote = (bytes: Uint8Array): boolean => tagOf(bytes) === tags.intent;

function tagOf(bytes: Uint8Array): number {
  const from = new ByteReader(bytes);
  from.bytes();
  return from.u8();
}
