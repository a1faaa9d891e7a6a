/**
 * A data object holds entities as nodes encode them, sorted by partition, in blocks that are
 * compressed one by one. Its index lets a reader of one key fetch only that partition's blocks.
 *
 *     object = indexLength u32 · gzip(index) · gzip(block)…
 *     index  = (firstPartition · lastPartition · compressedLength)…
 *     block  = (partition · name · (0 image | 1 summary image | 2 writer sequence delta | 3 patch))…
 */
import { ByteReader } from "../../../codec/byte-reader.ts";
import { ByteWriter } from "../../../codec/byte-writer.ts";
import { concatBytes } from "../../../codec/concat-bytes.ts";
import { MalformedBytes } from "../../../codec/malformed.ts";
import { chunksOf, lengthOf, type Chunked } from "../../../model/chunked.ts";
import {
  readSummary,
  summaryBytes,
  writeSummary,
  type EntitySummary,
} from "../../../model/entity-summary.ts";
import type { EntityName, PartitionId } from "../../../model/ids.ts";
import type { Commit } from "../../../wire/replication-messages.ts";
import type { Gzip } from "./gzip.ts";

export type SavedRecord = {
  readonly partition: PartitionId;
  readonly name: EntityName;
} & RecordBody;

/** A whole entity, or a commit or patch (`patch.ts`) for the entity that earlier records hold. */
export type RecordBody =
  | { readonly image: Chunked; readonly summary: EntitySummary | undefined }
  | { readonly commit: Commit }
  | { readonly patch: Uint8Array };

export interface Block {
  readonly first: PartitionId;
  readonly last: PartitionId;
  /** Where the compressed block lies in its object. */
  readonly offset: number;
  readonly length: number;
}

const tags = { image: 0, summarized: 1, commit: 2, patch: 3 } as const;

const summary = new Uint8Array(summaryBytes);
const summaryView = new DataView(summary.buffer);

export class ObjectWriter {
  readonly #gzip: Gzip;
  readonly #block = new ByteWriter(64 * 1024);
  readonly #blocks: (Pick<Block, "first" | "last"> & { bytes: Promise<Uint8Array> })[] = [];
  #first: PartitionId = 0;
  /** The partitions that have records, in ascending order. */
  readonly partitions: PartitionId[] = [];
  /** The uncompressed size of all records. */
  rawBytes = 0;

  constructor(gzip: Gzip) {
    this.#gzip = gzip;
  }

  /** The uncompressed size of the unfinished block. */
  get blockBytes(): number {
    return this.#block.length;
  }

  /** Copies a record into the current block. Its partition must not be below an earlier one's. */
  add(record: SavedRecord): void {
    const block = this.#block;
    const before = block.length;
    if (before === 0) this.#first = record.partition;
    if (this.partitions.at(-1) !== record.partition) this.partitions.push(record.partition);
    writeRecord(block, record);
    this.rawBytes += block.length - before;
  }

  /** Begins a new block, and resolves when the last is compressed. It need not be awaited. */
  endBlock(): Promise<unknown> {
    if (this.blockBytes === 0) return Promise.resolve();
    // The result may be a view of a much larger buffer.
    const bytes = this.#gzip.compress(this.#block.take()).then((view) => view.slice());
    this.#blocks.push({ first: this.#first, last: this.partitions.at(-1)!, bytes });
    // A failure is thrown by `finish`.
    return bytes.catch(() => undefined);
  }

  async finish(): Promise<Uint8Array> {
    void this.endBlock();
    const writer = new ByteWriter();
    const blocks: Uint8Array[] = [];
    for (const { first, last, bytes } of this.#blocks.splice(0)) {
      blocks.push(await bytes);
      for (const number of [first, last, blocks.at(-1)!.length]) writer.varint(number);
    }
    const index = await this.#gzip.compress(writer.take());
    writer.u32(index.length);
    return concatBytes([writer.take(), index, ...blocks]);
  }
}

function writeRecord(writer: ByteWriter, record: SavedRecord): void {
  writer.varint(record.partition);
  writer.string(record.name);
  if ("patch" in record) {
    writer.u8(tags.patch);
    writer.bytes(record.patch);
    return;
  }
  if ("commit" in record) {
    writer.u8(tags.commit);
    writer.varint(record.commit.writer);
    writer.varint(record.commit.sequence);
    writer.bytes(record.commit.delta);
    return;
  }
  writer.u8(record.summary === undefined ? tags.image : tags.summarized);
  if (record.summary !== undefined) {
    writeSummary(summaryView, 0, record.summary);
    writer.raw(summary);
  }
  writer.varint(lengthOf(record.image));
  for (const chunk of chunksOf(record.image)) writer.raw(chunk);
}

/**
 * Reads an object's index.
 * @param start the object's first bytes, including the whole index
 * @param byteCount the size that the whole object should have
 * @throws if the index is damaged
 */
export async function readIndex(
  start: Uint8Array,
  byteCount: number,
  gzip: Gzip,
): Promise<Block[]> {
  const outer = new ByteReader(start);
  const reader = new ByteReader(await gzip.decompress(outer.raw(outer.u32())));
  const blocks: Block[] = [];
  let offset = outer.position;
  while (reader.remaining > 0) {
    const block = { first: reader.varint(), last: reader.varint(), length: reader.varint() };
    blocks.push({ ...block, offset });
    offset += block.length;
  }
  if (offset !== byteCount) throw new MalformedBytes("has the wrong size");
  return blocks;
}

/** Decodes an uncompressed block. The records share its memory. @throws MalformedBytes */
export function readRecords(block: Uint8Array): SavedRecord[] {
  const reader = new ByteReader(block);
  const records: SavedRecord[] = [];
  while (reader.remaining > 0) {
    const partition = reader.varint();
    const name = reader.string(block.length);
    const tag = reader.u8();
    if (tag === tags.commit) {
      const dot = { entity: name, writer: reader.varint(), sequence: reader.varint() };
      records.push({ partition, name, commit: { ...dot, delta: reader.bytes(), kind: "missed" } });
      continue;
    }
    if (tag === tags.patch) {
      records.push({ partition, name, patch: reader.bytes() });
      continue;
    }
    if (tag > tags.patch) throw new MalformedBytes("has an unknown record");
    if (tag === tags.summarized) summary.set(reader.raw(summaryBytes));
    const known = tag === tags.summarized ? readSummary(summaryView, 0) : undefined;
    records.push({ partition, name, summary: known, image: reader.bytes() });
  }
  return records;
}
