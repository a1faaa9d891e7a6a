/**
 * The log records that hold each entity's image in one piece, with its summary and CRC. A starting
 * node need not look at such an image, and a cold entity can be read from it.
 *
 *   record = 3 entity*              a middle part of a partition image
 *          | 4 committed entity*    an eviction
 *   entity = name summary crc byteCount image
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { chunksOf, lengthOf } from "../../model/chunked.ts";
import { bytesOf } from "../../model/cold-image.ts";
import {
  readSummary,
  summaryBytes,
  writeSummary,
  type EntitySummary,
} from "../../model/entity-summary.ts";
import type { EntityName } from "../../model/ids.ts";
import type { PageDirectory } from "../../model/paged-image.ts";
import { PlacedImage, type Place, type StoredEntity } from "../../replication/keys/cold.ts";
import { directoryOf } from "../../state/encoding/page-directory.ts";
import { crcOf } from "../../storage/crc.ts";

/** The first byte of a record. `entry-codec.ts` uses 1 and 2. */
const tags = { stored: 3, evicted: 4 } as const;

export type StoredHead =
  { readonly type: "stored" } | { readonly type: "evicted"; readonly committed: number };

interface FoundEntity {
  readonly name: EntityName;
  readonly summary: EntitySummary;
  /** A view of the record's memory. */
  readonly image: Uint8Array;
  readonly place: Place;
}

export type StoredRecord = StoredHead & { readonly entities: readonly FoundEntity[] };

/** Where an image lies, counted from the start of its record, and whom to tell. */
export interface Placement {
  readonly offset: number;
  readonly byteCount: number;
  readonly crc: number;
  readonly directory: PageDirectory | undefined;
  /** The address from which the image was copied, if it was cold. */
  readonly from: number | undefined;
  readonly placed: (place: Place) => void;
}

const writer = new ByteWriter(64 * 1024);
const summary = new Uint8Array(summaryBytes);
const summaryView = new DataView(summary.buffer);

/**
 * Encodes entities, all of which have summaries, as one record. Its chunks share the memory of the
 * images. Cold images are read, but never decoded.
 */
export function encodeStored(
  head: StoredHead,
  entities: readonly StoredEntity[],
): { readonly bytes: readonly Uint8Array[]; readonly placements: readonly Placement[] } {
  writer.u8(tags[head.type]);
  if (head.type === "evicted") writer.varint(head.committed);
  let offset = writer.length;
  const bytes = [writer.take()];
  const placements: Placement[] = [];
  for (const entity of entities) {
    const chunks = chunksOf(bytesOf(entity.image));
    const byteCount = lengthOf(chunks);
    const old = entity.image instanceof PlacedImage ? entity.image.place : undefined;
    const crc = old?.crc ?? crcOf(chunks);
    writeSummary(summaryView, 0, entity.summary!);
    writer.string(entity.name);
    writer.raw(summary);
    writer.u32(crc);
    writer.varint(byteCount);
    offset += writer.length;
    bytes.push(writer.take());
    for (const chunk of chunks) bytes.push(chunk);
    const { placed } = entity;
    if (placed !== undefined) {
      const directory = directoryOf(entity.name, chunks, crcOf);
      placements.push({ offset, byteCount, crc, directory, from: old?.address, placed });
    }
    offset += byteCount;
  }
  return { bytes, placements };
}

/**
 * Decodes the record at `address` of the log. Returns `undefined` if it is of another kind.
 * @throws MalformedBytes
 */
export function decodeStored(record: Uint8Array, address: number): StoredRecord | undefined {
  if (record[0] !== tags.stored && record[0] !== tags.evicted) return undefined;
  const reader = new ByteReader(record);
  const head: StoredHead =
    reader.u8() === tags.stored
      ? { type: "stored" }
      : { type: "evicted", committed: reader.varint() };
  const entities: FoundEntity[] = [];
  while (reader.remaining > 0) {
    const name = reader.string(record.length);
    summary.set(reader.raw(summaryBytes));
    const crc = reader.u32();
    const byteCount = reader.varint();
    const place = { address: address + reader.position, byteCount, crc };
    const image = reader.raw(byteCount);
    entities.push({ name, summary: readSummary(summaryView, 0), image, place });
  }
  return { ...head, entities };
}
