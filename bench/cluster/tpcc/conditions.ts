/**
 * The twelve consistency conditions of TPC-C (clause 3.3.2). They would miss half a remote order or a
 * whole lost transaction, so the stock is also compared with the orders, and the rows with the answers.
 */
import {
  districtNumbers,
  loadedAt,
  type History,
  type Order,
  type Scale,
  type Stock,
} from "./rows.ts";

type InDistricts<Row> = readonly (Row & { w: number; d: number })[];

export interface Dump {
  readonly warehouses: readonly { w: number; ytd: number }[];
  readonly stock: readonly (Pick<Stock, "i" | "ytd" | "orders" | "remote"> & { w: number })[];
  readonly districts: InDistricts<{ ytd: number; next: number; undelivered: readonly number[] }>;
  readonly customers: InDistricts<{
    c: number;
    balance: number;
    ytd: number;
    deliveries: number;
    history: readonly History[];
  }>;
  readonly orders: InDistricts<Order>;
}

/** Counts the violations of each condition. `answers` says which transactions were accepted, by their time. */
export function violationsOf(
  dump: Dump,
  scale: Scale,
  answers: ReadonlyMap<number, boolean>,
): Record<string, number> {
  const violations: Record<string, number> = {};
  const must = (condition: number | string, holds: boolean): void => {
    violations[condition] = (violations[condition] ?? 0) + Number(!holds);
  };
  const sum = sumsOf(dump);
  for (const { w, ytd } of dump.warehouses) {
    must(1, ytd === sum("ytd", w));
    must(8, ytd === sum("paid", w));
  }
  for (const { w, d, ytd, next, undelivered } of dump.districts) {
    const orders = dump.orders.filter((order) => order.w === w && order.d === d);
    const newest = Math.max(...orders.map(({ o }) => o));
    must(2, next - 1 === newest && newest === (undelivered.at(-1) ?? newest));
    must(
      3,
      undelivered.every((o, index) => o === undelivered[0]! + index),
    );
    must(4, sum("lineCount", w, d) === orders.flatMap(({ lines }) => lines).length);
    must(9, ytd === sum("paid", w, d));
    // As specified, this condition holds only until the first delivery, so deliveries are added.
    must(11, orders.length - undelivered.length === scale.delivered + sum("deliveries", w, d));
    for (const { o, at, carrier, lineCount, lines } of orders) {
      must(5, (carrier === null) === undelivered.includes(o));
      must(6, lineCount === lines.length);
      for (const { deliveredAt } of lines) must(7, (deliveredAt === null) === (carrier === null));
      must("no order is doubled", at === loadedAt || sum("rows", at) === 1);
    }
  }
  for (const { w, d, c, balance, ytd } of dump.customers) {
    must(10, balance === sum("billed", w, d, c) - sum("paid", w, d, c));
    must(12, balance + ytd === sum("billed", w, d, c));
  }
  for (const row of dump.stock)
    for (const column of ["ytd", "orders", "remote"] as const)
      must("stock matches orders", row[column] === sum("stock", column, row.w, row.i));
  for (const [at, isAccepted] of answers)
    must("rows match answers", sum("rows", at) === Number(isAccepted));
  const districtCount = scale.warehouses * districtNumbers.length;
  must("no row is missing", dump.warehouses.length === scale.warehouses);
  must("no row is missing", dump.districts.length === districtCount);
  must("no row is missing", dump.customers.length === districtCount * scale.customers);
  must("no row is missing", dump.stock.length === scale.warehouses * scale.items);
  return violations;
}

function sumsOf({ districts, customers, orders }: Dump) {
  const sums = new Map<string, number>();
  const sum = (...key: (string | number)[]): number => sums.get(key.join()) ?? 0;
  const add = (amount: number, ...key: (string | number)[]) =>
    sums.set(key.join(), sum(...key) + amount);
  for (const { w, ytd } of districts) add(ytd, "ytd", w);
  for (const { w, d, c, at, lineCount, lines } of orders) {
    add(1, "rows", at);
    add(lineCount, "lineCount", w, d);
    for (const line of lines) {
      if (line.deliveredAt !== null) add(line.amount, "billed", w, d, c);
      if (at === loadedAt) continue;
      add(line.quantity, "stock", "ytd", line.w, line.i);
      add(1, "stock", "orders", line.w, line.i);
      add(Number(line.w !== w), "stock", "remote", line.w, line.i);
    }
  }
  for (const { w, d, c, deliveries, history } of customers) {
    add(deliveries, "deliveries", w, d);
    for (const row of history) {
      add(1, "rows", row.at);
      add(row.amount, "paid", row.w);
      add(row.amount, "paid", row.w, row.d);
      add(row.amount, "paid", w, d, c);
    }
  }
  return sum;
}
