/**
 * The bytes of a partition's journal entries. Data folders of every release hold them, so a change
 * needs a new tag, and a reader for the old one.
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { MalformedBytes } from "../../codec/malformed.ts";
import type { JournalEntry } from "../../replication/copy/journal.ts";
import { readNoteChanges, writeNoteChanges } from "../../wire/notes.ts";
import { readCommit, writeCommit } from "../../wire/record.ts";
import type { CopyImage, NoteChanges } from "../../wire/replication-messages.ts";
import { copy, entities, log, optional, owners, term, watermark } from "./entry-fields.ts";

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

const entryTags = { position: 1, image: 2, begin: 3, "sets-dropped": 4, dropped: 5, promised: 6 };
/** Stands before a position or an image, with the notes that the one changes or the other holds. */
const notesTag = 7;
const partTags = { first: 1, middle: 2, last: 3 };

const commitIfAny = optional({ write: writeCommit, read: readCommit });
const ownersIfAny = optional(owners);
const termIfAny = optional(term);
const watermarkIfAny = optional(watermark);
const to = new ByteWriter(64 * 1024);

export function encodeEntry(entry: PlainEntry): Uint8Array {
  to.u8(format);
  writeEntry(entry);
  return to.take();
}

/**
 * Decodes consecutive journal entries, and passes each to `take`.
 * @param bytes must not be reused, because the entries refer to its memory
 * @throws MalformedBytes
 */
export function decodeEntries(bytes: Uint8Array, take: (entry: JournalEntry) => void): void {
  const from = new ByteReader(bytes);
  while (from.remaining > 0) {
    const version = from.u8();
    if (version !== format) {
      throw new MalformedBytes(`is in format ${version}, and this version reads ${format}`);
    }
    take(readEntry(from));
  }
}

export function encodePart(part: ImagePart): Uint8Array {
  to.u8(partFormat);
  to.u8(partTags[part.type]);
  if (part.type === "first") writeEntry(part.head);
  else if (part.type === "middle") {
    entities.write(to, part.entities);
    log.write(to, part.log);
  }
  return to.take();
}

/**
 * Decodes an image part from a copy of the record. Returns `undefined` if the record holds an
 * ordinary entry.
 * @throws MalformedBytes
 */
export function decodePart(record: Uint8Array): ImagePart | undefined {
  if (record[0] !== partFormat) return undefined;
  const from = new ByteReader(record.slice(1));
  const tag = from.u8();
  if (tag === partTags.last) return { type: "last" };
  if (tag === partTags.middle)
    return { type: "middle", entities: entities.read(from), log: log.read(from) };
  const head = tag === partTags.first ? readEntry(from) : undefined;
  if (head?.type === "image" || head?.type === "position") return { type: "first", head };
  throw new MalformedBytes("is an unknown part of an image");
}

function writeEntry(entry: PlainEntry): void {
  const notes = notesOf(entry);
  if (notes !== undefined) {
    to.u8(notesTag);
    writeNoteChanges(to, notes);
  }
  to.u8(entryTags[entry.type]);
  switch (entry.type) {
    case "position":
      to.varint(entry.committed);
      if (entry.record === undefined) commitIfAny.write(to, entry.commit);
      else {
        to.u8(1);
        to.raw(entry.record);
      }
      ownersIfAny.write(to, entry.owners);
      return watermarkIfAny.write(to, entry.watermark);
    case "image":
      copy.write(to, entry.image);
      return termIfAny.write(to, entry.promised);
    case "begin":
      to.varint(entry.committed);
      term.write(to, entry.term);
      return owners.write(to, entry.owners);
    case "sets-dropped":
      return to.varint(entry.position);
    case "dropped":
      return termIfAny.write(to, entry.promised);
    case "promised":
      return term.write(to, entry.term);
  }
}

function notesOf(entry: PlainEntry): NoteChanges | undefined {
  if (entry.type === "position") return entry.notes;
  const added = entry.type === "image" ? entry.image.notes : [];
  return added.length === 0 ? undefined : { added, dropped: [] };
}

function readWithNotes(from: ByteReader): PlainEntry {
  const { added: views, dropped } = readNoteChanges(from);
  // A view would keep a whole batch of the log in memory.
  const added = views.map(({ id, bytes }) => ({ id, bytes: bytes.slice() }));
  const entry = readEntry(from);
  if (entry.type === "position") return { ...entry, notes: { added, dropped } };
  if (entry.type === "image") return { ...entry, image: { ...entry.image, notes: added } };
  throw new MalformedBytes("has notes before an entry that takes none");
}

function readEntry(from: ByteReader): PlainEntry {
  const tag = from.u8();
  switch (tag) {
    case notesTag:
      return readWithNotes(from);
    case entryTags.position:
      return {
        type: "position",
        committed: from.varint(),
        commit: commitIfAny.read(from),
        owners: ownersIfAny.read(from),
        watermark: watermarkIfAny.read(from),
      };
    case entryTags.image:
      return { type: "image", image: copy.read(from), promised: termIfAny.read(from) };
    case entryTags.begin:
      return {
        type: "begin",
        committed: from.varint(),
        term: term.read(from),
        owners: owners.read(from),
      };
    case entryTags["sets-dropped"]:
      return { type: "sets-dropped", position: from.varint() };
    case entryTags.dropped:
      return { type: "dropped", promised: termIfAny.read(from) };
    case entryTags.promised:
      return { type: "promised", term: term.read(from) };
    default:
      throw new MalformedBytes(`has the unknown kind ${tag}`);
  }
}
