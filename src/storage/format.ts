/**
 * The bytes of a log. It is a folder of segments, each named after the number of its first group;
 * groups are numbered from 1 without a gap.
 *
 *   segment  "lattice\n" · version u32 · marker · CRC-32 of these u32 | group | group | …
 *   group    marker · number f64 · length u32 · CRC-32 of both and the records u32 | records
 *   record   length varint · 4 × (partition + 1) + kind varint · bytes
 *
 * The marker, as in Avro's files, is 8 random bytes that all segments of one log share: by it groups
 * are found behind a damaged one, and no bytes that a user stores can pass for a group.
 */
import { crc32 } from "node:zlib";

/**
 * The newest version, and that in which a log begins. Their bytes differ only in this number, which keeps
 * an earlier release from opening a log whose records it may not understand.
 */
export const formatVersion = 3;
export const firstVersion = 1;

const magic = Buffer.from("lattice\n");
export const markerBytes = 8;
const crcBytes = 4;
const versionAt = magic.length;
const markerAt = versionAt + 4;
const headerCrcAt = markerAt + markerBytes;
/** In all versions, and up to here they are all alike. */
export const segmentHeaderBytes = headerCrcAt + crcBytes;

export function segmentHeader(marker: Buffer, version: number): Buffer {
  const header = Buffer.alloc(segmentHeaderBytes);
  header.set(magic);
  header.writeUInt32LE(version, versionAt);
  header.set(marker, markerAt);
  header.writeUInt32LE(crc32(header.subarray(0, headerCrcAt)), headerCrcAt);
  return header;
}

export interface SegmentHeader {
  readonly version: number;
  readonly marker: Buffer;
}

/** `undefined` if it is damaged, or cut off. */
export function readSegmentHeader(bytes: Buffer): SegmentHeader | undefined {
  if (bytes.length < segmentHeaderBytes || !bytes.subarray(0, versionAt).equals(magic)) return;
  if (crc32(bytes.subarray(0, headerCrcAt)) !== bytes.readUInt32LE(headerCrcAt)) return;
  const marker = Buffer.from(bytes.subarray(markerAt, headerCrcAt));
  return { version: bytes.readUInt32LE(versionAt), marker };
}

const numberAt = markerBytes;
const lengthAt = numberAt + 8;
const groupCrcAt = lengthAt + 4;
export const groupHeaderBytes = groupCrcAt + crcBytes;

/** @param records in pieces */
export function groupHeader(
  marker: Buffer,
  number: number,
  records: readonly Uint8Array[],
): Uint8Array {
  const header = Buffer.allocUnsafe(groupHeaderBytes);
  header.set(marker);
  header.writeDoubleLE(number, numberAt);
  let length = 0;
  for (const piece of records) length += piece.length;
  header.writeUInt32LE(length, lengthAt);
  let crc = crc32(header.subarray(numberAt, groupCrcAt));
  for (const piece of records) crc = crc32(piece, crc);
  header.writeUInt32LE(crc, groupCrcAt);
  return header;
}

export type GroupFound =
  | { readonly type: "group"; readonly number: number; readonly records: Buffer }
  /** To tell, so many bytes are needed. */
  | { readonly type: "more"; readonly bytes: number }
  | { readonly type: "bad" };

const bad: GroupFound = { type: "bad" };

/**
 * What `bytes` begins with.
 * @param fileBytes how many there are to the end of the file
 */
export function findGroup(bytes: Buffer, fileBytes: number, marker: Buffer): GroupFound {
  if (fileBytes < groupHeaderBytes) return bad;
  if (bytes.length < groupHeaderBytes) return { type: "more", bytes: groupHeaderBytes };
  if (!bytes.subarray(0, markerBytes).equals(marker)) return bad;
  const end = groupHeaderBytes + bytes.readUInt32LE(lengthAt);
  if (end > fileBytes) return bad;
  if (end > bytes.length) return { type: "more", bytes: end };
  const records = bytes.subarray(groupHeaderBytes, end);
  const crc = crc32(records, crc32(bytes.subarray(numberAt, groupCrcAt)));
  if (crc !== bytes.readUInt32LE(groupCrcAt)) return bad;
  return { type: "group", number: bytes.readDoubleLE(numberAt), records };
}

const segmentName = /^(\d+)\.segment$/;
/** So that they are listed in order. */
const digits = 12;

export function segmentNameOf(firstGroup: number): string {
  return `${String(firstGroup).padStart(digits, "0")}.segment`;
}

/** Added to its name until its first group is on the disk. */
export const partEnding = ".part";

/** The number of its first group; `undefined` if it is no segment. */
export function firstGroupOf(name: string): number | undefined {
  const found = segmentName.exec(name);
  return found === null ? undefined : Number(found[1]);
}
