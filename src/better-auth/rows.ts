/** Better Auth's rows, the conditions on them, and their changes, as the web server and the nodes share them. */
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
};

export type Condition = {
  readonly field: string;
  readonly operator: string;
  readonly value: Field | readonly Field[];
  readonly connector: "AND" | "OR";
  readonly mode: "sensitive" | "insensitive";
};

export type Change =
  | { readonly type: "create"; readonly row: Row }
  | { readonly type: "update"; readonly set: Row; readonly add: Readonly<Record<string, number>> }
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
};

/** Hashes what may be secret, before it becomes part of a key, an index or a claim. */
export function hashOf(...values: readonly unknown[]): string {
  return bytesToHex(sha256(utf8ToBytes(JSON.stringify(values)))).slice(0, 32);
}

/** One page of the rows that a search has found. */
export type Found = { readonly rows: readonly Row[]; readonly cursor: string | null };

/** A hash that changes whenever the rows of a page do. */
export function digestOf({ rows, cursor }: Found): string {
  // Replicas need not keep the fields of a row in one order.
  const fields = rows.map((row) => Object.entries(row).sort(([a], [b]) => (a < b ? -1 : 1)));
  return hashOf(fields, cursor === null);
}

export function keyOf(model: string, id: Field): string {
  return `${model}/${hashOf(String(id))}`;
}

export function missingParent({ model }: Table): string {
  return `the ${model} to which this row refers does not exist`;
}

export function equals(field: string, value: Field): Condition {
  return { field, operator: "eq", value, connector: "AND", mode: "sensitive" };
}

/** Whether a row meets all conditions with `AND`, and one of those with `OR`, as in Better Auth's SQL adapters. */
export function matches(row: Row, where: readonly Condition[]): boolean {
  const choices = where.filter(({ connector }) => connector === "OR");
  return (
    where.every((condition) => condition.connector === "OR" || holds(row, condition)) &&
    (choices.length === 0 || choices.some((condition) => holds(row, condition)))
  );
}

function holds(row: Row, { field, operator, value, mode }: Condition): boolean {
  const fold = (text: Field): Field =>
    mode === "insensitive" && typeof text === "string" ? text.toLowerCase() : text;
  const own = fold(row[field] ?? null);
  if (operator === "in" || operator === "not_in")
    return [value].flat().some((item) => fold(item) === own) === (operator === "in");
  const other = fold(value as Field);
  if (operator === "eq" || operator === "ne") return (own === other) === (operator === "eq");
  return own !== null && other !== null && comparisons[operator]!(own, other);
}

type Present = NonNullable<Field>;

const comparisons: Readonly<Record<string, (own: Present, other: Present) => boolean>> = {
  lt: (own, other) => own < other,
  lte: (own, other) => own <= other,
  gt: (own, other) => own > other,
  gte: (own, other) => own >= other,
  contains: (own, other) => String(own).includes(String(other)),
  starts_with: (own, other) => String(own).startsWith(String(other)),
  ends_with: (own, other) => String(own).endsWith(String(other)),
};

/** The row after a change, or `null` if it is deleted. */
export function changed(row: Row | null, change: Change): Row | null {
  if (change.type !== "update") return change.type === "create" ? change.row : null;
  const sums = Object.entries(change.add).map(
    ([field, amount]) => [field, Number(row?.[field] ?? 0) + amount] as const,
  );
  return { ...row, ...Object.fromEntries(sums), ...change.set };
}
