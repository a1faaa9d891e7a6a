/**
 * Identifies the copy of an entity that created a node of the state tree. Only that copy may change
 * the node in place. After cloning, all nodes are shared, so neither the original nor the clone
 * owns them. It is a number rather than an object, to save memory and references.
 */
export type CopyOnWriteToken = number;

export const noToken: CopyOnWriteToken = 0;

let lastToken: CopyOnWriteToken = noToken;

/** Returns a new, unique copy-on-write token. */
export function newToken(): CopyOnWriteToken {
  lastToken += 1;
  return lastToken;
}
