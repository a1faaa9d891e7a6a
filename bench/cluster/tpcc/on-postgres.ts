/** The company on PostgreSQL. The client calls the stored procedures of `schema.sql` directly. */
import { readFileSync } from "node:fs";
import { DatabaseError, type Pool } from "pg";
import type { Subject } from "../../lib/subject.ts";
import {
  addressOf,
  connectPostgres,
  postgresTimeUs,
  startPostgres,
} from "../../peers/postgres-server.ts";
import type { Dump } from "./conditions.ts";
import {
  customerRows,
  districtNumbers,
  firstPayment,
  itemRows,
  orderRows,
  scaleOf,
  siteRow,
  stockRows,
  upTo,
  type Scale,
} from "./rows.ts";
import { Terminals, type Company } from "./terminals.ts";

const noDataFound = "P0002";

export function onPostgres(standbyCount: number, smoke: boolean): Subject {
  const scale = scaleOf(smoke);
  let pool: Pool;
  return {
    async serve() {
      pool = await startPostgres(standbyCount);
      await load(pool, scale);
      return addressOf(pool);
    },
    connect: async ([address = ""]) => new Terminals(companyOf(connectPostgres(address)), scale),
    programTimeUs: () => postgresTimeUs(pool),
  };
}

function companyOf(pool: Pool): Company {
  async function call<Result>(name: string, ...values: unknown[]): Promise<Result> {
    const text = `select ${name}(${values.map((_, at) => `$${at + 1}`).join()}) as result`;
    // The pool's own `query` would close the connection after a refused order.
    const link = await pool.connect();
    try {
      return (await link.query<{ result: Result }>({ name, text, values })).rows[0]!.result;
    } finally {
      link.release();
    }
  }
  const numberAndName = (who: number | string) =>
    typeof who === "number" ? [who, null] : [null, who];
  return {
    async newOrder({ w, d, c, at, lines }) {
      const columns = (["i", "w", "quantity"] as const).map((name) =>
        lines.map((line) => line[name]),
      );
      try {
        return await call<object>("new_order", w, d, c, at, ...columns);
      } catch (error) {
        if (error instanceof DatabaseError && error.code === noDataFound) return null;
        throw error;
      }
    },
    payment: ({ w, d, cw, cd, who, amount, at }) =>
      call("payment", w, d, cw, cd, ...numberAndName(who), amount, at),
    orderStatus: ({ w, d, who }) => call("order_status", w, d, ...numberAndName(who)),
    delivery: ({ w, carrier, at }) => call("delivery", w, carrier, at),
    stockLevel: ({ w, d, threshold }) => call("stock_level", w, d, threshold),
    dump: () => dump(pool),
  };
}

async function load(pool: Pool, scale: Scale): Promise<void> {
  const insert = (table: string, rows: readonly object[], shared = {}) =>
    pool.query(`insert into ${table} select * from json_populate_recordset(null::${table}, $1)`, [
      JSON.stringify(rows.map((row) => ({ ...row, ...shared }))),
    ]);
  const { amount } = firstPayment;
  const account = { balance: -amount, ytd: amount, payments: 1, deliveries: 0 };
  await pool.query(readFileSync(new URL("schema.sql", import.meta.url), "utf8"));
  await insert("item", itemRows(scale));
  for (const w of upTo(scale.warehouses)) {
    await insert("warehouse", [siteRow(scale, w)], { w });
    await insert("stock", stockRows(scale, w), { w });
    for (const d of districtNumbers) {
      const [customers, orders] = [customerRows(scale, w, d), orderRows(scale, w, d)];
      const lines = orders.flatMap(({ o, lines }) =>
        lines.map((line, at) => ({ ...line, o, n: at + 1 })),
      );
      await insert("district", [siteRow(scale, w, d)], { w, d, next: orders.length + 1 });
      await insert("customer", customers, { w, d, ...account });
      await insert("history", customers, { w, d, cw: w, cd: d, ...firstPayment });
      await insert("orders", orders, { w, d });
      await insert("new_order", orders.slice(scale.delivered), { w, d });
      await insert("order_line", lines, { d, supplier: w });
    }
  }
  await pool.query("vacuum analyze");
  await pool.query("checkpoint");
}

async function dump(pool: Pool): Promise<Dump> {
  async function all<Row>(sql: string): Promise<Row[]> {
    const { rows } = await pool.query<{ row: Row }>(`select to_json(r) as row from (${sql}) r`);
    return rows.map(({ row }) => row);
  }
  return {
    warehouses: await all("select w, ytd from warehouse"),
    stock: await all("select w, i, ytd, orders, remote from stock"),
    districts: await all(`select w, d, ytd, next,
      array(select o from new_order where (w, d) = (x.w, x.d) order by o) as undelivered
      from district x`),
    customers: await all(`select w, d, c, balance, ytd, deliveries, history from customer left join
      (select cw as w, cd as d, c, json_agg(h) as history from history h group by cw, cd, c) h
      using (w, d, c)`),
    orders: await all(`select *, (select json_agg(l) from (
        select i, supplier as w, quantity, amount, dist, "deliveredAt" from order_line
        where (w, d, o) = (x.w, x.d, x.o)) l) as lines
      from orders x`),
  };
}
