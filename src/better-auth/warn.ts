/** Warns of a mistake in a site's setup. Better Auth's own logger may be turned off, or not exist yet. */
export function warn(message: string): void {
  // eslint-disable-next-line no-console -- see above
  console.warn(`latticework: ${message}`);
}
