/**
 * A span is a cursor that also says where its page ends. A live list watches one span for each page,
 * so neighboring pages meet whatever is inserted or removed. A user's query passes a span on like
 * any cursor.
 *
 * The page of a span has no `cursor` if it holds the whole span. If the span has outgrown its room,
 * the page has the usual size, and its `cursor` says where to split the span.
 */

/** A span may hold this many times the `limit` of a page. */
export const spanGrowth = 2;

/** Joins two cursors, which never contain a dot. `""` stands for the start or the end of the list. */
export function spanOf(from: string, to: string): string {
  return `${from}.${to}`;
}

/** Returns the ends of a span. A plain cursor has no `to`. */
export function endsOf(cursor: string): { readonly from: string; readonly to?: string } {
  const dot = cursor.indexOf(".");
  return dot < 0 ? { from: cursor } : { from: cursor.slice(0, dot), to: cursor.slice(dot + 1) };
}
