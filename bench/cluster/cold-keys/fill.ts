/** Creates carts, many at a time. */
import type { Client } from "latticework/client";
import { keyOf } from "../../lib/load.ts";
import type { CartSize, Functions } from "./functions.ts";

const concurrency = 64;

/** Fills the carts from number `from` up to, but not including, number `to`. */
export async function fill(
  client: Client<Functions>,
  [from, to]: readonly [number, number],
  size: CartSize,
): Promise<void> {
  let next = from;
  const work = async (): Promise<void> => {
    while (next < to) await client.get("cart", keyOf(next++)).fill(size);
  };
  await Promise.all(Array.from({ length: concurrency }, work));
}
