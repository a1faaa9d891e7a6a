/** The first so many values of an iterable, or all. */
export async function collect<T>(values: AsyncIterable<T>, count = Infinity): Promise<T[]> {
  const all: T[] = [];
  for await (const value of values) if (all.push(value) === count) break;
  return all;
}
