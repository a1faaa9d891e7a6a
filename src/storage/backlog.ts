/**
 * The records that wait for the disk, in groups. A group is written and synced as a whole, and the
 * records appended meanwhile form the next group.
 */
import { ByteWriter } from "../codec/byte-writer.ts";
import { lengthOf, type Chunked } from "../model/chunked.ts";
import { groupHeaderBytes } from "./format.ts";
import { recordKinds, type RecordKind } from "./records.ts";

/** A batch of log records that is written and synced as a whole. */
export interface Group {
  readonly number: number;
  /** The address of the group's first record. */
  readonly address: number;
  /** The group's encoded records, in chunks that need not end at record boundaries. */
  readonly records: readonly Uint8Array[];
  readonly bytes: number;
  /** The sequence number of the last log record in this batch. */
  readonly mark: number;
}

/** Data below this size is gathered in a shared buffer. Larger data is copied to its own array. */
const pieceBytes = 64 * 1024;
const codes: Readonly<Record<RecordKind, number>> = {
  plain: recordKinds.indexOf("plain"),
  image: recordKinds.indexOf("image"),
  "image-begin": recordKinds.indexOf("image-begin"),
  "image-end": recordKinds.indexOf("image-end"),
};

export class Backlog {
  readonly #groupBytes: number;
  readonly #writer = new ByteWriter(2 * pieceBytes);
  /** The finished chunks of the group being filled. Its remaining bytes are still in `#writer`. */
  #pieces: Uint8Array[] = [];
  #piecesBytes = 0;
  #closed: Group[] = [];
  #closedBytes = 0;
  #openGroup: number;
  #openAddress: number;
  #mark = 0;
  #isKeptOpen = false;
  /** The size of the largest record since the backlog was last empty. */
  largestRecordBytes = 0;

  /**
   * @param nextGroup the number of the first group of records
   * @param groupBytes the size at which a group is closed
   * @param address the address of the first group
   */
  constructor(nextGroup: number, groupBytes: number, address = 0) {
    this.#openAddress = address;
    this.#openGroup = nextGroup;
    this.#groupBytes = groupBytes;
  }

  get bytes(): number {
    return this.#closedBytes + this.#openBytes;
  }

  /**
   * The sequence number of the write group (a batch of log records) that is currently being filled.
   */
  get openGroup(): number {
    return this.#openGroup;
  }

  /** The address after the last record, or that of the next group if none is being filled. */
  get endAddress(): number {
    return this.#openAddress + this.#openBytes;
  }

  get #openBytes(): number {
    return this.#piecesBytes + this.#writer.length;
  }

  /**
   * Copies a log record into the backlog of pending writes, and returns its encoded size in bytes.
   */
  add(partition: number, bytes: Chunked, kind: RecordKind, mark: number): number {
    if (this.#openBytes >= this.#groupBytes && !this.#isKeptOpen) this.#close();
    if (this.bytes === 0) this.largestRecordBytes = 0;
    const before = this.#openBytes;
    const writer = this.#writer;
    writer.varint(lengthOf(bytes));
    writer.varint((partition + 1) * recordKinds.length + codes[kind]);
    if (bytes instanceof Uint8Array) this.#add(bytes);
    else for (const piece of bytes) this.#add(piece);
    if (writer.length >= pieceBytes) this.#gather();
    this.#mark = mark;
    const length = this.#openBytes - before;
    this.largestRecordBytes = Math.max(this.largestRecordBytes, length);
    return length;
  }

  /** Puts all records that `add` adds into one group, however large that becomes. */
  together(add: () => void): void {
    if (this.#openBytes >= this.#groupBytes) this.#close();
    this.#isKeptOpen = true;
    try {
      add();
    } finally {
      this.#isKeptOpen = false;
    }
  }

  /** Removes and returns the next group of records to write, if there is one. */
  take(): Group | undefined {
    if (this.#closed.length === 0 && this.#openBytes > 0) this.#close();
    const group = this.#closed.shift();
    if (group !== undefined) this.#closedBytes -= group.bytes;
    return group;
  }

  /** Discards all records that wait to be written. */
  clear(): void {
    if (this.#openBytes > 0) this.#close();
    this.#closed = [];
    this.#closedBytes = 0;
  }

  #add(piece: Uint8Array): void {
    if (piece.length < pieceBytes) {
      this.#writer.raw(piece);
      return;
    }
    this.#gather();
    this.#addPiece(new Uint8Array(piece));
  }

  #gather(): void {
    this.#addPiece(this.#writer.take());
  }

  #addPiece(piece: Uint8Array): void {
    this.#pieces.push(piece);
    this.#piecesBytes += piece.length;
  }

  #close(): void {
    this.#gather();
    const bytes = this.#piecesBytes;
    this.#closed.push({
      number: this.#openGroup,
      address: this.#openAddress,
      records: this.#pieces,
      bytes,
      mark: this.#mark,
    });
    this.#closedBytes += bytes;
    this.#openGroup += 1;
    this.#openAddress += bytes + groupHeaderBytes;
    this.#pieces = [];
    this.#piecesBytes = 0;
  }
}
