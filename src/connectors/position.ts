/** A source stores its position both with and without the details that the JetStream adapter adds. */

/**
 * In a position string, separates the basic read position from extra details. Adapters must also
 * accept a position without them, which is what version 0.2.0 has stored.
 */
export const detailsMark = "\u001e+";

export function withoutDetails(position: string): string {
  return position.split(detailsMark, 1)[0]!;
}
