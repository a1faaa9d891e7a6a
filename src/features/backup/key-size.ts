/** Size limits and timeouts for the keys in a backup or an export. */
import { LatticeError } from "../../model/error.ts";
import type { Entity } from "../../state/entity.ts";

const mebibyte = 1024 * 1024;

/**
 * The largest encoded key in a backup. In base64 it still fits into a JavaScript string, and into
 * the longest line that a restore reads.
 */
const imageBytesMax = 360 * mebibyte;

/**
 * Encodes an entity for a backup.
 * @throws LatticeError `too_large` if it would be too large to restore
 */
export function restorableImageOf(entity: Entity): Uint8Array {
  const image = entity.encode();
  if (image.length <= imageBytesMax) return image;
  throw new LatticeError(
    "too_large",
    `${entity.name} takes more than the ${imageBytesMax / mebibyte} MiB that a backup allows for a key: ` +
      "discard its refused sends, or wait until the results that it keeps for retries have expired",
  );
}

/** How long writing a key may take: ten seconds, and one more for each 2 MiB. */
export function writeTimeoutMs(image: Uint8Array): number {
  return 10_000 + 1_000 * Math.floor(image.length / (2 * mebibyte));
}
