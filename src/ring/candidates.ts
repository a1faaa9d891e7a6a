/**
 * The consistent-hashing ring, and the only file that may use `hashring`. The library works well
 * for what is needed here (ketama: 4 points per virtual node from md5, sorted points, binary
 * search), but has pitfalls, each of them with a test:
 *
 * 1. `get()` caches by key in a plain object: `get("__proto__")` pollutes `Object.prototype` of the
 *    whole process. Only `range()` is called, on names that are made here. Server names are kept in
 *    a plain object too: a node called `__proto__` would have no points. So every id gets a prefix.
 * 2. Servers without an explicit count of virtual nodes lose some to a rounding error at 7, 14, 28,
 *    49 … members. So each server gets its own count, never equal to the `vnode count` option.
 * 3. Equal points keep the order in which servers were given. So the ring is built from the sorted
 *    member list and never changed by `add` or `remove`.
 * 4. Its md5 is OpenSSL's, which refuses it where only approved algorithms may be used (FIPS). So
 *    another implementation is used: this hash protects no secrets.
 */
import { md5 } from "@noble/hashes/legacy.js";
import { utf8ToBytes } from "@noble/hashes/utils.js";
import HashRing from "hashring";
import { assert } from "../model/assert.ts";
import type { NodeId, PartitionId } from "../model/ids.ts";

/** The number of virtual nodes per unit of a member's weight. Each puts 4 points on the ring. */
const virtualNodesPerWeight = 40;
/**
 * The value passed as hashring's `vnode count` option. A server with exactly this count would hit a
 * rounding error, so none may have it.
 */
const forbiddenVirtualNodes = 1;
const idPrefix = "n:";

export interface RingMember {
  readonly id: NodeId;
  readonly weight: number;
}

/** Ranks the members as candidate owners of each partition, using a consistent-hashing ring. */
export class Candidates {
  readonly #ring: HashRing;
  readonly #count: number;

  /**
   * @param members sorted by id, without duplicates
   * @param countMax how many candidates a partition gets, when there are as many members
   */
  constructor(members: readonly RingMember[], countMax: number) {
    this.#count = Math.min(members.length, countMax);
    const servers: Record<string, { readonly vnodes: number }> = {};
    for (const { id, weight } of members) servers[idPrefix + id] = { vnodes: virtualNodes(weight) };
    this.#ring = new HashRing(servers, hash, {
      "vnode count": forbiddenVirtualNodes,
      "max cache size": 1,
    });
  }

  of(partition: PartitionId): readonly NodeId[] {
    if (this.#count === 0) return [];
    const names = this.#ring.range(`p:${partition}`, this.#count);
    return names.map((name) => name.slice(idPrefix.length));
  }
}

/**
 * Hashes a name with MD5 for `hashring`, which accepts any bytes although its types require a
 * `Buffer`.
 */
function hash(name: string): Buffer {
  return md5(utf8ToBytes(name)) as Buffer;
}

function virtualNodes(weight: number): number {
  const count = Math.round(virtualNodesPerWeight * weight);
  assert(count > forbiddenVirtualNodes, `weight ${weight} is too small for a ring`);
  return count;
}
