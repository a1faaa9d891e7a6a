/**
 * Remembers on which states of keys a query has returned quickly at their primaries. Only there may it run on
 * this node's copies. A query that hangs on some state then blocks one node, and not all its owners.
 */
import type { EntityName } from "../../../model/ids.ts";
import { sharesToSpare } from "../../../model/memory-shares.ts";
import type { RegisteredOperation } from "../../../runtime/registry/registry.ts";

/** The estimated memory of one entry, with a name that nothing else keeps. */
const entryBytes = 128;

export class TriedStates {
  readonly #countMax: number;
  /** For each query, the positions at which the keys had last changed when it was tried. */
  #positions = new WeakMap<RegisteredOperation, Map<EntityName, number>>();
  #count = 0;

  constructor(heapBytesMax: number) {
    this.#countMax = (sharesToSpare.triedStates * heapBytesMax) / entryBytes;
  }

  has(query: RegisteredOperation, name: EntityName, changedAt: number): boolean {
    return this.#positions.get(query)?.get(name) === changedAt;
  }

  add(query: RegisteredOperation, name: EntityName, changedAt: number): void {
    if (this.#count >= this.#countMax) this.clear();
    let positions = this.#positions.get(query);
    if (positions === undefined)
      this.#positions.set(query, (positions = new Map<EntityName, number>()));
    const { size } = positions;
    this.#count += positions.set(name, changedAt).size - size;
  }

  clear(): void {
    this.#positions = new WeakMap();
    this.#count = 0;
  }
}
