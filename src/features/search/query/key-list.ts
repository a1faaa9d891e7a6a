/**
 * The sorted keys of one function in one partition. The name strings are shared with the replica,
 * so a key takes 8 bytes.
 */
import { assert } from "../../../model/assert.ts";
import type { EntityName } from "../../../model/ids.ts";
import { sortInSteps } from "../../../model/sort-in-steps.ts";
import { bisect } from "../../../model/bisect.ts";
import { compareTexts, compareToPrefix, sortTexts } from "./order.ts";
import type { Page } from "./page.ts";
import type { KeysQuery } from "./query.ts";

/** Returns the cluster time at which an entity's state expires, or 0 if it has no state. */
export type VisibleUntil = (name: EntityName) => number;

/** Far more than a partition commits between two steps, so that a build ends. */
const missedPerStep = 4_096;

export class KeyList {
  /** The prefix of the function's entity names: `function/`. */
  readonly #start: string;
  readonly #visibleUntil: VisibleUntil;
  #names: EntityName[] = [];
  readonly #steps: Iterator<void>;
  /** The keys that have changed while the list is being built. */
  #missed: Set<EntityName> | undefined = new Set();
  readonly #expiring = new Map<EntityName, number>();
  /** No key expires before this cluster time, apart from those that `takeExpired` has returned. */
  nextExpiryAt = Infinity;

  /** @param names the partition's entity names; those of other functions are ignored */
  constructor(functionName: string, names: Iterable<EntityName>, visibleUntil: VisibleUntil) {
    this.#start = `${functionName}/`;
    this.#visibleUntil = visibleUntil;
    this.#steps = this.#build([...names]);
  }

  /** Takes one step of the build, and returns whether the list can be read. */
  advance(): boolean {
    const { done } = this.#steps.next();
    assert(
      done !== true || this.#missed === undefined,
      "a list whose build has failed is not read",
    );
    return done === true;
  }

  *#build(names: readonly EntityName[]): Generator<void, void> {
    const isListed = (name: EntityName): boolean =>
      name.startsWith(this.#start) && this.#look(name);
    this.#names = yield* sortInSteps(names, isListed, { compare: compareTexts, sort: sortTexts });
    let count = 0;
    for (const name of this.#missed!) {
      this.#missed!.delete(name);
      this.#update(name);
      if (++count % missedPerStep === 0) yield;
    }
    this.#missed = undefined;
  }

  /** Adds or removes a changed entity, which must belong to this list's function. */
  changed(name: EntityName): void {
    if (this.#missed === undefined) this.#update(name);
    else this.#missed.add(name);
  }

  /** Whether a page would show an entity, as far as the list knows of its changes. */
  shows(name: EntityName, now: number): boolean {
    return this.#names[this.#placeOf(name)] === name && this.#isUnexpired(name, now);
  }

  /** Returns the keys that have expired since the last call. */
  takeExpired(now: number): string[] {
    const since = this.nextExpiryAt;
    if (since > now) return [];
    const keys: string[] = [];
    this.nextExpiryAt = Infinity;
    for (const [name, at] of this.#expiring) {
      if (at > now) this.nextExpiryAt = Math.min(this.nextExpiryAt, at);
      else if (at >= since) keys.push(name.slice(this.#start.length));
    }
    return keys;
  }

  #placeOf(name: EntityName): number {
    return bisect(this.#names, (other) => compareTexts(other, name) >= 0);
  }

  #isUnexpired(name: EntityName, now: number): boolean {
    return (this.#expiring.get(name) ?? Infinity) > now;
  }

  #update(name: EntityName): void {
    this.#expiring.delete(name);
    const at = this.#placeOf(name);
    const wasThere = this.#names[at] === name;
    if (this.#look(name) === wasThere) return;
    if (wasThere) this.#names.splice(at, 1);
    else this.#names.splice(at, 0, name);
  }

  page({ prefix, after }: KeysQuery, most: number, now: number): Page<string> {
    const names = this.#names;
    const [start, last] = [this.#start + prefix, this.#start + after];
    const from = bisect(
      names,
      (name) => compareTexts(name, last) > 0 && compareTexts(name, start) >= 0,
    );
    const to =
      prefix === "" ? names.length : bisect(names, (name) => compareToPrefix(name, start) > 0);
    const items: string[] = [];
    for (let at = from; at < to; at++) {
      if (items.length === most) return { items, hasMore: true };
      const name = names[at]!;
      if (this.#isUnexpired(name, now)) items.push(name.slice(this.#start.length));
    }
    return { items, hasMore: false };
  }

  /** Whether an entity has state and so belongs in the list. Also records its expiry time. */
  #look(name: EntityName): boolean {
    const until = this.#visibleUntil(name);
    if (until > 0 && until < Infinity) {
      this.#expiring.set(name, until);
      this.nextExpiryAt = Math.min(this.nextExpiryAt, until);
    }
    return until > 0;
  }
}
