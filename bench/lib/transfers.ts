/** Transfers among many accounts, the same for every bank. */
import { keyOf } from "./load.ts";
import type { Caller } from "./subject.ts";

export interface Bank {
  /** Of 1, if the payer has it. */
  transfer(from: string, to: string): Promise<unknown>;
  /** Resolves when every deposit has landed. */
  landed?(): Promise<void>;
  /** What an account has gained since the start. */
  gainOf(key: string): Promise<number>;
}

export const openingBalance = 1e9;
export const roundSize = 10_240;
const accountCount = 100_000;
const concurrency = 256;

/** A plain call, as the warm-up makes it, is one transfer; one of `uniform` or `zipf` is a whole round. */
export function transferring(bank: Bank): Caller {
  const gains = new Map<string, number>();
  const touched = new Set<string>();
  const note = (key: string, gain: number): void => {
    gains.set(key, (gains.get(key) ?? 0) + gain);
    touched.add(key);
  };
  const transfer = (draw: () => number): Promise<unknown> => {
    const [from, to] = [keyOf(draw()), keyOf(draw())];
    note(from, -1);
    note(to, 1);
    return bank.transfer(from, to);
  };
  const by = (draw: () => number): Caller => ({
    weight: roundSize,
    async call() {
      await each(Array.from({ length: roundSize }), () => transfer(draw));
      await bank.landed?.();
    },
    // Each balance, which is more than their sum.
    async check() {
      await each([...touched], async (key) => {
        const gain = await bank.gainOf(key);
        if (gain !== gains.get(key))
          throw new Error(`${key} gained ${gain}, not ${gains.get(key)!}`);
      });
      touched.clear();
    },
  });
  const uniform = (): number => Math.floor(Math.random() * accountCount);
  const zipf = zipfDraw(1.5);
  return {
    call: () => transfer(uniform),
    of: (operation) => by(operation === "zipf" ? zipf : uniform),
  };
}

async function each<T>(items: readonly T[], work: (item: T) => Promise<unknown>): Promise<void> {
  const rest = items.values();
  const worker = async (): Promise<void> => {
    for (const item of rest) await work(item);
  };
  await Promise.all(Array.from({ length: concurrency }, worker));
}

export function zipfDraw(exponent: number, count = accountCount): () => number {
  let sum = 0;
  const upTo = Float64Array.from({ length: count }, (_, at) => (sum += (at + 1) ** -exponent));
  return () => {
    const drawn = Math.random() * sum;
    // Nearly all draws end at the first few.
    return upTo.findIndex((bound) => bound >= drawn);
  };
}
