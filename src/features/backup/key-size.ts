/** How large a key in a backup or an export can be, and what a large one needs. */
import { LatticeError } from "../../model/error.ts";
import type { ValueBounds } from "../../model/value-check.ts";
import { maxValueDepth } from "../../model/value.ts";
import type { Entity } from "../../state/entity.ts";

const mebibyte = 1024 * 1024;

/** A state holds many values, within maps and documents, so it can exceed the bounds of one. */
export const stateBounds: ValueBounds = { depthMax: 2 * maxValueDepth, nodesMax: 16 * mebibyte };

/** The commit of a larger key may not fit into a frame, and older nodes know no fragments. */
export const format9ImageBytesMax = 12 * mebibyte;

/** In base64 this still fits into a line that a restore reads, and into a JavaScript string. */
const imageBytesMax = 360 * mebibyte;

/**
 * The image of a key for a backup.
 * @throws LatticeError `too_large` if it could not be restored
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
