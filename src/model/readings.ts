/**
 * The names of built-in queries that clients may call and watch. They start with a parenthesis,
 * which handler names cannot, so the two never collide.
 */

/**
 * The built-in query behind `keys`, `find` and `total`. Any node answers it, whatever the call's
 * key.
 */
export const searchOperation = "(search)";
/** The built-in query behind `holderOf`. Any node answers it too. */
export const holderOperation = "(holder)";
/** The built-in query that reads a key's events. */
export const eventsOperation = "(events)";
/** The built-in query that reads a page of a table's rows. */
export const rowsOperation = "(range)";
/**
 * The built-in operation for all requests of document editors (`documents.ts`). It is retried like
 * a query.
 */
export const documentOperation = "(document)";
/**
 * The built-in query for a key's broadcasts. It can only be watched, and each `snapshot` message
 * carries one broadcast.
 */
export const broadcastsOperation = "(broadcasts)";

/** Builds the input of `eventsOperation`. Without a task it is the bare cursor. */
export function eventsInput(after: string | undefined, task: string | undefined) {
  if (task === undefined) return after;
  return { task, ...(after !== undefined && { after }) };
}

export function isReading(operation: unknown): boolean {
  return (
    operation === searchOperation ||
    operation === holderOperation ||
    operation === eventsOperation ||
    operation === rowsOperation ||
    operation === documentOperation
  );
}
