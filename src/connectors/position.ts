/**
 * Version 0.2.0 cannot parse the details that the JetStream adapter adds to its positions. A source
 * therefore stores a position both with and without them, so that nodes of either version can take over.
 */

/** Separates a position from its details. Adapters must also accept the position alone. */
export const detailsMark = "\u001e+";

export function withoutDetails(position: string): string {
  return position.split(detailsMark, 1)[0]!;
}
