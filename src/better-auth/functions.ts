/** The functions that hold Better Auth's rows: a key for each row, and one door to all of them. */
import {
  crdt,
  defineFunction,
  internal,
  LatticeError,
  transaction,
  type AnyFunction,
  type Caller,
  type HandlerContext,
  type QueryContext,
  type Shape,
} from "latticework";
import { matches } from "./conditions.ts";
import { Finder, sharedValue, unlocked, type Reader } from "./finder.ts";
import { applyOnDelete, type Referrers } from "./on-delete.ts";
import { emailMark, idMark, profileOf, type AuthUser } from "./profile.ts";
import { rowIndex } from "./row-index.ts";
import {
  changed,
  digestOf,
  equals,
  hashOf,
  keyOf,
  missingParent,
  plainName,
  type Change,
  type Condition,
  type Found,
  type Row,
  type Search,
  type Table,
  type Write,
} from "./rows.ts";
import { claimOf, expiryOf, valueIn } from "./terms.ts";

/**
 * The only client that may use the rows. If your nodes have `auth`, return this from it for your web
 * server's token, and never give its id to anybody else.
 */
export const authServer = {
  id: "(better-auth)",
  grants: [{ may: ["call", "query"], functions: "authStore" }],
} as const;

/** An expired row stays for this long, so that Better Auth can tell a user that a link has expired. */
const graceMs = 60 * 60_000;
const lifeMsMax = 3_650 * 24 * 60 * 60_000;

export type Commit = {
  readonly tables: readonly Table[];
  /** The searches on which the writes depend, each with the digest that it had. */
  readonly reads: readonly (readonly [Search, string])[];
  /** The searches for the rows to which the writes refer. Each must find one. */
  readonly parents: readonly Search[];
  readonly writes: readonly Write[];
  /** Whether the rows are wanted in the answer. */
  readonly returns: boolean;
};

export type Written = { readonly count: number; readonly rows: readonly Row[] };

/** The result of a commit. If a read has changed, nothing is written, and `stale` is its position. */
export type Committed = Written | { readonly stale: number };

type RowWrite = [table: Table, where: readonly Condition[], change: Change];

// A deadline of half a minute outlasts the replacement of a crashed node.
const define = defineFunction.with({ deadlineMs: 30_000 });

const authRow = define({
  description: "A row of Better Auth",
  state: {
    table: crdt.register<Table | null>(null),
    row: crdt.register<Row | null>(null),
  },
  index: rowIndex,
  handlers: {
    /** Returns the new row, the deleted one, or `null` if the row does not meet the conditions. */
    write: internal(async (ctx, [table, where, change]: RowWrite): Promise<Row | null> => {
      const old = ctx.state.row.value;
      if (change.type === "create" && old !== null)
        ctx.fail("already_exists", `another ${table.model} has this id`);
      if (change.type !== "create" && (old === null || !matches(old, where))) return null;
      const row = changed(old, change);
      if (row === null) {
        ctx.delete();
        return old;
      }
      if (old !== null && row["id"] !== old["id"])
        ctx.fail("invalid_argument", `the id of a ${table.model} cannot change`);
      const before = old && { table: ctx.state.table.value, row: old };
      for (const fields of table.unique) {
        await ctx.claim(...claimOf(table, fields, (field) => row[field]));
        await checkOlderRows(ctx, fields, { table, row }, before);
      }
      ctx.state.table.set(table);
      ctx.state.row.set(row);
      const at = expiryOf(table, row);
      if (at !== null) ctx.expireIn(Math.min(lifeMsMax, Math.max(0, at - ctx.now()) + graceMs));
      return row;
    }),
    /** Locks a key against readers too, and changes nothing. */
    guard: internal((): void => undefined),
    /**
     * Applies `onDelete` to the rows that refer to an expired one. It runs on a key that holds no row, as a
     * call of its own, so that its failure undoes its writes but not `onExpire`.
     */
    release: internal((ctx, [{ references = [], model }, row]: [Table, Row]): Promise<void> =>
      applyOnDelete(referrersOn(ctx), references, model, row),
    ),
  },
  queries: {
    read: internal(({ state: { row } }, where: readonly Condition[]): Row | null =>
      row.value !== null && matches(row.value, where) ? row.value : null,
    ),
    profile: internal(
      ({ state: { table, row } }): AuthUser | null =>
        table.value && row.value && profileOf(table.value, row.value),
    ),
  },
  async onExpire(ctx): Promise<void> {
    const [table, row] = [ctx.state.table.value, ctx.state.row.value];
    if (table?.references === undefined || row === null) return;
    try {
      await ctx.get(authRow, hashOf("expired", ctx.key)).release([table, row]);
    } catch (error) {
      // A foreign key forbids it, or the search has failed. Better Auth ignores the row meanwhile.
      const reason = (error as Error).message;
      ctx.log.warn("an expired row stays for another hour", { model: table.model, reason });
      ctx.expireIn(graceMs);
    }
  },
});

const authStore = define({
  description: "Reads and writes the rows of Better Auth for the web server",
  handlers: {
    commit: transaction(async (ctx, all: Commit): Promise<Committed> => {
      checkCaller(ctx);
      // Readers share a lock. So without this one, a row could gain a referrer after the search for those.
      if (all.reads.length > 0)
        await Promise.all(deletedKeysOf(all).map((key) => ctx.get(authRow, key).guard()));
      for (const [at, [search, digest]] of all.reads.entries()) {
        // A search locks only what it finds. So two commits that depend on finding nothing take turns at a key that stands for it.
        if (valueIn(search.where, "id") === undefined)
          await ctx.get(authRow, hashOf(search.table.model, search.where)).guard();
        if (digestOf(await find(ctx, search)) !== digest) return { stale: at };
      }
      for (const search of all.parents) {
        if ((await find(ctx, search)).rows.length === 0)
          ctx.fail("failed_precondition", missingParent(search.table));
      }
      const rows: Row[] = [];
      for (const write of all.writes) {
        const table = all.tables.find(({ model }) => model === write.model)!;
        const [keys, where] = await targetsOf(ctx, write);
        for (const key of keys) {
          const row = await ctx.get(authRow, key).write([table, where, write.change]);
          if (row !== null) rows.push(row);
        }
      }
      return { count: rows.length, rows: all.returns ? rows : [] };
    }),
  },
  queries: {
    find(ctx, search: Search): Promise<Found> {
      checkCaller(ctx);
      return new Finder(ctx, authRow, { isInTransaction: false }).find(search);
    },
  },
});

/** Whether Better Auth has always had this constraint, so that every row has its claim: an address, or a token. */
function isBuiltIn({ profile }: Table, fields: readonly string[]): boolean {
  return fields.length === 1 && (fields[0] === profile?.[1] || plainName(fields[0]!) === "token");
}

/** Refuses a unique value that a row has which is older than the constraint, and so has not claimed it. */
async function checkOlderRows(
  ctx: Reader,
  fields: readonly string[],
  { table, row }: { readonly table: Table; readonly row: Row },
  before: { readonly table: Table | null; readonly row: Row } | null,
): Promise<void> {
  if (isBuiltIn(table, fields)) return;
  const where = fields.map((field) => equals(field, row[field] ?? null));
  const isKept = before !== null && matches(before.row, where);
  const wasUnique = before?.table?.unique.some((one) => String(one) === String(fields)) === true;
  if ((isKept && wasUnique) || where.some(({ value }) => value === null)) return;
  const finder = new Finder(ctx, authRow, { isInTransaction: false });
  const { rows } = await finder.allWith({ table, where, cursor: null });
  const other = rows.find(({ id }) => id !== row["id"]);
  if (other === undefined) return;
  if (isKept) ctx.fail("failed_precondition", sharedValue(table, fields, [row, other]));
  ctx.fail("already_exists", `another ${table.model} has this ${fields.join(" and ")}`);
}

/** Refuses every authenticated client but the web server. A node's own calls have no principal. */
function checkCaller({ caller: { principal = authServer.id }, fail }: Reader): void {
  if (principal !== authServer.id)
    fail("permission_denied", `only the principal authServer may use the rows of Better Auth`);
}

function deletedKeysOf({ writes }: Commit): string[] {
  const deletions = writes.filter(({ change }) => change.type === "delete");
  return [...new Set(deletions.flatMap(({ model, ids }) => ids.map((id) => keyOf(model, id))))];
}

/**
 * The keys to write, and the conditions that each has yet to check. Those of many rows may be a long
 * list, so they are checked in one query, which locks the rows.
 */
async function targetsOf(ctx: Reader, { model, ids, where }: Write) {
  const keys = ids.map((id) => keyOf(model, id));
  if (keys.length === 1 || where.length === 0) return [keys, where] as const;
  const rows = await ctx.queryMany(authRow, keys, "read", where);
  return [keys.filter((_key, at) => rows[at] !== null), []] as const;
}

/** Searches in a transaction, and locks the rows that it finds. */
function find(ctx: Reader, search: Search): Promise<Found> {
  return new Finder(ctx, authRow, { isInTransaction: true }).find(search);
}

function referrersOn(ctx: Omit<Reader, "get"> & Pick<HandlerContext<Shape>, "get">): Referrers {
  return {
    async *find(table, where) {
      let cursor: string | null = null;
      do {
        const found: Found = await find(ctx, { table, where, cursor });
        yield found;
        ({ cursor } = found);
      } while (cursor !== null);
    },
    async write(rows, { table, where, change }) {
      for (const { id = null } of rows)
        await ctx.get(authRow, keyOf(table.model, id)).write([table, where, change]);
    },
  };
}

/**
 * Reads a user's name and address, in a handler, a query or a task's step. Resolves with `null` if there is
 * no such user. It checks no grant, so your function decides who may see whom. It takes no lock, so the user
 * may change before your handler ends. In a handler of an autonomous function, it fails with `invalid_argument`.
 * @param who an id, or an address in any case. The default is the caller's principal. `null` and `undefined` find nobody
 * @example
 * ```ts
 * import { defineFunction } from "latticework";
 * import { userOf } from "latticework/better-auth";
 *
 * export const greeter = defineFunction({
 *   queries: { greeting: async (ctx) => `Hello, ${(await userOf(ctx))?.name ?? "guest"}` },
 * });
 * ```
 */
export async function userOf(
  ctx: Pick<QueryContext<Shape>, "find" | "queryMany"> & { readonly caller?: Caller },
  ...who: [] | [string | { readonly email: string | null } | null | undefined]
): Promise<AuthUser | null> {
  // An id that happens to be undefined must not turn into the caller's.
  const wanted = who.length === 0 ? ctx.caller?.principal : who[0];
  const [isId, text] = [typeof wanted === "string", textIn(wanted)];
  if (text === null) return null;
  const keys = [keyOf("user", text)];
  const [user] = isId ? await ctx.queryMany(authRow, keys, "profile", undefined, unlocked) : [];
  if (user) return user;
  // The options may give the table another name, which the nodes do not know.
  const page = await ctx
    .find(authRow, { user: (isId ? idMark : emailMark)(text) }, { limit: 1, ...unlocked })
    .page({ query: "profile" });
  return page.items[0]?.result ?? null;
}

function textIn(who: string | { readonly email: unknown } | null = null): string | null {
  const text = typeof who === "object" && who !== null ? who.email : who;
  if (typeof text === "string" || text === null) return text;
  throw new LatticeError("invalid_argument", "userOf takes an id, or { email }");
}

/**
 * The functions that the adapter needs. Spread them into your own, under these names.
 * @example
 * ```ts
 * import { authFunctions } from "latticework/better-auth";
 *
 * export const functions = { ...authFunctions };
 * ```
 */
export const authFunctions: AuthFunctions = { authRow, authStore };

/** The type of {@link authFunctions}. Their handlers are not for you to call. */
export type AuthFunctions = Readonly<Record<"authRow" | "authStore", AnyFunction>>;
