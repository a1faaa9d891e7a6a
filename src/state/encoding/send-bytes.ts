/**
 * The binary encoding of an outbox's pending and rejected calls, used in entity snapshots and
 * commits.
 */
import type { ByteReader } from "../../codec/byte-reader.ts";
import type { ByteWriter } from "../../codec/byte-writer.ts";
import { oldRefusalsMax } from "../envelope/old-refusals.ts";
import type { OutboxEntry } from "../envelope/outbox.ts";
import {
  ParkedSends,
  type FailedSend,
  type Losses,
  type SendFailure,
} from "../envelope/parked-sends.ts";
import type { TimedSend } from "../envelope/send.ts";
import { readRequest, writeRequest } from "./request-bytes.ts";
import * as scalars from "./scalar-bytes.ts";

/** The calls that await delivery, and an outbox's `OldRefusals`. */
export interface Sends {
  readonly entries: readonly OutboxEntry[];
  readonly failed: readonly FailedSend[];
}

export function writeSends(writer: ByteWriter, { entries, failed }: Sends): void {
  writer.varint(entries.length);
  for (const entry of entries) writeSend(writer, entry);
  writer.varint(failed.length);
  for (const send of failed) {
    writeSend(writer, send);
    writer.string(send.code);
    writer.string(send.message);
  }
}

export function readSends(reader: ByteReader): { entries: OutboxEntry[]; failed: FailedSend[] } {
  const entries: OutboxEntry[] = [];
  for (let left = reader.count(scalars.lengthMax, 1); left > 0; left--) {
    entries.push(readSend(reader));
  }
  const failed: FailedSend[] = [];
  for (let left = reader.count(oldRefusalsMax, 1); left > 0; left--) {
    const send = readSend(reader);
    failed.push({ ...send, code: scalars.readString(reader), message: scalars.readString(reader) });
  }
  return { entries, failed };
}

/**
 * Writes the last section of an entity. An empty section takes no bytes, so that such an entity is
 * encoded as in cluster format 9.
 */
export function writeParked(writer: ByteWriter, { sends, losses }: ParkedSends): void {
  if (sends.count === 0 && losses.total === 0) return;
  writeLosses(writer, losses);
  writer.varint(sends.count);
  for (const send of sends) {
    writeSend(writer, send);
    writeFailure(writer, send);
  }
}

export function readParked(reader: ByteReader): ParkedSends {
  if (reader.remaining === 0) return ParkedSends.none;
  let parked = ParkedSends.none.withLosses(readLosses(reader));
  for (let left = reader.count(scalars.lengthMax, 1); left > 0; left--) {
    parked = parked.with({ ...readSend(reader), ...readFailure(reader) });
  }
  return parked;
}

/** Stands before the code of a refusal. Versions up to 0.8.0 have not marked refusals. */
const refusalMark = "!";

export function writeFailure(writer: ByteWriter, failure: SendFailure): void {
  const { failedAt, code, message, isRefusal } = failure;
  writer.varint(failedAt);
  writer.string(isRefusal ? refusalMark + code : code);
  writer.string(message);
}

export function readFailure(reader: ByteReader): SendFailure {
  const failedAt = reader.varint();
  const [code, message] = [scalars.readString(reader), scalars.readString(reader)];
  if (!code.startsWith(refusalMark)) return { failedAt, code, message };
  return { failedAt, code: code.slice(refusalMark.length), message, isRefusal: true };
}

export function writeLosses(writer: ByteWriter, { total, acknowledged }: Losses): void {
  writer.varint(acknowledged);
  writer.varint(total - acknowledged);
}

export function readLosses(reader: ByteReader): Losses {
  const acknowledged = reader.varint();
  return { total: acknowledged + reader.varint(), acknowledged };
}

export function writeTimedSend(writer: ByteWriter, send: TimedSend): void {
  writer.varint(send.writer);
  writer.varint(send.number);
  writer.varint(send.hybridTime);
}

export function readTimedSend(reader: ByteReader): TimedSend {
  return {
    writer: scalars.readPositive(reader),
    number: scalars.readPositive(reader),
    hybridTime: reader.varint(),
  };
}

function writeSend(writer: ByteWriter, entry: OutboxEntry): void {
  writeTimedSend(writer, entry);
  writeRequest(writer, entry);
}

function readSend(reader: ByteReader): OutboxEntry {
  return { ...readTimedSend(reader), ...readRequest(reader) };
}
