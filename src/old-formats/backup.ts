/** Reads the backups of earlier releases. Their images of keys need no change. */

/**
 * Whether a backup is a consistent snapshot with the cluster's pending work. One of format 1 has each
 * key at another moment, without events and undelivered sends, so it is restored like an export.
 */
export function isCut(manifest: { readonly format: number }): boolean {
  return manifest.format > 1;
}

/** Whether an image begins with the mark of its format. Those of formats 1 to 3 do not, and never begin with 0. */
export function hasMark(image: Uint8Array): boolean {
  return image[0] === 0;
}
