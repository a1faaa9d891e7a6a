/**
 * The binary encoding of a partition's journal entries. It reuses the fields of replication
 * messages, so a commit is encoded the same way on disk and on the wire. Changing their layout
 * requires a new format version, because old logs must stay readable.
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { MalformedBytes } from "../../codec/malformed.ts";
import type { JournalEntry } from "../../replication/copy/journal.ts";
import { optional, union, varint, type Field } from "../../wire/codecs/field.ts";
import { ReceiverNames, SenderNames } from "../../wire/codecs/link-names.ts";
import {
  commitIfAny,
  copy,
  entities,
  log,
  watermarkIfAny,
  owners,
  ownersIfAny,
  term,
} from "../../wire/codecs/replication-fields.ts";
import type { CopyImage } from "../../wire/replication-messages.ts";

/** The format tag in the first byte of every journal entry. */
const format = 1;
/**
 * The format tag in the first byte of every part of a partition snapshot that spans several log
 * records.
 */
const partFormat = 2;

/** Any entry but an eviction, which `stored-codec.ts` encodes. */
export type PlainEntry = Exclude<JournalEntry, { readonly type: "evicted" }>;

/** An entry that may be too large for one log record: an image, or the position of a `whole` commit. */
export type LongEntry = Extract<JournalEntry, { readonly type: "image" | "position" }>;

/** One part of an entry that is too large for a single log record. */
export type ImagePart =
  /** The first part of an entry: everything but its entities and commits. */
  | { readonly type: "first"; readonly head: LongEntry }
  | ({ readonly type: "middle" } & Pick<CopyImage, "entities" | "log">)
  | { readonly type: "last" };

/**
 * The codec of `position` entries. It is written by hand for speed, because every commit produces
 * one.
 */
const position: Field<Extract<JournalEntry, { readonly type: "position" }>> = {
  bytesMin: 4,
  write(to, value) {
    to.bytes.varint(value.committed);
    commitIfAny.write(to, value.commit);
    ownersIfAny.write(to, value.owners);
    watermarkIfAny.write(to, value.watermark);
  },
  read: (from) => ({
    type: "position",
    committed: from.bytes.varint(),
    commit: commitIfAny.read(from),
    owners: ownersIfAny.read(from),
    watermark: watermarkIfAny.read(from),
  }),
};

const image = { code: 2, fields: { image: copy, promised: optional(term) } };

const entry = union<PlainEntry>({
  position: { code: 1, field: position },
  image,
  begin: { code: 3, fields: { committed: varint, term, owners } },
  "sets-dropped": { code: 4, fields: { position: varint } },
  dropped: { code: 5, fields: { promised: optional(term) } },
  promised: { code: 6, fields: { term } },
});

const part = union<ImagePart>({
  first: {
    code: 1,
    fields: { head: union<LongEntry>({ position: { code: 1, field: position }, image }) },
  },
  middle: { code: 2, fields: { entities, log } },
  last: { code: 3, fields: {} },
});

/** Disables the compression of repeated names, so that each entry can be read by itself. */
const noSlots = { namesMax: 0, nameBytesMax: 0 };
/**
 * Pins the entries' encoding to protocol 8, so that fields added to later messages do not change
 * the disk format.
 */
const agreed = { protocol: 8 };
const bytes = new ByteWriter(64 * 1024);
const to = { agreed, bytes, names: new SenderNames(noSlots) };
const names = new ReceiverNames(noSlots);

export function encodeEntry(value: PlainEntry): Uint8Array {
  bytes.u8(format);
  entry.write(to, value);
  return bytes.take();
}

/**
 * Decodes consecutive journal entries, and passes each to `take`.
 * @param from must not be reused, because the entries refer to its memory
 * @throws MalformedBytes
 */
export function decodeEntries(from: Uint8Array, take: (entry: JournalEntry) => void): void {
  const reader = new ByteReader(from);
  const incoming = { agreed, bytes: reader, names, principal: undefined };
  while (reader.remaining > 0) {
    const version = reader.u8();
    if (version !== format) {
      throw new MalformedBytes(`is in format ${version}, and this version reads ${format}`);
    }
    take(entry.read(incoming));
  }
}

export function encodePart(value: ImagePart): Uint8Array {
  bytes.u8(partFormat);
  part.write(to, value);
  return bytes.take();
}

/**
 * Decodes an image part from a copy of the record. Returns `undefined` if the record holds an
 * ordinary entry.
 * @throws MalformedBytes
 */
export function decodePart(record: Uint8Array): ImagePart | undefined {
  if (record[0] !== partFormat) return undefined;
  const reader = new ByteReader(record.slice(1));
  return part.read({ agreed, bytes: reader, names, principal: undefined });
}
