/**
 * The bank on PostgreSQL, called directly or through an HTTP server. A transfer locks both rows in one
 * order. That makes it serializable at the default isolation level, without deadlocks or retries.
 */
import { createServer } from "node:http";
import type { Pool } from "pg";
import type { Subject } from "../../lib/subject.ts";
import { openingBalance } from "../../lib/transfers.ts";
import {
  addressOf,
  connectPostgres,
  postgresTimeUs,
  startPostgres,
} from "../../peers/postgres-server.ts";
import { host, listen } from "../../peers/program.ts";
import { httpCaller } from "../../reference/bare-http.ts";
import { accountCountOf, customersOf, type Transfer } from "./customers.ts";

const schema = `
  create table account (id int primary key, balance bigint not null check (balance >= 0))
    with (fillfactor = 85);
  create function transfer(payer int, payee int, amount int) returns void language plpgsql as $$
  begin
    if payer > payee then amount := -amount; end if;
    update account set balance = balance - amount where id = least(payer, payee);
    update account set balance = balance + amount where id = greatest(payer, payee);
  end $$`;

export function onPostgres(standbyCount: number, smoke: boolean): Subject {
  const count = accountCountOf(smoke);
  let own: Pool;
  return {
    async serve() {
      own = await startPostgres(standbyCount);
      await own.query(schema);
      await own.query(
        `insert into account select generate_series(0, ${count - 1}), ${openingBalance}`,
      );
      await own.query("vacuum analyze");
      return `${addressOf(own)} ${await serveHttp(own)}`;
    },
    async connect([addresses = ""]) {
      const [database = "", origin = ""] = addresses.split(" ");
      const pool = connectPostgres(database);
      const http = httpCaller((path) => `${origin}/${path}`);
      const byHttp =
        (way: string): Transfer =>
        (...values) =>
          http.call([way, ...values].join("/"));
      const operations = {
        uniform: byProcedure(pool),
        zipf: byProcedure(pool),
        "zipf, statements from Node.js": byHttp("statements"),
        "zipf, procedure from Node.js": byHttp("procedure"),
      };
      const balances = async (): Promise<number[]> => {
        const { rows } = await pool.query<{ balance: string }>("table account order by id");
        return rows.map(({ balance }) => Number(balance));
      };
      return customersOf({ operations, balances }, count);
    },
    programTimeUs: () => postgresTimeUs(own),
  };
}

function byProcedure(pool: Pool): Transfer {
  return (...values) =>
    pool.query({ name: "transfer", text: "select transfer($1, $2, $3)", values });
}

function byStatements(pool: Pool): Transfer {
  const add = { name: "add", text: "update account set balance = balance + $2 where id = $1" };
  return async (from, to, amount) => {
    const [debit, credit] = [
      [from, -amount],
      [to, amount],
    ];
    const link = await pool.connect();
    try {
      await link.query("begin");
      for (const values of from < to ? [debit, credit] : [credit, debit])
        await link.query({ ...add, values });
      await link.query("commit");
    } catch (error) {
      await link.query("rollback");
      throw error;
    } finally {
      link.release();
    }
  };
}

async function serveHttp(pool: Pool): Promise<string> {
  // Connections stay open while the other subjects take their turns.
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    const [, way, from, to, amount] = request.url!.split("/");
    const transfer = way === "statements" ? byStatements(pool) : byProcedure(pool);
    transfer(Number(from), Number(to), Number(amount)).then(
      () => response.end(),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
  });
  return `http://${host}:${await listen(server)}`;
}
