/**
 * The on-disk format of a log. A log is a folder of segments, each named after the number of its
 * first group. Groups are numbered from 1 without gaps.
 *
 *   segment  "lattice" and a line feed · version u32 · marker · CRC-32 of these u32 | group | …
 *   group    marker · number f64 · length u32 · CRC-32 of both and the records u32 | records
 *   record   length varint · 4 × (partition + 1) + kind varint · bytes
 *
 * As in Avro files, the marker is 8 random bytes that all segments of one log share. It lets a
 * reader find groups after a damaged one, and keeps user data from passing for a group.
 */
import { crc32 } from "node:zlib";
import { storedFormats } from "../model/version.ts";

/**
 * The version of the log format. All versions have the same layout; the number only keeps an earlier
 * release from opening a log whose records it may not understand.
 */
export const formatVersion = storedFormats.folder;

const magic = Buffer.from("lattice\n");
export const markerBytes = 8;
const crcBytes = 4;
const versionAt = magic.length;
const markerAt = versionAt + 4;
const headerCrcAt = markerAt + markerBytes;
/** The size of a segment's header, whose layout must be the same in all format versions. */
export const segmentHeaderBytes = headerCrcAt + crcBytes;

export function segmentHeader(marker: Buffer): Buffer {
  const header = Buffer.alloc(segmentHeaderBytes);
  header.set(magic);
  header.writeUInt32LE(formatVersion, versionAt);
  header.set(marker, markerAt);
  header.writeUInt32LE(crc32(header.subarray(0, headerCrcAt)), headerCrcAt);
  return header;
}

export interface SegmentHeader {
  readonly version: number;
  readonly marker: Buffer;
}

/** Parses a segment's header; `undefined` if it is damaged or truncated. */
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

/** Builds the header of a group, with the length and checksum of its encoded records. */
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
  /** The buffer must hold this many bytes before the group can be checked. */
  | { readonly type: "more"; readonly bytes: number }
  | { readonly type: "bad" };

const bad: GroupFound = { type: "bad" };

/**
 * Parses and verifies the group of records at the start of `bytes`.
 * @param fileBytes the number of bytes from there to the end of the file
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
/** Segment names are padded to this many digits, so that they sort in order. */
const digits = 12;

export function segmentNameOf(firstGroup: number): string {
  return `${String(firstGroup).padStart(digits, "0")}.segment`;
}

/** The suffix of an incomplete log, and of a segment whose first group is not on disk yet. */
export const partEnding = ".part";

/**
 * The number of a segment's first group, parsed from its file name; `undefined` for other files.
 */
export function firstGroupOf(name: string): number | undefined {
  const found = segmentName.exec(name);
  return found === null ? undefined : Number(found[1]);
}
