/**
 * Patches bring a saved entity with large tables up to date, from bucket format 2. A series of them
 * replaces rows, and its last one replaces everything but the tables that it lists.
 *
 *     patch = 0 · table · (0 rowKey | 1 row)…
 *           | 1 · image · (table · hash u32)…
 */
import { ByteReader } from "../../../codec/byte-reader.ts";
import { ByteWriter } from "../../../codec/byte-writer.ts";
import { MalformedBytes } from "../../../codec/malformed.ts";
import { asTable } from "../../../state/crdt/dict-node.ts";
import { readString } from "../../../state/encoding/scalar-bytes.ts";
import { Entity } from "../../../state/entity.ts";
import { cellAt, keyAt } from "../../../state/tables/row-bytes.ts";
import { TableNode } from "../../../state/tables/table-node.ts";

/** The keys of the rows that were written or deleted, by table. Other tables have not changed. */
export type ChangedRows = ReadonlyMap<string, readonly string[] | "all">;

const tags = { rows: 0, rest: 1 } as const;
/** A patch of rows ends at this size, so that writing or applying it takes little time. */
const patchBytes = 32 * 1024;

/** Encodes an entity for a reader that has its unchanged rows. It drops tables from `entity`. */
export function* patchesOf(entity: Entity, changed: ChangedRows): Generator<Uint8Array> {
  const kept = new ByteWriter();
  for (const [field, node] of entity.contents.entries(false)) {
    const keys = changed.get(field) ?? [];
    if (node.type !== "table" || keys === "all") continue;
    // So many deleted rows may have come and gone that the table is shorter than their keys.
    if (keys.reduce((sum, key) => sum + key.length, 0) > node.bytes) continue;
    yield* rowPatches(field, node, keys);
    entity.contents.forget(field);
    kept.string(field);
    kept.u32(node.hash);
  }
  const writer = new ByteWriter();
  writer.u8(tags.rest);
  writer.bytes(entity.encode());
  writer.raw(kept.take());
  yield writer.take();
}

function* rowPatches(field: string, table: TableNode, keys: readonly string[]) {
  const writer = new ByteWriter();
  for (const key of keys) {
    if (writer.length === 0) {
      writer.u8(tags.rows);
      writer.string(field);
    }
    const row = table.encodedRow(key);
    writer.u8(Number(row !== undefined));
    if (row === undefined) writer.string(key);
    else writer.bytes(row);
    if (writer.length >= patchBytes) yield writer.take();
  }
  if (writer.length > 0) yield writer.take();
}

/**
 * Returns the entity after a patch. It may change the one that it is given.
 * @throws MalformedBytes if the tables do not turn out as they were when the patch was made
 */
export function applyPatch(entity: Entity, patch: Uint8Array): Entity {
  const reader = new ByteReader(patch);
  if (reader.u8() === tags.rows) return withRows(entity, reader);
  const next = Entity.decode(entity.name, [reader.bytes()]);
  while (reader.remaining > 0) {
    const field = readString(reader);
    const table = asTable(entity.contents.get(field));
    if (table?.hash !== reader.u32())
      throw new MalformedBytes(`the saved rows of ${entity.name} do not fit together`);
    next.contents.put(field, table);
  }
  return next;
}

function withRows(entity: Entity, reader: ByteReader): Entity {
  const field = readString(reader);
  let table = asTable(entity.contents.get(field)) ?? TableNode.empty;
  while (reader.remaining > 0) {
    const row = reader.u8() === 0 ? undefined : reader.bytes();
    table = table.replace(row ? keyAt(row, 0) : readString(reader), row && cellAt(row, 0));
  }
  entity.contents.forget(field);
  if (table.size > 0) entity.contents.put(field, table);
  return entity;
}
