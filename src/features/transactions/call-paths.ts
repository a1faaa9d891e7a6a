/** The paths that place calls in the tree of their attempt. That of a call, such as `2.1.`, begins those below it. */

/** Whether a call has one of the paths, or lies below one. */
export function isBelowAny(path: string, paths: ReadonlySet<string>): boolean {
  for (let end = path.indexOf("."); end >= 0; end = path.indexOf(".", end + 1))
    if (paths.has(path.slice(0, end + 1))) return true;
  return false;
}

/**
 * Whether a call that waits for a key could be in a deadlock with the call that uses it. It cannot if its
 * own caller has also led to that one, because it then holds nothing that the other could need.
 */
export function mayCross(waiting: string, using: string): boolean {
  return !using.startsWith(waiting.slice(0, waiting.lastIndexOf(".", waiting.length - 2) + 1));
}
