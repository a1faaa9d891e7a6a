/** Loads, calls and dumps the company through a client. */
import { LatticeError } from "latticework";
import { connect, type Client } from "latticework/client";
import { eachIndex } from "../../lib/each-index.ts";
import type { Subject } from "../../lib/subject.ts";
import { durableNodes } from "../durable-nodes.ts";
import type { Dump } from "./conditions.ts";
import { functions, keyOf } from "./functions.ts";
import {
  customerRows,
  districtNumbers,
  itemRows,
  orderRows,
  scaleOf,
  siteRow,
  stockRows,
  upTo,
  type Scale,
} from "./rows.ts";
import { Terminals, type Company, type Place } from "./terminals.ts";

type CompanyClient = Client<typeof functions>;

const rowsPerCall = 1_000;

export function onLatticework(nodeCount: number, smoke: boolean, partitions?: 1): Subject {
  const scale = scaleOf(smoke);
  return {
    ...durableNodes(functions, nodeCount, partitions),
    async connect(nodes) {
      const client = await connect<typeof functions>({ nodes });
      return new Terminals(await loadCompany(client, scale), scale);
    },
  };
}

export async function loadCompany(client: CompanyClient, scale: Scale): Promise<Company> {
  await Promise.all(upTo(scale.warehouses).map((w) => loadWarehouse(client, scale, w)));
  const district = ({ w, d }: Place) => client.get("district", keyOf(w, d));
  const remote = ({ w, d }: Place) => client.get("remote", keyOf(w, d));
  return {
    async newOrder(input) {
      const isLocal = input.lines.every(({ w }) => w === input.w);
      try {
        return await (isLocal ? district(input) : remote(input)).newOrder(input);
      } catch (error) {
        if (error instanceof LatticeError && error.code === "not_found") return null;
        throw error;
      }
    },
    payment: (input) => (input.cw === input.w ? district(input) : remote(input)).payment(input),
    orderStatus: (input) => district(input).orderStatus(input),
    delivery: (input) => client.get("warehouse", keyOf(input.w)).delivery(input),
    stockLevel: (input) => district(input).stockLevel(input),
    dump: () => dump(client),
  };
}

async function loadWarehouse(client: CompanyClient, scale: Scale, w: number): Promise<void> {
  await client.get("warehouse", keyOf(w)).load(siteRow(scale, w));
  const [items, stock] = [itemRows(scale), stockRows(scale, w)];
  while (items.length > 0) {
    await client.get("catalog", keyOf(w)).load(items.splice(0, rowsPerCall));
    await client.get("stock", keyOf(w)).load(stock.splice(0, rowsPerCall));
  }
  for (const d of districtNumbers) {
    const [customers, orders] = [customerRows(scale, w, d), orderRows(scale, w, d)];
    await client.get("district", keyOf(w, d)).load({
      ...siteRow(scale, w, d),
      names: customers.map(({ last, first, c }) => [last, first, c] as const),
      undelivered: orders.slice(scale.delivered).map(({ o }) => o),
    });
    await eachIndex(0, orders.length, async (index) => {
      const { o, c } = orders[index]!;
      await client.get("order", keyOf(w, d, o)).load(orders[index]!);
      await client.get("customer", keyOf(w, d, c)).load({ w, d, o, ...customers[c - 1]! });
    });
  }
}

async function dump(client: CompanyClient): Promise<Dump> {
  async function rowsOf<Row extends object>(
    name: Exclude<keyof typeof functions, "remote">,
    read: (key: string) => Promise<Row>,
  ): Promise<(Row & Place)[]> {
    const keys: string[] = [];
    for await (const key of client.keys(name)) keys.push(key);
    const rows: (Row & Place)[] = [];
    await eachIndex(0, keys.length, async (index) => {
      const [w = 0, d = 0] = keys[index]!.match(/\d+/g)!.map(Number);
      const row: Row = await read(keys[index]!);
      rows.push({ ...row, w, d });
    });
    return rows;
  }
  const warehouses = await rowsOf("warehouse", async (key) => ({
    ytd: await client.get("warehouse", key).ytd(),
    stock: await client.get("stock", key).dump(),
  }));
  return {
    warehouses,
    stock: warehouses.flatMap(({ w, stock }) => stock.map((row) => ({ w, ...row }))),
    districts: await rowsOf("district", (key) => client.get("district", key).dump()),
    customers: await rowsOf("customer", (key) => client.get("customer", key).dump()),
    orders: await rowsOf("order", (key) => client.get("order", key).dump()),
  };
}
