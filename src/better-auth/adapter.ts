/** Serves the operations of a Better Auth adapter from a `Store`. */
import { getCurrentAdapter, tryGetCurrentAuthEndpointContext } from "@better-auth/core/context";
import type { BetterAuthOptions } from "better-auth";
import { createAdapterFactory, type CustomAdapter, type DBAdapter } from "better-auth/adapters";
import { LatticeError } from "latticework";
import { DirectStore } from "./direct-store.ts";
import { equals, type Change, type Condition, type Field, type Row, type Table } from "./rows.ts";
import { Schema } from "./schema.ts";
import type { Door, Order, Store } from "./store.ts";
import { conditionsOf, rowOf } from "./values.ts";

/** An HTTP client, a connected client or a node. Its cluster must run `authFunctions`. */
export interface AuthHost {
  get(name: "authStore", key: string): unknown;
}

/**
 * Makes the `database` of Better Auth. If the nodes have `auth`, a client's principal must be
 * `authServer`; its calls fail with `permission_denied` otherwise.
 * @example
 * ```ts
 * import { betterAuth } from "better-auth";
 * import { latticeworkAdapter } from "latticework/better-auth";
 * import { httpClient } from "latticework/http";
 *
 * const client = httpClient({ nodes: ["http://127.0.0.1:7400"] });
 * export const auth = betterAuth({ database: latticeworkAdapter(client) });
 * ```
 */
export function latticeworkAdapter(host: AuthHost): (options: BetterAuthOptions) => DBAdapter {
  const door = ((key) => host.get("authStore", key)) as Door;
  return (options) => {
    let schema: Schema | undefined;
    const stores = new WeakMap<object, Store>();
    function adapterOn(store: Store): DBAdapter {
      const adapter = createAdapterFactory({
        config: {
          adapterId: "latticework",
          adapterName: "Latticework",
          supportsDates: false,
          supportsNumericIds: false,
          // Better Auth's own parser of arrays would turn each text that looks like a date into one.
          supportsArrays: true,
          customTransformOutput: ({ data, fieldAttributes: { type } }): unknown =>
            typeof data === "string" && /^(string|number)\[]$/.test(String(type))
              ? JSON.parse(data)
              : data,
          transaction: (work) => store.transact((inner) => work(adapterOn(inner)), undoOfSignIn()),
        },
        adapter: ({ schema: tables, getFieldName }) =>
          operationsOn(store, (schema ??= new Schema(tables, options)), getFieldName),
      })(options);
      stores.set(adapter, store);
      return adapter;
    }
    const surrounding = async () => stores.get(await getCurrentAdapter(outer));
    const outer: DBAdapter = adapterOn(new DirectStore(door, surrounding));
    return outer;
  };
}

/**
 * Better Auth sets the cookies of a new session before its transaction commits. The function that this
 * returns puts the response's cookies back as they are now.
 */
function undoOfSignIn(): (() => void) | undefined {
  const endpoint = tryGetCurrentAuthEndpointContext();
  const headers = endpoint?.responseHeaders;
  if (endpoint === undefined || headers === undefined) return undefined;
  const [cookies, { newSession }] = [headers.getSetCookie(), endpoint.context];
  return () => {
    headers.delete("set-cookie");
    for (const cookie of cookies) headers.append("set-cookie", cookie);
    endpoint.context.newSession = newSession;
  };
}

interface Target {
  readonly model: string;
  readonly where?: readonly unknown[] | undefined;
}

function operationsOn(
  store: Store,
  schema: Schema,
  fieldOf: (name: { model: string; field: string }) => string,
): CustomAdapter {
  const find = ({ model, where }: Target, most?: number): Promise<Row[]> =>
    rowsOf(store, schema.table(model), conditionsOf(schema, model, where), most);
  function orderOf({ model, where }: Target, change: Change, fields: Row = {}): Order {
    const table = schema.table(model);
    const parents = schema.parentsOf(table, fields);
    return { table, where: conditionsOf(schema, model, where), change, parents };
  }
  const deletionOf = (target: Target): Order => orderOf(target, { type: "delete" });
  function updateOf(target: Target, fields: unknown, add = {}): Order {
    const set = rowOf(fields);
    return orderOf(target, { type: "update", set, add }, set);
  }
  const changeAll = async (order: Order) => (await write(store, schema, order)).count;
  const changeOne = async <T>(order: Order): Promise<T | null> =>
    ((await write(store, schema, order, 1)).rows[0] ?? null) as T | null;
  return {
    async create({ model, data }) {
      const row = rowOf({ id: crypto.randomUUID(), ...data });
      await store.write([row], orderOf({ model }, { type: "create", row }, row));
      return row as typeof data;
    },
    findOne: async <T>(target: Target) => ((await find(target, 1))[0] ?? null) as T | null,
    async findMany({ model, modelKey = model, where, sortBy, offset = 0, limit, select }) {
      const named = (field: string): string => fieldOf({ model: modelKey, field });
      const rows = await find({ model, where });
      // Without an order, callers expect that of insertion, which most databases happen to keep.
      const by = sortBy ? named(sortBy.field) : schema.creationField(model);
      const sign = sortBy?.direction === "desc" ? -1 : 1;
      rows.sort((a, b) => sign * compare(a[by] ?? null, b[by] ?? null));
      const fields = select?.length ? select.map(named) : undefined;
      const pick = (row: Row) => Object.fromEntries(fields!.map((field) => [field, row[field]]));
      return rows.slice(offset, offset + limit).map((row) => (fields ? pick(row) : row) as never);
    },
    count: async (target) => (await find(target)).length,
    update: (target) => changeOne(updateOf(target, target.update)),
    updateMany: (target) => changeAll(updateOf(target, target.update)),
    incrementOne: (target) => changeOne(updateOf(target, target.set, target.increment)),
    consumeOne: (target) => changeOne(deletionOf(target)),
    async delete(target) {
      if (target.where.length > 0) await changeAll(deletionOf(target));
    },
    deleteMany: (target) => changeAll(deletionOf(target)),
  };
}

async function rowsOf(store: Store, table: Table, where: readonly Condition[], most = Infinity) {
  const rows: Row[] = [];
  for await (const page of store.find(table, where)) if (rows.push(...page) >= most) break;
  return rows;
}

/** Changes all rows that match, a page at a time, or only the first that still matches by then. */
async function write(store: Store, schema: Schema, order: Order, most?: 1) {
  let count = 0;
  for await (const page of store.find(order.table, order.where)) {
    for (const rows of most === 1 ? page.map((row) => [row]) : [page]) {
      if (rows.length === 0) continue;
      const result = await writeRows(store, schema, order, rows);
      if (result.count === most) return result;
      count += result.count;
    }
  }
  return { count, rows: [] };
}

/** Deletes a row together with what refers to it, as the foreign keys of a SQL database would. */
async function writeRows(store: Store, schema: Schema, order: Order, rows: readonly Row[]) {
  const { table, where, change } = order;
  const references = change.type === "delete" ? schema.referencesTo(table) : [];
  if (references.length === 0) return store.write(rows, order);
  const deleted: Row[] = [];
  for (const { id = null } of rows) {
    const row = await store.transact(async (inner) => {
      const [found] = await rowsOf(inner, table, [equals("id", id), ...where]);
      if (found === undefined) return undefined;
      await inner.write([found], order);
      for (const { table: other, field, to, onDelete } of references) {
        if ((found[to] ?? null) === null) continue;
        const refers = [equals(field, found[to]!)];
        const children = { table: other, where: refers, parents: [] };
        if (onDelete === "cascade") await write(inner, schema, { ...children, change });
        else if (onDelete === "set null") {
          const emptied: Change = { type: "update", set: { [field]: null }, add: {} };
          await write(inner, schema, { ...children, change: emptied });
        } else if ((await rowsOf(inner, other, refers, 1)).length > 0) {
          const why = `a ${other.model} still refers to this ${table.model}: delete that first`;
          throw new LatticeError("failed_precondition", why);
        }
      }
      return found;
    });
    if (row !== undefined) deleted.push(row);
  }
  return { count: deleted.length, rows: deleted };
}

/** Orders values of one field, with `null` first. */
function compare(a: Field, b: Field): number {
  if (a === b) return 0;
  if (a === null || b === null) return a === null ? -1 : 1;
  if (typeof a === "string" && typeof b === "string") return collator.compare(a, b);
  return Number(a) - Number(b);
}

const collator = new Intl.Collator("en");
