/**
 * The numbered, unsettled calls of a caller, by entity. The oldest number allows the entity to
 * forget older results (`received`, RIFL). It is tracked per entity, so that one slow call does not
 * make the dedupe tables of other entities grow. Entities without pending calls take no memory, so
 * the table is as small as the number of pending calls, however many keys are called.
 *
 * It is a hash table whose chains are linked through the calls themselves. A `Map` with so many
 * insertions and deletions would be rebuilt every few hundred calls, and the old copies would keep
 * answered calls alive until the next full garbage collection.
 *
 *     bucket ─▶ oldest call of an entity ─neighbour▶ oldest call of another one with that bucket
 *                 └─newer▶ … ─newer▶ newest
 */
import { hashText } from "../model/hash-text.ts";

export interface UnsettledCall<Call> {
  readonly functionName: string;
  readonly key: string;
  /** The call's sequence number, which increases with every call of its caller. */
  readonly sequence: number;
  /** The previous unsettled call to the same entity. Only `UnsettledCalls` writes these links. */
  older: Call | undefined;
  newer: Call | undefined;
  /**
   * The newest unsettled call to the same entity. It is set only on the oldest call, and only if
   * there are several.
   */
  newest: Call | undefined;
  /**
   * The oldest call to the next entity in the same hash bucket. It is set only on an entity's
   * oldest call.
   */
  neighbour: Call | undefined;
  keyHash: number;
}

/**
 * The size of the hash table, a power of two. When a client has the maximum number of calls in
 * flight, a bucket holds 64 entries on average.
 */
const bucketCount = 4_096;

export class UnsettledCalls<Call extends UnsettledCall<Call>> {
  readonly #buckets: (Call | undefined)[] = new Array<undefined>(bucketCount).fill(undefined);

  /** Starts tracking a call. Its number must be higher than those of all tracked calls. */
  begin(call: Call): void {
    // V8 stores a signed integer in the field itself, without allocating.
    call.keyHash = hashText(call.key) | 0;
    const oldest = this.#oldest(call);
    if (oldest === undefined) {
      const bucket = bucketOf(call);
      call.neighbour = this.#buckets[bucket];
      this.#buckets[bucket] = call;
      return;
    }
    const newest = oldest.newest ?? oldest;
    newest.newer = call;
    call.older = newest;
    oldest.newest = call;
  }

  /**
   * The number below which the caller has the answers to all its calls to the same entity as
   * `call`.
   */
  received(call: Call): number {
    return call.older === undefined ? call.sequence : (this.#oldest(call) ?? call).sequence;
  }

  settle(call: Call): void {
    const { older, newer } = call;
    if (older === undefined) {
      this.#replace(call, newer);
    } else {
      older.newer = newer;
      if (newer === undefined) this.#shorten(call, older);
    }
    if (newer !== undefined) newer.older = older;
    call.older = undefined;
    call.newer = undefined;
    call.newest = undefined;
    call.neighbour = undefined;
  }

  #oldest(call: Call): Call | undefined {
    let oldest = this.#buckets[bucketOf(call)];
    while (oldest !== undefined && !isSameEntity(oldest, call)) oldest = oldest.neighbour;
    return oldest;
  }

  /** Replaces the oldest call of an entity in its bucket by the next one. */
  #replace(oldest: Call, next: Call | undefined): void {
    const { neighbour, newest } = oldest;
    if (next !== undefined) {
      next.newest = newest === next ? undefined : newest;
      next.neighbour = neighbour;
    }
    const instead = next ?? neighbour;
    const bucket = bucketOf(oldest);
    let before = this.#buckets[bucket];
    if (before === oldest) {
      this.#buckets[bucket] = instead;
      return;
    }
    while (before !== undefined && before.neighbour !== oldest) before = before.neighbour;
    if (before !== undefined) before.neighbour = instead;
  }

  /**
   * Makes `newest` the tail of an entity's list of calls, after the previous tail `gone` has
   * settled.
   */
  #shorten(gone: Call, newest: Call): void {
    const oldest = this.#oldest(gone);
    if (oldest !== undefined) oldest.newest = oldest === newest ? undefined : newest;
  }
}

function isSameEntity<Call extends UnsettledCall<Call>>(a: Call, b: Call): boolean {
  return a.keyHash === b.keyHash && a.key === b.key && a.functionName === b.functionName;
}

function bucketOf<Call extends UnsettledCall<Call>>(call: Call): number {
  return call.keyHash & (bucketCount - 1);
}
