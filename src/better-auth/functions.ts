/** The functions that hold Better Auth's rows: a key for each row, and one door to all of them. */
import {
  crdt,
  defineFunction,
  internal,
  transaction,
  type AnyFunction,
  type HandlerContext,
  type Shape,
} from "latticework";
import {
  changed,
  digestOf,
  hashOf,
  keyOf,
  matches,
  missingParent,
  type Change,
  type Condition,
  type Found,
  type Row,
  type Search,
  type Table,
  type Write,
} from "./rows.ts";
import { candidatesOf, claimOf, expiryOf, termsOf, valueIn } from "./terms.ts";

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
/** The most rows in a page. A transaction may call ten times as many keys. */
const pageRowsMax = 1_000;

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
const define = defineFunction.with({ strict: true, deadlineMs: 30_000 });

const authRow = define({
  description: "A row of Better Auth",
  state: {
    table: crdt.register<Table | null>(null),
    row: crdt.register<Row | null>(null),
  },
  index: {
    term: ({ table, row }) => (table.value && row.value ? termsOf(table.value, row.value) : []),
    expiresAt: ({ table, row }) => table.value && row.value && expiryOf(table.value, row.value),
  },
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
      for (const fields of table.unique)
        await ctx.claim(...claimOf(table, fields, (field) => row[field]));
      ctx.state.table.set(table);
      ctx.state.row.set(row);
      const at = expiryOf(table, row);
      if (at !== null) ctx.expireIn(Math.min(lifeMsMax, Math.max(0, at - ctx.now()) + graceMs));
      return row;
    }),
    /** Locks a key that holds no row, and stands for a search. */
    guard: internal((): void => undefined),
  },
  queries: {
    read: internal(({ state: { row } }, where: readonly Condition[]): Row | null =>
      row.value !== null && matches(row.value, where) ? row.value : null,
    ),
  },
});

const authStore = define({
  description: "Reads and writes the rows of Better Auth for the web server",
  handlers: {
    commit: transaction(async (ctx, all: Commit): Promise<Committed> => {
      checkCaller(ctx);
      for (const [at, [search, digest]] of all.reads.entries()) {
        // A search locks only what it finds. So two commits that depend on finding nothing take turns here.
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
      return find(ctx, search);
    },
  },
});

type Reader = Pick<HandlerContext<Shape>, "caller" | "fail" | "find" | "holderOf" | "queryMany">;

/** Refuses every authenticated client but the web server. A node's own calls have no principal. */
function checkCaller({ caller: { principal = authServer.id }, fail }: Reader): void {
  if (principal !== authServer.id)
    fail("permission_denied", `only the principal authServer may use the rows of Better Auth`);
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

async function find(ctx: Reader, search: Search): Promise<Found> {
  const { table, where } = search;
  const id = valueIn(where, "id");
  if (id !== undefined)
    return found(await ctx.queryMany(authRow, [keyOf(table.model, id)], "read", where));
  // A claim leads straight to its row, while a search asks every node, and waits for their indexes.
  for (const fields of search.cursor === null ? table.unique : []) {
    const [name, value] = claimOf(table, fields, (field) => valueIn(where, field));
    const key = value === null ? undefined : await ctx.holderOf(authRow, name, value);
    const [row] = key === undefined ? [] : await ctx.queryMany(authRow, [key], "read", where);
    // Without a holder the search goes on, because a row may be older than the rule.
    if (row) return found([row]);
  }
  const { items, cursor, leftOut } = await ctx
    .find(authRow, candidatesOf(search), { limit: pageRowsMax })
    .page({ query: "read", input: where, cursor: search.cursor });
  if (leftOut !== undefined)
    ctx.fail("failed_precondition", "some rows cannot be searched: latticework doctor says why");
  return found(
    items.map(({ result }) => result),
    cursor,
  );
}

function found(results: readonly (Row | null)[], cursor?: string): Found {
  return { rows: results.filter((row) => row !== null), cursor: cursor ?? null };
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
