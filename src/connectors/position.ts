/**
 * Version 0.2.0 cannot parse the details that the JetStream adapter adds to its positions. A source
 * therefore stores a position both with and without them, so that nodes of either version can take over.
 */

/**
 * In a position string, separates the basic read position from extra details that version 0.2.0
 * cannot parse. Adapters must also accept a position without the details.
 */
export const detailsMark = "\u001e+";

export function withoutDetails(position: string): string {
  return position.split(detailsMark, 1)[0]!;
}
