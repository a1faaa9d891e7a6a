/**
 * Counts and sums by group. Each sum tracks its rounding error in a second number (Knuth's
 * two-sum), so it does not drift as fractional values are added and removed.
 */
import type { Group, IndexValue } from "../../../definition/search.ts";
import { compareValues } from "./order.ts";

/** One group's count and sum, as stored and as sent. `rest` is the sum's rounding error. */
export type Subtotal = [value: IndexValue, count: number, sum: number, rest: number];

export class Sums {
  readonly #groups = new Map<IndexValue, Subtotal>();

  get size(): number {
    return this.#groups.size;
  }

  /** Adds to a group's count and sum. Negative numbers undo an earlier addition. */
  add(value: IndexValue, count: number, amount: number, rest = 0): void {
    const group = this.#groups.get(value);
    if (group === undefined) this.#groups.set(value, [value, count, amount, rest]);
    else if (group[1] + count === 0) this.#groups.delete(value);
    else {
      const before = group[2];
      const sum = before + amount;
      const taken = sum - before;
      group[1] += count;
      group[2] = sum;
      group[3] += rest + (before - (sum - taken) + (amount - taken));
    }
  }

  /** Returns a copy of the groups, which later additions do not change. */
  subtotals(): Subtotal[] {
    return Array.from(this.#groups.values(), (group) => [...group]);
  }

  /** Returns the groups, sorted by value. */
  groups(): Group<IndexValue>[] {
    return [...this.#groups.values()]
      .map(([value, count, sum, rest]) => ({ value, count, sum: sum + rest }))
      .sort((a, b) => compareValues(a.value, b.value));
  }

  /** Returns the count and sum over all groups. */
  overall(): { readonly count: number; readonly sum: number } {
    const all = new Sums();
    for (const [, count, sum, rest] of this.#groups.values()) all.add(null, count, sum, rest);
    const { count = 0, sum = 0 } = all.groups()[0] ?? {};
    return { count, sum };
  }
}
