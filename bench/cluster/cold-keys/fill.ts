/** Creates carts, many at a time. */
import type { Client } from "latticework/client";
import { eachIndex } from "../../lib/each-index.ts";
import { keyOf } from "../../lib/load.ts";
import type { Functions } from "./functions.ts";

/** The numbers of some keys, from the first up to but not including the second. */
type Range = readonly [from: number, to: number];

export function fill(client: Client<Functions>, range: Range, lineCount: number): Promise<void> {
  return eachIndex(...range, (index) => client.get("cart", keyOf(index)).fill(lineCount));
}
