/**
 * An excerpt is a copy of an entity's small fields. It depends only on the entity's contents, never
 * on the deployed code. It holds no tables, texts, lists or documents.
 *
 *     excerpt = code version · vector · count · (field key · 0 | field key · 1 · node)*
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import type { ByteWriter } from "../../codec/byte-writer.ts";
import type { EntityName } from "../../model/ids.ts";
import { isHiddenField, leafOf, pathLengthOf } from "../crdt/field-tag.ts";
import { Entity } from "../entity.ts";
import { versionOf } from "../envelope/code-version.ts";
import { bytesUpTo, readNode, writeNode } from "./node-bytes.ts";
import { readName, readPairs, writePairs } from "./scalar-bytes.ts";

/** An excerpt takes the smallest fields first, until they would exceed this size. */
const excerptBytesMax = 1024;

export interface Excerpt {
  /** An entity that has nothing but the copied fields. */
  readonly entity: Entity;
  /** The names of the tables, and of the fields that were too large. */
  readonly omitted: readonly string[];
  /** The version of the code that wrote the state. */
  readonly version: number;
}

export function writeExcerpt(writer: ByteWriter, entity: Entity): void {
  const { pairs } = entity.context;
  const fields = entity.contents
    .entries(false)
    .filter(([field]) => !isHiddenField(field))
    .map(([field, node]) => ({ field, node, bytes: bytesUpTo(node, excerptBytesMax) }))
    .sort((a, b) => a.bytes - b.bytes);
  writer.varint(versionOf(entity));
  writePairs(writer, pairs);
  writer.varint(fields.length);
  let room = excerptBytesMax;
  for (const { field, node, bytes } of fields) {
    room -= bytes;
    writer.string(field);
    writer.u8(room < 0 ? 0 : 1);
    if (room >= 0) writeNode({ writer, pairs, canonical: false }, node);
  }
}

export function readExcerpt(name: EntityName, source: Uint8Array): Excerpt {
  const reader = new ByteReader(source);
  const version = reader.varint();
  const reading = { reader, source, pairs: readPairs(reader) };
  const entity = Entity.create(name);
  const omitted: string[] = [];
  for (let count = reader.varint(); count > 0; count--) {
    const field = readName(reader);
    if (reader.u8() === 0) omitted.push(field.slice(field.indexOf("/") + 1));
    else entity.contents.put(field, readNode(reading, pathLengthOf(field) - 1, leafOf(field)));
  }
  return { entity, omitted, version };
}
