/**
 * Encodes the description of document edits that accompanies a Yjs update made without a majority.
 * A primary needs it only to redo the edits on a replaced document. It is appended to an empty Yjs
 * update, which Yjs itself reads as no change. `TextEdit` explains the fields:
 *
 *     items (0) · deletes (0) · document · count · for each: field · index · removed · inserted ·
 *       before · after · and patches, if there are any
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import type { ByteWriter } from "../../codec/byte-writer.ts";
import { malformed } from "./damage.ts";
import {
  decodePatches,
  encodePatches,
  noChanges,
  type Patch,
  type Patches,
} from "../documents/patch.ts";
import type { EditsOperation } from "../operation.ts";
import * as scalars from "./scalar-bytes.ts";

export type Edits = Pick<EditsOperation, "texts" | "patches">;
type FieldEdit = Edits["texts"][number];

export function editsOf(patches: Patches): Edits {
  if (!patches.every(([, patch]) => isPlain(patch)))
    return { texts: [], patches: encodePatches(patches) };
  const texts = patches.flatMap(([field, { text }]) => text.map((edit) => ({ field, ...edit })));
  return { texts, patches: new Uint8Array(0) };
}

export function patchesIn({ texts, patches }: Edits): Patches {
  if (patches.length > 0) return decodePatches(patches);
  return texts.map((edit) => [edit.field, { ...noChanges, type: "Text", text: [edit] }]);
}

function isPlain({ type, nested, entries, text }: Patch): boolean {
  const isRich = text.some(({ runs, format }) => runs !== undefined || format !== undefined);
  return type === "Text" && nested.length + entries.length === 0 && !isRich;
}

/** Whether the bytes are plain edits appended to an empty Yjs update, rather than a real update. */
export function isEdits(update: Uint8Array): boolean {
  return update.length > 2 && update[0] === 0 && update[1] === 0;
}

export function writeEdits(writer: ByteWriter, { document, texts, patches }: EditsOperation): void {
  writer.u8(0);
  writer.u8(0);
  scalars.writePairs(writer, document);
  writer.varint(texts.length);
  for (const { field, index, removed, inserted, before, after } of texts) {
    writer.string(field);
    writer.varint(index);
    for (const text of [removed, inserted, before, after]) writer.string(text);
  }
  if (patches.length > 0) writer.bytes(patches);
}

export function readEdits(update: Uint8Array): EditsOperation {
  const reader = new ByteReader(update.subarray(2));
  const document = scalars.readPairs(reader);
  if (document.length > 2) malformed("edits several documents at once");
  const texts: FieldEdit[] = [];
  const count = reader.count(scalars.lengthMax, 6);
  for (let index = 0; index < count; index += 1) texts.push(readEdit(reader));
  const patches = reader.remaining > 0 ? scalars.readBytes(reader) : new Uint8Array(0);
  reader.finish();
  return { type: "edits", document, texts, patches };
}

function readEdit(reader: ByteReader): FieldEdit {
  return {
    field: scalars.readString(reader),
    index: reader.varint(),
    removed: scalars.readString(reader),
    inserted: scalars.readString(reader),
    before: scalars.readString(reader),
    after: scalars.readString(reader),
  };
}
