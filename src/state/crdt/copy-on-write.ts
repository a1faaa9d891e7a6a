/**
 * Marks which copy of an entity may change a node of state in place: the one that created it. A
 * clone shares all nodes, so from then on neither side owns them. A number rather than an object,
 * to save memory and references.
 */
export type Owner = number;

export const nobody: Owner = 0;

let lastOwner: Owner = nobody;

/** A mark that is not in use yet. */
export function newOwner(): Owner {
  lastOwner += 1;
  return lastOwner;
}
