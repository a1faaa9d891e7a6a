/**
 * A table in an entity's image:
 *
 *     count · for each page: writers · earliest · row count · checksum u32 · length
 *
 * The pages' rows (`../tables/row-bytes.ts`) follow at the end of the image, and are decoded only
 * when they are read. The checksum is the hash of a page's rows, XOR that of its first two fields.
 */
import type { ByteReader } from "../../codec/byte-reader.ts";
import type { ByteWriter } from "../../codec/byte-writer.ts";
import type { ChunkReader } from "../../codec/chunk-reader.ts";
import { mix } from "../../codec/murmur3.ts";
import type { Seen } from "../crdt/seen.ts";
import { Page } from "../tables/page.ts";
import { hashRows, rowOffsets } from "../tables/row-bytes.ts";
import { TableNode } from "../tables/table-node.ts";
import { malformed } from "./damage.ts";
import { lengthMax, readPairs, writePairs } from "./scalar-bytes.ts";

/** Writes the summaries of a table's pages, and adds their rows to `rows` without copying them. */
export function writeTable(writer: ByteWriter, table: TableNode, rows: Uint8Array[]): void {
  const pages = table.pages();
  writer.varint(pages.length);
  for (const page of pages) {
    writePairs(writer, page.writers);
    writer.varint(page.earliest);
    writer.varint(page.size);
    writer.u32((page.hash ^ hashCommits(page.writers, page.earliest)) >>> 0);
    writer.varint(page.bytes);
    rows.push(page.rows);
  }
}

/** Writes what stands for a table in a state hash. It does not depend on how pages are split. */
export function writeTableHash(writer: ByteWriter, table: TableNode): void {
  writer.varint(table.size);
  writer.varint(table.bytes);
  writer.u32(table.hash);
}

/**
 * Reads a table from the summaries in `reader` and the pages' `rows`.
 * @param checksRows whether to compare all rows with their summaries
 */
export function readTable(reader: ByteReader, rows: ChunkReader, checksRows: boolean): TableNode {
  const count = reader.count(lengthMax, 7);
  if (count === 0) malformed("has a table without pages");
  const pages: Page[] = [];
  for (let index = 0; index < count; index += 1) {
    const page = readPage(reader, (length) => rows.take(length));
    if (checksRows) checkPage(page, pages.at(-1));
    pages.push(page);
  }
  return new TableNode(pages);
}

/** Reads the summary of a page, and takes the rows that it describes. */
export function readPage(reader: ByteReader, takeRows: (length: number) => Uint8Array): Page {
  // An array that has grown by `push` has spare room, which `slice` drops.
  const writers = readPairs(reader).slice();
  const earliest = reader.varint();
  const size = reader.varint();
  const hash = reader.u32() ^ hashCommits(writers, earliest);
  return new Page(takeRows(reader.varint()), { size, writers, earliest, hash });
}

/** Compares a page's rows with its summary, and its keys with those of the page before it. */
export function checkPage({ rows, size, hash, first }: Page, previous: Page | undefined): void {
  const offsets = rowOffsets(rows);
  if (offsets.length !== size) malformed("has a page with a wrong number of rows");
  if (hashRows(rows, offsets) !== hash) malformed("has a page with a wrong checksum");
  if (previous !== undefined && first <= previous.last) malformed("has pages out of order");
}

function hashCommits(writers: Seen, earliest: number): number {
  let hash = mix(Math.floor(earliest / 2 ** 32), earliest);
  for (const number of writers) hash = mix(mix(hash, number), Math.floor(number / 2 ** 32));
  return hash;
}
