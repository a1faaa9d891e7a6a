/** Better Auth's rows, the searches for them, and their changes, as the web server and the nodes share them. */
import { sha256 } from "@noble/hashes/sha2.js";
import { bytesToHex, utf8ToBytes } from "@noble/hashes/utils.js";

/** A field's value. Dates, arrays and JSON are strings. */
export type Field = string | number | boolean | null;
export type Row = Readonly<Record<string, Field>>;

/** What the nodes need to know of one table of Better Auth's schema. */
export type Table = {
  readonly model: string;
  /** The combinations of fields that no two rows may share. */
  readonly unique: readonly (readonly string[])[];
  /** The fields that are left out of the index, because their hashes would be easy to reverse. */
  readonly guessable: readonly string[];
  /** The field with the date after which a row goes away. */
  readonly expiry: string | null;
  /** If the rows expire, the foreign keys that a deletion follows, since no web server is there to do that. */
  readonly references?: readonly Reference[];
  /** The fields with a user's name, address and its confirmation, or `null` in other tables. 0.6.0 left it out. */
  readonly profile?: readonly string[] | null;
};

/** A field that refers to another table, and what becomes of its row when that one's row is deleted. */
export type Reference = {
  readonly table: Table;
  readonly field: string;
  /** The model and the field that are referred to. */
  readonly target: string;
  readonly to: string;
  readonly onDelete: string;
};

export type Condition = {
  readonly field: string;
  readonly operator: string;
  readonly value: Field | readonly Field[];
  readonly connector: "AND" | "OR";
  readonly mode: "sensitive" | "insensitive";
  /** The field's default, which counts in rows that are older than the field. */
  readonly fallback?: Field;
};

export type Change =
  | { readonly type: "create"; readonly row: Row }
  | {
      readonly type: "update";
      readonly set: Row;
      readonly add: Readonly<Record<string, number>>;
      /** The values for the fields that are newer than the row. */
      readonly defaults?: Row;
    }
  | { readonly type: "delete" };

/** A change of some rows. It takes effect only on those that meet the conditions. */
export type Write = {
  readonly model: string;
  readonly ids: readonly string[];
  readonly where: readonly Condition[];
  readonly change: Change;
};

/** A request for one page of a table's rows. */
export type Search = {
  readonly table: Table;
  readonly where: readonly Condition[];
  readonly cursor: string | null;
  /** A transaction has none, so that functions of any version find the same rows when it commits. */
  readonly shortcuts?: Shortcuts;
};

/** What would save work. The nodes may ignore each shortcut, and the answer shows which they have taken. */
export type Shortcuts = {
  /** The id that the row probably has. */
  readonly likelyId?: string;
  /** Asks for the rows by the time of their creation. */
  readonly order?: {
    readonly descending: boolean;
    readonly offset: number;
    readonly limit: number;
  };
  /** Asks for the number of rows instead of the rows. */
  readonly count?: true;
  /** Asks for the related rows of other tables, if the search finds exactly one row. */
  readonly joins?: readonly Join[];
  /** Asks which tables have rows: those named, and up to `sampleCountMax` of any name. */
  readonly tables?: readonly string[];
};

/** The oldest rows of a table whose field `to` has the value of another row's field `from`. */
export type Join = {
  readonly table: Table;
  readonly from: string;
  readonly to: string;
  readonly limit: number;
};

/** Hashes what may be secret, before it becomes part of a key, an index or a claim. */
export function hashOf(...values: readonly unknown[]): string {
  return bytesToHex(sha256(utf8ToBytes(JSON.stringify(values)))).slice(0, 32);
}

/** One page of the rows that a search has found. */
export type Found = {
  readonly rows: readonly Row[];
  readonly cursor: string | null;
  /** Present if the pages are in the order asked for. It says how much of the offset is done. */
  readonly skipped?: number;
  readonly count?: number;
  /** For each join, the page of its search, or `null` if it was left out. */
  readonly joined?: readonly (Found | null)[];
  readonly tables?: readonly Sample[];
};

/** What the newest row of a table shows of it. */
export type Sample = {
  readonly model: string;
  readonly fields: readonly string[];
  readonly isUser: boolean;
};

/** Each sample costs a search, and a cluster may hold the tables of thousands of tenants. */
export const sampleCountMax = 64;

/** The most rows in a page. A transaction may call ten times as many keys. */
export const pageRowsMax = 1_000;

/** A hash that changes whenever the rows of a page do. */
export function digestOf({ rows, cursor }: Found): string {
  // Replicas need not keep the fields of a row in one order.
  const fields = rows.map((row) => Object.entries(row).sort(([a], [b]) => (a < b ? -1 : 1)));
  return hashOf(fields, cursor === null);
}

export function keyOf(model: string, id: Field): string {
  return `${model}/${hashOf(textOf(id))}`;
}

/** A value as text. Web servers of 0.6.0 store objects too, on which `String` may throw. */
export function textOf(value: unknown): string {
  return typeof value === "string" ? value : JSON.stringify(value ?? null);
}

const isoDate = /^([+-]\d\d)?\d{4}-\d\d-\d\dT[\d:.]+Z$/i;

export function isDate(value: Field): boolean {
  return typeof value === "string" && isoDate.test(value);
}

/** The size of a number or a date, also of a number that is stored as text. Anything else is `NaN`. */
export function sizeOf(value: Field): number {
  if (typeof value !== "string") return typeof value === "number" ? value : NaN;
  return /^\s*[+-]?[\d.]+\s*$/.test(value) ? Number(value) : Date.parse(value);
}

/** Makes `email_verified` and `emailVerified` the same. */
export function plainName(field: string): string {
  return field.replaceAll("_", "").toLowerCase();
}

/** The search for what a join adds to a row, or `null` if that refers to nothing. */
export function joinedSearch({ table, from, to, limit }: Join, row: Row): Search | null {
  const value = row[from] ?? null;
  const shortcuts = { order: { descending: false, offset: 0, limit: Math.max(1, limit) } };
  return value === null ? null : { table, where: [equals(to, value)], cursor: null, shortcuts };
}

export function missingParent({ model }: Table): string {
  return `the ${model} to which this row refers does not exist`;
}

export function equals(field: string, value: Field): Condition {
  return { field, operator: "eq", value, connector: "AND", mode: "sensitive" };
}

/** The name of the field that lists the dates in another field's JSON (`json-dates.ts`). */
export function dateListName(field: string): string {
  return `(dates) ${field}`;
}

/**
 * The name of a field that a row has only to say under which name it stores another. It is needed where
 * the stored name does not resemble the field's `key` in Better Auth.
 */
export function nameNoteOf(key: string, name: string): string {
  return `(name) ${key} ${name}`;
}

/** The row after a change, or `null` if it is deleted. */
export function changed(row: Row | null, change: Change): Row | null {
  if (change.type !== "update") return change.type === "create" ? change.row : null;
  const whole = { ...change.defaults, ...row };
  const sums = Object.entries(change.add).map(
    ([field, amount]) => [field, (sizeOf(whole[field] ?? 0) || 0) + amount] as const,
  );
  return { ...whole, ...Object.fromEntries(sums), ...change.set };
}
