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
  hashOf,
  keyOf,
  matches,
  type Condition,
  type Row,
  type Search,
  type Table,
  type Write,
} from "./rows.ts";
import { candidatesOf, expiryOf, idIn, termsOf } from "./terms.ts";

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

/** One page of rows. The digest changes whenever the rows do. */
export type Found = {
  readonly rows: readonly Row[];
  readonly cursor: string | null;
  readonly digest: string;
};

export type Commit = {
  readonly tables: readonly Table[];
  /** The searches on which the writes depend, each with the digest that it had. */
  readonly reads: readonly (readonly [Search, string])[];
  readonly writes: readonly Write[];
  /** Whether the rows are wanted in the answer. */
  readonly returns: boolean;
};

/** The result of a commit. It is `null` if a read has changed, and then nothing is written. */
export type Committed = { readonly count: number; readonly rows: readonly Row[] } | null;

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
    write: internal(
      async (ctx, [table, { where, change }]: [Table, Write]): Promise<Row | null> => {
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
        for (const fields of table.unique) {
          const values = fields.map((field) => row[field] ?? null);
          await ctx.claim(
            `${table.model}.${fields.join("+")}`,
            values.includes(null) ? null : hashOf(values),
          );
        }
        ctx.state.table.set(table);
        ctx.state.row.set(row);
        const at = expiryOf(table, row);
        if (at !== null) ctx.expireIn(Math.min(lifeMsMax, Math.max(0, at - ctx.now()) + graceMs));
        return row;
      },
    ),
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
    commit: transaction(async (ctx, { tables, reads, writes, returns }: Commit) => {
      checkCaller(ctx);
      for (const [search, digest] of reads) {
        // A search locks only what it finds. So two commits that depend on finding nothing take turns here.
        if (idIn(search.where) === undefined)
          await ctx.get(authRow, hashOf(search.table.model, search.where)).guard();
        if ((await find(ctx, search)).digest !== digest) return null;
      }
      const rows: Row[] = [];
      for (const write of writes) {
        const table = tables.find(({ model }) => model === write.model)!;
        const row = await ctx.get(authRow, keyOf(write.model, write.id)).write([table, write]);
        if (row !== null) rows.push(row);
      }
      return { count: rows.length, rows: returns ? rows : [] };
    }),
  },
  queries: {
    find(ctx, search: Search): Promise<Found> {
      checkCaller(ctx);
      return find(ctx, search);
    },
  },
});

type Reader = Pick<HandlerContext<Shape>, "caller" | "fail" | "find" | "queryMany">;

/** Refuses every authenticated client but the web server. A node's own calls have no principal. */
function checkCaller({ caller: { principal = authServer.id }, fail }: Reader): void {
  if (principal !== authServer.id)
    fail("permission_denied", `only the principal authServer may use the rows of Better Auth`);
}

async function find(ctx: Reader, search: Search): Promise<Found> {
  const { table, where } = search;
  const id = idIn(where);
  if (id !== undefined)
    return found(await ctx.queryMany(authRow, [keyOf(table.model, id)], "read", where));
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
  const rows = results.filter((row) => row !== null);
  // Replicas need not keep the fields of a row in one order.
  const fields = rows.map((row) => Object.entries(row).sort(([a], [b]) => (a < b ? -1 : 1)));
  return { rows, cursor: cursor ?? null, digest: hashOf(fields, cursor === undefined) };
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
