import assert from "node:assert/strict";

/** A function that awaits the next value of an iterable, or the next one of which something holds. */
export function nextOf<T>(values: AsyncIterable<T>): (holds?: (value: T) => boolean) => Promise<T> {
  const iterator = values[Symbol.asyncIterator]();
  return async (holds = () => true) => {
    for (;;) {
      const next = await iterator.next();
      assert.ok(next.done !== true, "it has ended");
      if (holds(next.value)) return next.value;
    }
  };
}
