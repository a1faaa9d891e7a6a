/**
 * Each image in a backup begins with the format of its cluster:
 *
 *     0 u8 · cluster format u16 · the image
 *
 * The manifest says the same, but is written by the command, which may be older than the nodes. No
 * image begins with 0, so nodes that do not know the mark refuse the key instead of misreading it.
 * Backups of clusters before format 12 have no marks.
 */
import { encodeBase64 } from "../../codec/base64.ts";
import type { AnyEntry } from "../../features/backup/state-entry.ts";
import { LatticeError } from "../../model/error.ts";
import type { ClusterFormat } from "../../runtime/cluster/cluster-format.ts";
import { formatSteps } from "../../runtime/cluster/format-steps.ts";
import { imageStart } from "../../features/backup/lines/long-lines.ts";

const markBytes = 3;

/**
 * Marks the image that begins in a backup's line, or in a slice of it. Three bytes are whole
 * characters of base64, so the image need not be copied.
 */
export function marked(text: string, format: number): string {
  const mark = encodeBase64(Uint8Array.of(0, format >> 8, format));
  return text.replace(imageStart, (start) => start + mark);
}

/**
 * Takes the mark off an entry's image, once the cluster is sure to understand what follows.
 * @throws LatticeError `incompatible` for the format of a later version, `failed_precondition` until
 *   an upgrade is finished
 */
export function unmarked(entry: AnyEntry, cluster: ClusterFormat, isDryRun = false): AnyEntry {
  if (!("image" in entry) || entry.image[0] !== 0 || entry.image.length < markBytes) return entry;
  const number = (entry.image[1]! << 8) | entry.image[2]!;
  const format = formatSteps.find((step) => step.format === number)?.format;
  if (format === undefined) {
    const why = `it has cluster format ${number}, which this version of latticework does not know`;
    throw new LatticeError("incompatible", why);
  }
  if (!isDryRun || cluster.current < format) cluster.require(format, "this backup");
  return { ...entry, image: entry.image.subarray(markBytes) };
}
