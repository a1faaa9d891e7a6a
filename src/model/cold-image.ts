/** The image of an entity, which may be in memory or only in this node's log. */
import { lengthOf, type Chunked } from "./chunked.ts";

/**
 * The image of a cold entity, which is read on demand. To keep one beyond the current turn of the
 * event loop, pin the log.
 */
export interface ColdImage {
  readonly byteCount: number;
  /** Reads the bytes from the log, and throws if that fails. */
  read(): Chunked;
}

export function isCold(image: Chunked | ColdImage): image is ColdImage {
  return "read" in image;
}

/** Returns the bytes of an image, reading them if it is cold. */
export function bytesOf(image: Chunked | ColdImage): Chunked {
  return isCold(image) ? image.read() : image;
}

/** Returns the size of an image without reading it. */
export function byteCountOf(image: Chunked | ColdImage): number {
  return isCold(image) ? image.byteCount : lengthOf(image);
}
