/**
 * The initial rows (clause 4.3 of TPC-C). As there, `w`, `d`, `c`, `o` and `i` number a warehouse, a
 * district, a customer, an order and an item. Money is in cents, and rates are in ten-thousandths.
 */
import { randomBelow } from "../../../src/model/random.ts";
import { seededRandom } from "../../../src/platform/seeded-random.ts";

export type Scale = ReturnType<typeof scaleOf>;
export type Item = ReturnType<typeof itemRows>[number];
export type Stock = ReturnType<typeof stockRows>[number];
export type Site = ReturnType<typeof siteRow>;
export type Customer = ReturnType<typeof customerRows>[number];
export type Line = {
  i: number;
  w: number;
  quantity: number;
  amount: number;
  dist: string;
  deliveredAt: number | null;
};
export type OrderHead = {
  o: number;
  c: number;
  at: number;
  carrier: number | null;
  lineCount: number;
  allLocal: boolean;
};
export type Order = OrderHead & { lines: readonly Line[] };
export type History = { w: number; d: number; amount: number; at: number; note: string };

export const upTo = (count: number): number[] => Array.from({ length: count }, (_, at) => at + 1);
export const districtNumbers = upTo(10);
/** The time of all initial rows. */
export const loadedAt = 1;
/** What each customer has paid at the start. */
export const firstPayment = { amount: 1_000, at: loadedAt, note: "the first payment" };

/** Tables have a tenth or a hundredth of their specified rows. The last three counts are per district. */
export function scaleOf(isSmall: boolean) {
  const divisor = isSmall ? 100 : 10;
  return {
    warehouses: 4,
    items: 100_000 / divisor,
    customers: 3_000 / divisor,
    names: 1_000 / divisor,
    delivered: 2_100 / divisor,
  };
}

/** Returns random draws that are the same for the same name. */
export function dice(name: string) {
  const random = seededRandom(1, name);
  const int = (low: number, high: number): number => low + randomBelow(random, high - low + 1);
  const letters = String.fromCharCode(...upTo(4_000).map(() => int(97, 122)));
  const text = (low: number, high = low): string =>
    letters.slice(int(0, 3_500)).slice(0, int(low, high));
  const percent = (share: number): boolean => int(1, 100) <= share;
  return {
    int,
    text,
    percent,
    /** The function NURand of clause 2.1.6. */
    skewed: (mask: number, low: number, high: number) =>
      (((int(0, mask) | int(low, high)) + 42) % (high - low + 1)) + low,
    address: () => [text(10, 20), text(10, 20), text(10, 20), text(2), "123411111"].join(),
    brand: () => (percent(10) ? `${text(9, 21)}ORIGINAL${text(9, 21)}` : text(26, 50)),
  };
}

const syllables = ["BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"];

export function lastName(number: number): string {
  return [100, 10, 1].map((unit) => syllables[Math.floor(number / unit) % 10]).join("");
}

export function itemRows(scale: Scale) {
  const { int, text, brand } = dice("items");
  return upTo(scale.items).map((i) => ({
    i,
    image: int(1, 10_000),
    name: text(14, 24),
    price: int(100, 10_000),
    data: brand(),
  }));
}

export function stockRows(scale: Scale, w: number) {
  const { int, text, brand } = dice(`stock ${w}`);
  return upTo(scale.items).map((i) => {
    const dists: readonly string[] = districtNumbers.map(() => text(24));
    return { i, quantity: int(10, 100), dists, ytd: 0, orders: 0, remote: 0, data: brand() };
  });
}

/** Returns the row of a district, or without `d` that of a warehouse. */
export function siteRow(scale: Scale, w: number, d = 0) {
  const { int, text, address } = dice(`site ${w} ${d}`);
  const ytd = firstPayment.amount * scale.customers * (d === 0 ? districtNumbers.length : 1);
  return { name: text(6, 10), address: address(), tax: int(0, 2_000), ytd };
}

export function customerRows({ customers, names }: Scale, w: number, d: number) {
  const { int, text, address, skewed, percent } = dice(`customers ${w} ${d}`);
  return upTo(customers).map((c) => ({
    c,
    first: text(8, 16),
    middle: "OE",
    last: lastName(c <= names ? c - 1 : skewed(255, 0, names - 1)),
    address: address(),
    phone: text(16),
    since: loadedAt,
    credit: percent(10) ? "BC" : "GC",
    limit: 5_000_000,
    discount: int(0, 5_000),
    data: text(300, 500),
  }));
}

/** Returns one order for each customer. */
export function orderRows(scale: Scale, w: number, d: number): Order[] {
  const { int, text } = dice(`orders ${w} ${d}`);
  const buyers = upTo(scale.customers);
  return upTo(scale.customers).map((o) => {
    const c = buyers.splice(int(0, buyers.length - 1), 1)[0]!;
    const isDelivered = o <= scale.delivered;
    const lines = upTo(int(5, 15)).map(() => ({
      i: int(1, scale.items),
      w,
      quantity: 5,
      amount: isDelivered ? 0 : int(1, 999_999),
      dist: text(24),
      deliveredAt: isDelivered ? loadedAt : null,
    }));
    const carrier = isDelivered ? int(1, 10) : null;
    return { o, c, at: loadedAt, carrier, lineCount: lines.length, allLocal: true, lines };
  });
}
