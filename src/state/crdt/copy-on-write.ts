/**
 * Tells which copy of an entity may change a node of state in place: the one that created it. A
 * clone shares all nodes, so from then on neither side owns them. A number rather than an object,
 * to save memory and references.
 */
export type CopyOnWriteToken = number;

export const noToken: CopyOnWriteToken = 0;

let lastToken: CopyOnWriteToken = noToken;

/** Returns a new, unique copy-on-write token. */
export function newToken(): CopyOnWriteToken {
  lastToken += 1;
  return lastToken;
}
