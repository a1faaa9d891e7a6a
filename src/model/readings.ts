/**
 * Queries that no definition names, but clients may ask and watch. No handler's name can start like
 * these.
 */

/** Keys, matches or totals of a function. Any node answers, whatever the key of the call is. */
export const searchOperation = "(search)";
/** Events of one key. */
export const eventsOperation = "(events)";
/** All that the editors of a key's document ask (`documents.ts`). It is repeated like a query. */
export const documentOperation = "(document)";
/** The broadcasts of one key. It can only be watched, and each `snapshot` is one of them. */
export const broadcastsOperation = "(broadcasts)";

export function isReading(operation: unknown): boolean {
  return (
    operation === searchOperation ||
    operation === eventsOperation ||
    operation === documentOperation
  );
}
