/** Notes as bytes (rule 39 of `replication/README.md`). Journals hold the same bytes, so this is a stored format. */
import { ByteReader } from "../codec/byte-reader.ts";
import { ByteWriter } from "../codec/byte-writer.ts";
import type { EntityName } from "../model/ids.ts";
import type { Note, NoteChanges } from "./replication-messages.ts";

export function writeNoteChanges(to: ByteWriter, { added, dropped }: NoteChanges): void {
  to.varint(added.length);
  for (let at = 0; at < added.length; at++) {
    const { id, bytes } = added[at]!;
    to.varint(id);
    to.bytes(bytes);
  }
  to.varint(dropped.length);
  for (let at = 0; at < dropped.length; at++) to.varint(dropped[at]!);
}

/** This is a class because V8 would come to allocate a literal in the old generation, where it keeps its frame alive. */
export class ReadNote implements Note {
  readonly id: number;
  readonly bytes: Uint8Array;

  constructor(id: number, bytes: Uint8Array) {
    this.id = id;
    this.bytes = bytes;
  }
}

/** The bytes of the notes are views of the input. */
export function readNoteChanges(from: ByteReader): NoteChanges {
  // There are usually one or two, and `push` would reserve room for 17.
  const added = new Array<Note>(from.count(Infinity, 2));
  for (let at = 0; at < added.length; at++) added[at] = new ReadNote(from.varint(), from.bytes());
  const dropped = new Array<number>(from.count(Infinity, 1));
  for (let at = 0; at < dropped.length; at++) dropped[at] = from.varint();
  return { added, dropped };
}

/** The entity that a note is about. Every note begins with its name. */
export function subjectOf({ bytes }: Note): EntityName {
  return new ByteReader(bytes).string(bytes.length);
}

/** Returns a test of whether a note is about an entity. */
export function isAbout(name: EntityName): (note: Note) => boolean {
  const to = new ByteWriter();
  to.string(name);
  const start = to.take();
  return ({ bytes }) => {
    // Names mostly differ at their end.
    for (let at = start.length - 1; at >= 0; at--) if (bytes[at] !== start[at]) return false;
    return true;
  };
}
