/**
 * The company as functions. The keys of a warehouse share a tag, so `ctx.transact` does all that stays
 * within one. `remote` composes the same steps into transactions between warehouses.
 */
import {
  crdt,
  defineFunction,
  internal,
  transaction,
  type HandlerContext,
  type Table,
  type TableView,
} from "latticework";
import {
  districtNumbers,
  firstPayment,
  upTo,
  type Customer,
  type History,
  type Item,
  type Line,
  type Order,
  type OrderHead,
  type Site,
  type Stock,
} from "./rows.ts";
import type {
  Delivery,
  NewOrder,
  OrderStatus,
  Payment,
  Place,
  StockLevel,
  WantedLine,
} from "./terminals.ts";

type Name = readonly [last: string, first: string, c: number];
/** What an order learns from the stock of one line. */
type Supply = { left: number; dist: string; isOriginal: boolean };
type DistrictContext = HandlerContext<typeof districtState>;

export const keyOf = (w: number, ...rest: number[]): string => `{w${w}}${rest.join(".")}`;

const all = { limit: 10_000 };
const unknownItem = "Item number is not valid";
const siteState = { info: crdt.register({ name: "", address: "", tax: 0 }), ytd: crdt.counter() };
const districtState = {
  ...siteState,
  next: crdt.counter(),
  undelivered: crdt.table<boolean, number>(),
  names: crdt.table<boolean, Name>(),
};

/** Items never change, so each warehouse has a copy. */
const catalog = defineFunction({
  state: { items: crdt.table<Item, number>() },
  handlers: {
    load(ctx, rows: Item[]) {
      for (const row of rows) ctx.state.items.set(row.i, row);
    },
  },
});

const stock = defineFunction({
  state: { rows: crdt.table<Stock, number>() },
  handlers: {
    load(ctx, rows: Stock[]) {
      for (const row of rows) ctx.state.rows.set(row.i, row);
    },
    supply: internal((ctx, { line, to }: { line: WantedLine; to: Place }): Supply => {
      if (!ctx.state.rows.has(line.i)) ctx.fail("not_found", unknownItem);
      return take(ctx.state.rows, line, to);
    }),
  },
  queries: {
    countBelow: (ctx, { items, threshold }: { items: number[]; threshold: number }) =>
      items.filter((i) => ctx.state.rows.get(i)!.quantity < threshold).length,
    dump: (ctx) =>
      ctx.state.rows.range(all).map(([i, { ytd, orders, remote }]) => ({ i, ytd, orders, remote })),
  },
});

const customer = defineFunction({
  state: {
    info: crdt.register<Omit<Customer, "data"> | null>(null),
    data: crdt.register(""),
    lastOrder: crdt.register(0),
    history: crdt.table<History, number>(),
    balance: crdt.counter(),
    ytd: crdt.counter(),
    payments: crdt.counter(),
    deliveries: crdt.counter(),
  },
  handlers: {
    load({ state }, { w, d, o, data, ...info }: Customer & Place & { o: number }) {
      state.info.set(info);
      state.data.set(data);
      state.lastOrder.set(o);
      state.balance.add(-firstPayment.amount);
      state.ytd.add(firstPayment.amount);
      state.payments.add(1);
      state.history.set(1, { w, d, ...firstPayment });
    },
  },
  queries: {
    hasPaid: ({ state }, at: number) => state.history.range(all).some(([, row]) => row.at === at),
    dump: ({ state }) => ({
      c: state.info.value!.c,
      balance: state.balance.value,
      ytd: state.ytd.value,
      deliveries: state.deliveries.value,
      history: state.history.range(all).map(([, row]) => row),
    }),
  },
});

const order = defineFunction({
  state: { head: crdt.register<OrderHead | null>(null), lines: crdt.register<readonly Line[]>([]) },
  handlers: {
    load({ state }, { lines, ...head }: Order) {
      state.head.set(head);
      state.lines.set(lines);
    },
  },
  queries: {
    items: ({ state }) => state.lines.value.map(({ i }) => i),
    dump: ({ state }): Order => ({ ...state.head.value!, lines: state.lines.value }),
  },
});

const warehouse = defineFunction({
  state: siteState,
  handlers: {
    load({ state }, { ytd, ...info }: Site) {
      state.info.set(info);
      state.ytd.add(ytd);
    },
    delivery: (ctx, input: Delivery): (number | null)[] =>
      districtNumbers.map((d) => deliver(ctx, d, input)),
  },
  queries: { ytd: (ctx) => ctx.state.ytd.value },
});

const district = defineFunction({
  state: districtState,
  handlers: {
    load({ state }, input: Site & { names: Name[]; undelivered: number[] }) {
      const { ytd, names, undelivered, ...info } = input;
      state.info.set(info);
      state.ytd.add(ytd);
      state.next.add(undelivered.at(-1)! + 1);
      for (const name of names) state.names.set(name, true);
      for (const o of undelivered) state.undelivered.set(o, true);
    },
    newOrder: (ctx, input: NewOrder) => placeOrder(ctx, input, []),
    suppliedOrder: internal((ctx, input: NewOrder & { supplies: (Supply | null)[] }) =>
      placeOrder(ctx, input, input.supplies),
    ),
    payment(ctx, input: Payment) {
      const { note, addresses } = collect(ctx, input);
      return { ...addresses, customer: charge(ctx, input, note) };
    },
    collect: internal((ctx, input: Payment) => collect(ctx, input)),
    charge: internal((ctx, input: Payment & { note: string }) => charge(ctx, input, input.note)),
    /** This only reads, but `ctx.transact` needs a handler. */
    orderStatus(ctx, { w, d, who }: OrderStatus) {
      const buyer = ctx.transact(customer, keyOf(w, d, numberOf(ctx.state.names, who))).state;
      const newest = ctx.transact(order, keyOf(w, d, buyer.lastOrder.value)).state;
      const { c, first, last } = buyer.info.value!;
      const { o, at, carrier } = newest.head.value!;
      const lines = newest.lines.value.map(({ dist: _dist, ...line }) => line);
      return { c, first, last, balance: buyer.balance.value, o, at, carrier, lines };
    },
  },
  queries: {
    /** The specification lets this read committed data of different moments. */
    async stockLevel(ctx, { w, d, threshold }: StockLevel): Promise<number> {
      const keys = upTo(20).map((back) => keyOf(w, d, ctx.state.next.value - back));
      const items = [...new Set((await ctx.queryMany(order, keys, "items")).flat())];
      return ctx.get(stock, keyOf(w)).countBelow({ items, threshold });
    },
    dump: ({ state }) => ({
      ytd: state.ytd.value,
      next: state.next.value,
      undelivered: state.undelivered.range(all).map(([o]) => o),
    }),
  },
});

const remote = defineFunction({
  handlers: {
    newOrder: transaction(async (ctx, input: NewOrder) => {
      const { w, d, lines } = input;
      const supply = async (line: WantedLine) =>
        line.w === w ? null : ctx.get(stock, keyOf(line.w)).supply({ line, to: { w, d } });
      const supplies = await Promise.all(lines.map(supply));
      return ctx.get(district, keyOf(w, d)).suppliedOrder({ ...input, supplies });
    }),
    payment: transaction(async (ctx, input: Payment) => {
      const { w, d, cw, cd } = input;
      const { note, addresses } = await ctx.get(district, keyOf(w, d)).collect(input);
      const payer = await ctx.get(district, keyOf(cw, cd)).charge({ ...input, note });
      return { ...addresses, customer: payer };
    }),
  },
});

export const functions = { catalog, stock, customer, order, warehouse, district, remote };

/** `supplies` has an entry at the index of each line that another warehouse has supplied. */
function placeOrder(ctx: DistrictContext, input: NewOrder, supplies: readonly (Supply | null)[]) {
  const { w, d, c, at } = input;
  const home = ctx.transact(warehouse, keyOf(w)).state;
  const { rows } = ctx.transact(stock, keyOf(w)).state;
  const { items } = ctx.transact(catalog, keyOf(w)).state;
  const buyer = ctx.transact(customer, keyOf(w, d, c)).state;
  const lines: Line[] = [];
  const shown = input.lines.map((line, index) => {
    const { i, quantity } = line;
    const { name, price, data } = items.get(i) ?? ctx.fail("not_found", unknownItem);
    const { left, dist, isOriginal } = supplies[index] ?? take(rows, line, input);
    const amount = quantity * price;
    lines.push({ i, w: line.w, quantity, amount, dist, deliveredAt: null });
    const brand = isOriginal && data.includes("ORIGINAL") ? "B" : "G";
    return { name, left, brand, price, amount };
  });
  const o = ctx.state.next.value;
  ctx.state.next.add(1);
  ctx.state.undelivered.set(o, true);
  buyer.lastOrder.set(o);
  const placed = ctx.transact(order, keyOf(w, d, o)).state;
  const allLocal = supplies.length === 0;
  placed.head.set({ o, c, at, carrier: null, lineCount: lines.length, allLocal });
  placed.lines.set(lines);
  const { last, credit, discount } = buyer.info.value!;
  const taxes = home.info.value.tax + ctx.state.info.value.tax;
  const total = Math.floor((amountOf(lines) * (10_000 - discount) * (10_000 + taxes)) / 1e8);
  return { o, last, credit, total, lines: shown };
}

function take(rows: Table<Stock, number>, { i, w, quantity }: WantedLine, to: Place): Supply {
  const row = rows.get(i)!;
  row.quantity += (row.quantity - quantity >= 10 ? 0 : 91) - quantity;
  row.ytd += quantity;
  row.orders += 1;
  row.remote += Number(w !== to.w);
  rows.set(i, row);
  return {
    left: row.quantity,
    dist: row.dists[to.d - 1]!,
    isOriginal: row.data.includes("ORIGINAL"),
  };
}

/** The half of a payment in the district that receives it. */
function collect(ctx: DistrictContext, { w, amount }: Payment) {
  const home = ctx.transact(warehouse, keyOf(w)).state;
  home.ytd.add(amount);
  ctx.state.ytd.add(amount);
  const [outer, inner] = [home.info.value, ctx.state.info.value];
  const addresses = { warehouse: outer.address, district: inner.address };
  return { note: `${outer.name}    ${inner.name}`, addresses };
}

/** The half of a payment in the customer's district. */
function charge(ctx: DistrictContext, { w, d, cw, cd, who, amount, at }: Payment, note: string) {
  const c = numberOf(ctx.state.names, who);
  const { state } = ctx.transact(customer, keyOf(cw, cd, c));
  state.balance.add(-amount);
  state.ytd.add(amount);
  state.payments.add(1);
  state.history.set(state.payments.value, { w, d, amount, at, note });
  const info = state.info.value!;
  const hasBadCredit = info.credit === "BC";
  if (hasBadCredit)
    state.data.set(`${c} ${cd} ${cw} ${d} ${w} ${amount}|${state.data.value}`.slice(0, 500));
  const data = hasBadCredit ? state.data.value.slice(0, 200) : null;
  return { ...info, balance: state.balance.value, data };
}

/** Delivers the oldest open order of a district, and returns its number. */
function deliver(
  ctx: HandlerContext<typeof siteState>,
  d: number,
  { w, carrier, at }: Delivery,
): number | null {
  const { undelivered } = ctx.transact(district, keyOf(w, d)).state;
  const o = undelivered.range({ limit: 1 })[0]?.[0];
  if (o === undefined) return null;
  undelivered.delete(o);
  const { head, lines } = ctx.transact(order, keyOf(w, d, o)).state;
  head.set({ ...head.value!, carrier });
  lines.set(lines.value.map((line) => ({ ...line, deliveredAt: at })));
  const buyer = ctx.transact(customer, keyOf(w, d, head.value!.c)).state;
  buyer.balance.add(amountOf(lines.value));
  buyer.deliveries.add(1);
  return o;
}

/** A last name means the middle one of the customers who have it. */
function numberOf(names: TableView<boolean, Name>, who: number | string): number {
  if (typeof who === "number") return who;
  const matches = names.range({ prefix: [who], ...all });
  return matches[Math.ceil(matches.length / 2) - 1]![0][2];
}

function amountOf(lines: readonly Line[]): number {
  return lines.reduce((sum, { amount }) => sum + amount, 0);
}
