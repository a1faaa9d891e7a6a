/** The carts and the calls that all sides of the comparison share. */

export const cartCount = 300;

/** The number of lines in each kind of cart. */
export const lineCounts = { map: 20, largeMap: 200, register: 20, table: 20 };
export type CartKind = keyof typeof lineCounts;

/** `add` raises the quantity of one line and returns the total. `show` returns all lines. */
export const cartCalls: Readonly<Record<string, readonly [CartKind, "add" | "show"]>> = {
  "add to a map of 20": ["map", "add"],
  "show a map of 20": ["map", "show"],
  "add to a map of 200": ["largeMap", "add"],
  "add to a register of 20": ["register", "add"],
  "show a table of 20": ["table", "show"],
};

export type Line = ReturnType<typeof linesOf>[number];

export function linesOf(kind: CartKind) {
  return Array.from({ length: lineCounts[kind] }, (_, index) => ({
    sku: skuOf(index),
    title: `Linen notebook, ruled, size ${index}`,
    cents: 700 + 5 * index,
    quantity: 1,
    labels: ["paper", "new"],
  }));
}

/** All have three digits, so they sort like their indexes. */
export function skuOf(index: number): string {
  return `sku-${100 + index}`;
}

export function totalOf(lines: Iterable<Pick<Line, "cents" | "quantity">>): number {
  let total = 0;
  for (const { cents, quantity } of lines) total += cents * quantity;
  return total;
}
