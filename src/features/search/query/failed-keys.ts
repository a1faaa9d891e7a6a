/** The keys that have no row in an index, by reason. They are sorted, to count those of a prefix. */
import type { LeftOut, LeftOutKey } from "../../../definition/search.ts";
import { examplesMax } from "./left-out.ts";
import { bisect, compareTexts, compareToPrefix } from "./order.ts";

type Reason = LeftOutKey["reason"];

export class FailedKeys {
  readonly #byReason = new Map<Reason, string[]>();

  get all(): readonly string[] {
    return [...this.#byReason.values()].flat();
  }

  /** Notes why a key has failed, or with `undefined` that it has not. Returns whether that is new. */
  set(key: string, reason: Reason | undefined): boolean {
    if (reason !== undefined && !this.#byReason.has(reason)) this.#byReason.set(reason, []);
    let isNew = false;
    for (const [each, keys] of this.#byReason) {
      const at = bisect(keys, (other) => compareTexts(other, key) >= 0);
      if ((keys[at] === key) === (each === reason)) continue;
      if (each === reason) keys.splice(at, 0, key);
      else keys.splice(at, 1);
      isNew = true;
    }
    return isNew;
  }

  /** Counts the keys that start with `prefix`, once for each reason. */
  *within(prefix: string): Iterable<LeftOut> {
    for (const [reason, keys] of this.#byReason) {
      const from = bisect(keys, (key) => compareToPrefix(key, prefix) >= 0);
      const count = bisect(keys, (key) => compareToPrefix(key, prefix) > 0) - from;
      const first = keys.slice(from, from + Math.min(count, examplesMax));
      if (count > 0) yield { count, examples: first.map((key) => ({ key, reason })) };
    }
  }
}
