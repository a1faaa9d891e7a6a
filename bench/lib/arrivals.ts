/** Counts messages where they arrive. A sender that accepts them quickly may only be queueing them. */
import { setTimeout as pause } from "node:timers/promises";
import { keyOf, type Timing } from "./load.ts";

const pollMs = 50;
const readersAtOnce = 256;

/** Measures how fast a count grows, under a load that starts now with this timing. */
export async function arrivalsPerS(
  arrived: () => Promise<number>,
  timing: Timing,
): Promise<number> {
  const countAfter = async (ms: number) => {
    await pause(ms);
    return { count: await arrived(), at: performance.now() };
  };
  const { warmUpMs, measureMs } = timing;
  const [first, last] = await Promise.all([countAfter(warmUpMs), countAfter(warmUpMs + measureMs)]);
  return ((last.count - first.count) / (last.at - first.at)) * 1_000;
}

/** @throws Error if more than `expected` arrive, or fewer and then none for `patienceMs` */
export async function awaitArrivals(
  expected: number,
  arrived: () => Promise<number>,
  patienceMs = 5_000,
): Promise<void> {
  let count = await arrived();
  let grownAt = performance.now();
  while (count < expected && performance.now() - grownAt < patienceMs) {
    await pause(pollMs);
    const before = count;
    count = await arrived();
    if (count > before) grownAt = performance.now();
  }
  if (count !== expected) throw new Error(`${count} of ${expected} messages arrived`);
}

export async function sumOverKeys(
  keyCount: number,
  countOf: (key: string) => Promise<number>,
): Promise<number> {
  let [next, sum] = [0, 0];
  const read = async (): Promise<void> => {
    while (next < keyCount) {
      const count = await countOf(keyOf(next++));
      sum += count;
    }
  };
  await Promise.all(Array.from({ length: readersAtOnce }, read));
  return sum;
}
