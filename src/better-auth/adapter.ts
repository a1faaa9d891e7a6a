/** Serves the operations of a Better Auth adapter from a `Store`. */
import type { BetterAuthOptions } from "better-auth";
import type { CustomAdapter, DBAdapter, JoinConfig } from "better-auth/adapters";
import { LatticeError, type AuthContext, type RouteContext } from "latticework";
import { DirectStore } from "./direct-store.ts";
import { checkedLibrary, type Library } from "./library.ts";
import { Reads, type Read } from "./reads.ts";
import { Renames } from "./renames.ts";
import type { Change } from "./rows.ts";
import { Schema } from "./schema.ts";
import { sessionIdOf } from "./session-ids.ts";
import type { Door, Store } from "./store.ts";
import { valueIn } from "./terms.ts";
import { conditionsOf, newRowOf, recordOf, rowOf } from "./values.ts";
import { Writes } from "./writes.ts";

/** An HTTP client, a connected client or a node. Its cluster must run `authFunctions`. */
export interface AuthHost {
  get(name: "authStore", key: string): unknown;
}

/** The key under which the `ctx` of a route or of `auth` has a client that outlasts it (`node/lasting-client.ts`). */
const lastingClient = Symbol.for("latticework.lastingClient");

/**
 * Makes the `database` of Better Auth. If the nodes have `auth`, a client's principal must be
 * `authServer`; its calls fail with `permission_denied` otherwise.
 * @param host may also be the `ctx` of a route or of `auth`. The adapter then lasts as long as the node, and can
 *   serve all requests. While `auth` uses it, it only reads
 * @throws LatticeError `failed_precondition` if the installed version of Better Auth is too old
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
export function latticeworkAdapter(
  host: AuthHost | RouteContext | AuthContext,
): (options: BetterAuthOptions) => DBAdapter {
  const library = checkedLibrary();
  const client = ((host as { [lastingClient]?: unknown })[lastingClient] ?? host) as AuthHost;
  const door = ((key) => client.get("authStore", key)) as Door;
  return (options) => {
    let site: Site | undefined;
    const stores = new WeakMap<object, Store>();
    function adapterOn(store: Store): DBAdapter {
      const adapter = library.createAdapterFactory({
        config: {
          adapterId: "latticework",
          adapterName: "Latticework",
          supportsNumericIds: false,
          // Better Auth's own parser would turn each text in JSON that looks like a date into one.
          supportsArrays: true,
          supportsJSON: true,
          transaction: (work) =>
            store.transact((inner) => work(adapterOn(inner)), undoOfSignIn(library)),
        },
        adapter({ schema: tables, getFieldName }) {
          const schema = site?.schema ?? new Schema(tables, options);
          site ??= { options, schema, renames: new Renames(door, schema) };
          return operationsOn(store, site, getFieldName);
        },
      })(options);
      const own = { ...adapter, create: creatorOn(adapter, site!) };
      stores.set(own, store);
      return own;
    }
    const surrounding = async () => stores.get(await library.getCurrentAdapter(outer));
    const outer: DBAdapter = adapterOn(new DirectStore(door, surrounding));
    return outer;
  };
}

/** What all adapters of one instance of Better Auth share. */
interface Site {
  readonly options: BetterAuthOptions;
  readonly schema: Schema;
  readonly renames: Renames;
}

/** Only here can a new row be told from a copied one, which brings its id. */
function creatorOn(adapter: DBAdapter, { options, schema, renames }: Site): DBAdapter["create"] {
  return async (order) => {
    const { id, token } = order.data as Record<string, unknown>;
    const model = [...schema.models.values()].find(({ key }) => key === order.model);
    if (id === undefined && model !== undefined) await renames.check(model);
    const own = id === undefined && model?.key === "session" && sessionIdOf(options, token);
    return adapter.create(
      own ? { ...order, data: { ...order.data, id: own }, forceAllowId: true } : order,
    );
  };
}

/**
 * Better Auth sets the cookies of a new session before its transaction commits. The function that this
 * returns puts the response's cookies back as they are now.
 */
function undoOfSignIn(library: Library): (() => void) | undefined {
  const endpoint = library.tryGetCurrentAuthEndpointContext();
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
  readonly join?: JoinConfig | undefined;
}

function operationsOn(
  store: Store,
  { options, schema, renames }: Site,
  fieldOf: (name: { model: string; field: string }) => string,
): CustomAdapter {
  const [reads, writes] = [new Reads(store, schema, renames), new Writes(store, schema)];
  function readOf(target: Target): Omit<Read, "offset" | "limit"> {
    const model = schema.model(target.model);
    const where = conditionsOf(model.columns, target.where);
    const named = (field: string): string => fieldOf({ model: model.key, field });
    const token = model.key === "session" ? valueIn(where, named("token")) : undefined;
    const joins = Object.entries(target.join ?? {}).map(([name, { on, limit = 100, relation }]) => {
      const isSingle = relation === "one-to-one";
      return { table: schema.model(name).table, ...on, limit: isSingle ? 1 : limit, isSingle };
    });
    return { model, where, joins, likelyId: sessionIdOf(options, token) };
  }
  async function change(target: Target, what: Change, extent: "one" | "all" | "many") {
    const model = schema.model(target.model);
    const { table, columns } = model;
    const where = conditionsOf(columns, target.where);
    const { count, first } = await writes.change(table, where, what, extent);
    if (count === 0) await renames.check(model);
    return { count, record: (first === undefined ? null : recordOf(columns, first)) as never };
  }
  function updateOf({ model }: Target, fields: unknown, amounts = {}): Change {
    const { columns, defaults, nameNotes } = schema.model(model);
    const add = rowOf(columns, amounts) as Record<string, number>;
    return {
      type: "update",
      set: rowOf(columns, fields),
      add,
      defaults: { ...defaults, ...nameNotes },
    };
  }
  const deletion = { type: "delete" } as const;
  return {
    async create({ model, data }) {
      const { table, columns, nameNotes } = schema.model(model);
      const row = { ...newRowOf(columns, { id: crypto.randomUUID(), ...data }), ...nameNotes };
      await writes.create(table, row);
      return recordOf(columns, row) as typeof data;
    },
    findOne: async (target) =>
      ((await reads.list({ ...readOf(target), offset: 0, limit: 1, takesAny: true }))[0] ??
        null) as never,
    async findMany({ sortBy, offset, limit, select, ...target }) {
      const read = readOf(target);
      const named = (field: string): string => fieldOf({ model: read.model.key, field });
      const order = sortBy?.field
        ? { field: named(sortBy.field), descending: sortBy.direction === "desc" }
        : undefined;
      const records = await reads.list({ ...read, sortBy: order, ...windowOf(offset, limit) });
      if (!select?.length) return records as never;
      const fields = [...select.map(named), ...Object.keys(target.join ?? {})];
      const pick = (record: (typeof records)[number]) =>
        fields.map((field) => [field, record[field]]);
      return records.map((record) => Object.fromEntries(pick(record)) as never);
    },
    async count(target) {
      const { model, where } = readOf(target);
      return reads.count(model, where);
    },
    update: async (target) => (await change(target, updateOf(target, target.update), "all")).record,
    updateMany: async (target) =>
      (await change(target, updateOf(target, target.update), "many")).count,
    incrementOne: async (target) =>
      (await change(target, updateOf(target, target.set, target.increment), "one")).record,
    consumeOne: async (target) => (await change(target, deletion, "one")).record,
    async delete(target) {
      if (target.where.length > 0) await change(target, deletion, "many");
    },
    deleteMany: async (target) => (await change(target, deletion, "many")).count,
  };
}

/** Plug-ins pass on what a URL says, which may be any text. */
function windowOf(...given: readonly [offset: unknown, limit: unknown]) {
  const [offset, limit] = [Number(given[0] ?? 0), Number(given[1])];
  if (!Number.isSafeInteger(offset) || offset < 0 || Math.floor(limit) !== limit || limit < 0)
    throw new LatticeError("invalid_argument", "limit and offset must be whole numbers, from 0 on");
  return { offset, limit };
}
