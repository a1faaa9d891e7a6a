/**
 * Reads the tables of a cold entity on demand. A *directory* groups the pages of an image into the
 * lowest branches of their trees, each of which is read as one block:
 *
 *     for each table: length · for each branch:
 *       first key · row count · length of rows · hash u32 · CRC u32 · length of page summaries
 *
 * A directory is derived from an intact image, and is kept only in memory.
 */
import { ByteReader } from "../../codec/byte-reader.ts";
import { ByteWriter } from "../../codec/byte-writer.ts";
import { ChunkReader } from "../../codec/chunk-reader.ts";
import { lengthOf, type Chunked } from "../../model/chunked.ts";
import type { Block, PageDirectory, PagedImage } from "../../model/paged-image.ts";
import { branchOf, StoredBranch } from "../tables/page-tree.ts";
import { treeLimits, type Page } from "../tables/page.ts";
import { TableNode } from "../tables/table-node.ts";
import { hasTables, readImage, unwrap, type TableReader } from "./entity-image.ts";
import { readString } from "./scalar-bytes.ts";
import { readPage } from "./table-bytes.ts";

type Crc = (chunks: readonly Uint8Array[]) => number;

const output = new ByteWriter();

/** Builds the directory of an image, unless its tables are so small that one read is better. */
export function directoryOf(name: string, image: Chunked, crcOf: Crc): PageDirectory | undefined {
  if (!hasTables(image) || lengthOf(image) <= fullBranchBytes()) return undefined;
  const { head, rows } = unwrap(image);
  if (rows.remaining <= fullBranchBytes()) return undefined;
  const offset = lengthOf(image) - rows.remaining - head.length;
  output.truncate(0);
  const readTable: TableReader = (reader) => {
    listBranches(reader, rows, crcOf);
    return TableNode.empty;
  };
  // The result is dropped, so any `stateBytes` serves to skip the values of other fields.
  readImage(name, head, { stateBytes: 0, readTable });
  return {
    head: { offset, byteCount: head.length, crc: crcOf([head]) },
    branches: output.take().slice(),
  };
}

function fullBranchBytes(): number {
  return treeLimits.children * treeLimits.pageBytes;
}

/** Adds a table to the directory, in branches that are about half full. */
function listBranches(reader: ByteReader, rows: ChunkReader, crcOf: Crc): void {
  const opened = output.openBlock();
  for (let left = reader.varint(); left > 0;) {
    const start = reader.position;
    const end = rows.remaining - fullBranchBytes() / 2;
    const pages: Page[] = [];
    for (; left > 0 && rows.remaining > end && pages.length < treeLimits.children; left -= 1)
      pages.push(readPage(reader, (length) => rows.view(length)));
    const { first, size, bytes, hash } = branchOf(pages);
    output.string(first);
    output.varint(size);
    output.varint(bytes);
    output.u32(hash >>> 0);
    output.u32(crcOf(pages.map((page) => page.rows)));
    output.varint(reader.position - start);
  }
  output.closeBlock(opened);
}

/** Returns the reader for the tables in the head of `image`. It reads none of their rows. */
export function pagedTables(image: PagedImage): TableReader {
  const { head, branches } = image.directory;
  const directory = new ByteReader(branches);
  let offset = head.offset + head.byteCount;
  return (reader) => {
    const table = new UnreadRows(image).table(reader, new ByteReader(directory.bytes()), offset);
    offset += table.bytes;
    return table;
  };
}

/** The rows that a table and all its later versions have yet to read from their image. */
class UnreadRows {
  /** The image is let go once every branch has been read. */
  #image: PagedImage | undefined;
  #bytes = 0;

  constructor(image: PagedImage) {
    this.#image = image;
  }

  get bytes(): number {
    return this.#image?.isInMemory === true ? 0 : this.#bytes;
  }

  /** Builds the table whose rows begin at `offset` of the image. */
  table(head: ByteReader, directory: ByteReader, offset: number): TableNode {
    const branches: StoredBranch[] = [];
    head.varint(); // the number of pages
    while (directory.remaining > 0) {
      const first = readString(directory);
      const size = directory.varint();
      const bytes = directory.varint();
      const hash = directory.u32() | 0;
      const block = { offset: offset + this.#bytes, byteCount: bytes, crc: directory.u32() };
      const summaries = head.raw(directory.varint());
      const read = (): Page[] => this.#read(block, new ByteReader(summaries));
      branches.push(new StoredBranch({ first, size, bytes, hash }, read));
      this.#bytes += bytes;
    }
    return new TableNode(branches, this);
  }

  #read(block: Block, summaries: ByteReader): Page[] {
    const image = this.#image!;
    const rows = new ChunkReader([image.read(block)]);
    const pages: Page[] = [];
    while (summaries.remaining > 0) pages.push(readPage(summaries, (length) => rows.view(length)));
    this.#bytes -= block.byteCount;
    if (this.#bytes === 0) this.#image = undefined;
    image.grew();
    return pages;
  }
}
