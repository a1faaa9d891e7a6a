/**
 * Each image in a backup begins with the backup's format:
 *
 *     0 u8 · format u16 · the image
 *
 * The manifest says the same, but `state import` takes a backup's lines without it.
 */
import { encodeBase64 } from "../../codec/base64.ts";
import type { AnyEntry } from "../../features/backup/state-entry.ts";
import { LatticeError } from "../../model/error.ts";
import { storedFormats } from "../../model/version.ts";
import { hasMark } from "../../old-formats/backup.ts";
import { imageStart } from "../../features/backup/lines/long-lines.ts";

const markBytes = 3;
const mark = encodeBase64(Uint8Array.of(0, storedFormats.backup >> 8, storedFormats.backup));

/**
 * Marks the image that begins in a backup's line, or in a slice of it. Three bytes are whole
 * characters of base64, so the image need not be copied.
 */
export function marked(text: string): string {
  return text.replace(imageStart, (start) => start + mark);
}

/**
 * Takes the mark off an entry's image.
 * @throws LatticeError `incompatible` for the format of a later version
 */
export function unmarked(entry: AnyEntry): AnyEntry {
  if (!("image" in entry) || !hasMark(entry.image) || entry.image.length < markBytes) return entry;
  const format = (entry.image[1]! << 8) | entry.image[2]!;
  if (format > storedFormats.backup) {
    const why = `it has backup format ${format}, which this version of latticework does not know`;
    throw new LatticeError("incompatible", why);
  }
  return { ...entry, image: entry.image.subarray(markBytes) };
}
