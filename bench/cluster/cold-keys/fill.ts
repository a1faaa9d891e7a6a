/** Creates carts, many at a time. */
import type { Client } from "latticework/client";
import { keyOf } from "../../lib/load.ts";
import type { CartSize, Functions } from "./functions.ts";

const concurrency = 64;

/** The numbers of some keys, from the first up to but not including the second. */
type Range = readonly [from: number, to: number];

export function fill(client: Client<Functions>, range: Range, size: CartSize): Promise<void> {
  return eachKey(range, (key) => client.get("cart", key).fill(size));
}

export async function eachKey(
  [from, to]: Range,
  call: (key: string) => Promise<unknown>,
): Promise<void> {
  let next = from;
  const work = async (): Promise<void> => {
    while (next < to) await call(keyOf(next++));
  };
  await Promise.all(Array.from({ length: concurrency }, work));
}
