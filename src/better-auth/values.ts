/** Converts between Better Auth's values and those that rows hold, by the types that PostgreSQL's columns would have. */
import { LatticeError } from "latticework";
import { dateListOf, parsedWithDates } from "./json-dates.ts";
import { dateListName, sizeOf, textOf, type Condition, type Field, type Row } from "./rows.ts";

export interface Column {
  /** The field's name in Better Auth, which the options may map to another. */
  readonly key: string;
  readonly type: "string" | "number" | "boolean" | "date" | "json";
  /** Whether a `Date` within its JSON reads as one. In a list of texts or numbers, it does not. */
  readonly keepsDates: boolean;
  readonly refusesNull: boolean;
  /** Whether a new row must have a value. */
  readonly isDemanded: boolean;
  /** The value in rows that are older than the field. */
  readonly fallback: Field;
}

/** The columns of a table, by the names that rows use. */
export type Columns = ReadonlyMap<string, Column>;

/** @throws LatticeError `invalid_argument` for a value that its column cannot hold */
export function rowOf(columns: Columns, fields: unknown = {}): Row {
  const entries = Object.entries(fields as object).flatMap(([name, value]): [string, Field][] => {
    const column = columns.get(name)!;
    if (value === null && column.refusesNull) throw invalid(`${name} is required`);
    const field = checked(column, value);
    if (!column.keepsDates) return [[name, field]];
    // An empty list is written too, because it replaces the former one.
    return [
      [name, field],
      [dateListName(name), dateListOf(value, field)],
    ];
  });
  return Object.fromEntries(entries);
}

/** A new row holds each `null` too, so that a default that is added later does not replace it. */
export function newRowOf(columns: Columns, fields: object): Row {
  const row = { ...rowOf(columns, fields) };
  for (const [name, { isDemanded }] of columns) {
    if (row[name] === undefined && isDemanded) throw invalid(`${name} is required`);
    row[name] ??= null;
  }
  return row;
}

/** Gives Better Auth every field of a row. Web servers of 0.6.0 store any value, and one that does not fit reads as `null`. */
export function recordOf(columns: Columns, row: Row): Record<string, unknown> {
  const record: Record<string, unknown> = {};
  for (const [name, { type, keepsDates, fallback }] of columns) {
    const stored = row[name] === undefined ? fallback : row[name];
    const dated = keepsDates ? parsedWithDates(stored, row[dateListName(name)]) : undefined;
    const value = dated ?? (stored === null ? undefined : readers[type](stored));
    record[name] = value ?? null;
  }
  return record;
}

/** @throws LatticeError `invalid_argument` for a value that is missing or of the wrong type, which must not match anything */
export function conditionsOf(columns: Columns, where: readonly unknown[] = []): Condition[] {
  return (where as readonly Condition[]).map((condition) => {
    const { field, operator, value } = condition;
    const column = columns.get(field)!;
    const isList = operator === "in" || operator === "not_in";
    const items: readonly unknown[] = isList ? [value].flat() : [value];
    if (items.includes(undefined)) throw invalid(`the value of ${field} is undefined`);
    const isPattern = operator === "contains" || operator.endsWith("_with");
    const values = items.map((item) => (isPattern ? textFor(item) : checked(column, item)));
    const { fallback } = column;
    return {
      ...condition,
      value: isList ? values : values[0]!,
      ...(fallback !== null && { fallback }),
    };
  });
}

/** Returns `undefined` if the value cannot be converted. */
export function fieldOf(type: Column["type"], value: unknown): Field | undefined {
  return value === null || value === undefined ? null : writers[type](value);
}

function checked({ key, type }: Column, value: unknown): Field {
  const field = fieldOf(type, value);
  // The value may be a secret, so the message leaves it out.
  if (field === undefined)
    throw invalid(`${key} must be ${type === "json" ? "JSON" : `a ${type}`}`);
  return field;
}

const invalid = (why: string) => new LatticeError("invalid_argument", why);

const writers: Readonly<Record<Column["type"], (value: unknown) => Field | undefined>> = {
  string: textFor,
  number: numberFor,
  boolean: booleanFor,
  date: (value) => (typeof value === "number" ? undefined : dateFor(value)?.toISOString()),
  // A text is taken for JSON that is written out already.
  json: (value) =>
    typeof value === "string" && parsed(value) === undefined ? undefined : textOf(value),
};

const readers: Readonly<Record<Column["type"], (stored: NonNullable<Field>) => unknown>> = {
  string: textOf,
  number: numberFor,
  boolean: booleanFor,
  date: dateFor,
  json: (stored) => (typeof stored === "string" ? parsed(stored) : stored),
};

/** Half of a surrogate pair becomes U+FFFD, as it does in SQL databases. */
function textFor(value: unknown): string {
  if (value instanceof Date) return textOf(value.toJSON());
  if (Array.isArray(value)) return `{${value.map(elementFor).join(",")}}`;
  const isNumeric = typeof value === "number" || typeof value === "bigint";
  return isNumeric ? String(value) : textOf(value).replaceAll(/\p{Cs}/gu, "\uFFFD");
}

/** An element of PostgreSQL's notation for arrays. */
function elementFor(value: unknown): string {
  if (value === null || value === undefined) return "NULL";
  const text = textFor(value);
  return Array.isArray(value) ? text : `"${text.replaceAll(/["\\]/g, "\\$&")}"`;
}

function numberFor(value: unknown): number | undefined {
  const text = typeof value === "object" ? "" : textFor(value);
  const number = /^\s*[+-]?[\d.][\d.e+-]*\s*$/i.test(text) ? Number(text) : NaN;
  return Number.isFinite(number) ? number : undefined;
}

function booleanFor(value: unknown): boolean | undefined {
  const text = textFor(value).trim().toLowerCase();
  if (/^(1|on|t|tr|tru|true|y|ye|yes)$/.test(text)) return true;
  return /^(0|of|off|f|fa|fal|fals|false|n|no)$/.test(text) ? false : undefined;
}

function dateFor(value: unknown): Date | undefined {
  const date = value instanceof Date ? value : new Date(sizeOf(value as Field));
  return Number.isNaN(date.getTime()) ? undefined : date;
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
