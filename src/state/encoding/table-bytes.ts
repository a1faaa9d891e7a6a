/**
 * A table in an entity's image:
 *
 *     count · for each page: writers · checksum u32 · length · rows (`../tables/row-bytes.ts`)
 *
 * Rows are decoded only when they are read. The checksum, which covers a page's rows and writers,
 * finds damage before that.
 */
import type { ByteReader } from "../../codec/byte-reader.ts";
import type { ByteWriter } from "../../codec/byte-writer.ts";
import { mix } from "../../codec/murmur3.ts";
import { Page } from "../tables/page.ts";
import { hashRows, keyAt, rowOffsets } from "../tables/row-bytes.ts";
import { TableNode } from "../tables/table-node.ts";
import { malformed } from "./damage.ts";
import { lengthMax, readPairs, writePairs } from "./scalar-bytes.ts";

/** Appends to `parts` what `writer` holds so far, and then the table, without copying its rows. */
export function writeTable(writer: ByteWriter, table: TableNode, parts: Uint8Array[]): void {
  const pages = table.pages();
  writer.varint(pages.length);
  for (const page of pages) {
    writePairs(writer, page.writers);
    writer.u32(checksumOf(page));
    writer.varint(page.bytes);
    parts.push(writer.take(), page.rows);
  }
}

/** Writes what stands for a table in a state hash. It does not depend on how pages are split. */
export function writeTableHash(writer: ByteWriter, table: TableNode): void {
  writer.varint(table.size);
  writer.varint(table.bytes);
  writer.u32(table.pages().reduce((sum, page) => (sum + page.hash) >>> 0, 0));
}

export function readTable(reader: ByteReader): TableNode {
  const count = reader.count(lengthMax, 8);
  if (count === 0) malformed("has a table without pages");
  const pages: Page[] = [];
  let last: string | undefined;
  for (let index = 0; index < count; index += 1) {
    // An array that has grown by `push` has spare room, which `slice` drops.
    const writers = readPairs(reader).slice();
    const checksum = reader.u32();
    // A view would keep the whole image alive, and `slice` of a Node buffer is a view.
    const rows = new Uint8Array(reader.bytes());
    const offsets = rowOffsets(rows);
    const page = new Page(rows, { size: offsets.length, writers, hash: hashRows(rows, offsets) });
    if (checksumOf(page) !== checksum) malformed("has a page with a wrong checksum");
    if (last !== undefined && page.first <= last) malformed("has pages out of order");
    last = keyAt(rows, offsets.at(-1)!);
    pages.push(page);
  }
  return new TableNode(pages);
}

function checksumOf({ hash, writers }: Page): number {
  let checksum = hash;
  for (const number of writers) checksum = mix(mix(checksum, number), Math.floor(number / 2 ** 32));
  return checksum >>> 0;
}
