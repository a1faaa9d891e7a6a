/**
 * How rows are found without a scan. The index holds a *term* for each text and number of a row: the
 * hash of its table, field and value. It depends on no list of fields, so a later version of Better Auth
 * or a new plug-in can look up old rows by any of them.
 */
import { holds } from "./conditions.ts";
import {
  hashOf,
  isDate,
  sizeOf,
  textOf,
  type Condition,
  type Field,
  type Row,
  type Search,
  type Table,
} from "./rows.ts";

export function termsOf(table: Table, row: Row): string[] {
  const terms = Object.entries(row).map(([field, value]) => termOf(table, field, value));
  return [table.model, ...terms.filter((term) => term !== undefined)];
}

/** Case is left out of a term, so that it serves both modes. */
function termOf({ model, guessable }: Table, field: string, value: Field): string | undefined {
  if (guessable.includes(field) || value === null || typeof value === "boolean") return undefined;
  // Dates are compared by range, and would only fill the index.
  return isDate(value) ? undefined : hashOf(model, field, textOf(value).toLowerCase());
}

/** When a row expires, in milliseconds since the epoch. */
export function expiryOf({ expiry }: Table, row: Row): number | null {
  const at = expiry === null ? NaN : sizeOf(row[expiry] ?? null);
  return Number.isNaN(at) ? null : at;
}

/** Whether every matching row has exactly the value of this condition. */
export function isExact({ operator, connector, mode }: Condition): boolean {
  return operator === "eq" && connector === "AND" && mode === "sensitive";
}

/** The value that every matching row has in this field, if the conditions name one. */
export function valueIn(where: readonly Condition[], name: string): Field | undefined {
  return where.find((one) => one.field === name && isExact(one))?.value as Field | undefined;
}

/** The name and the value of the claim that keeps these fields unique. It has no value if one is missing. */
export function claimOf(
  { model }: Table,
  fields: readonly string[],
  valueOf: (field: string) => Field | undefined,
): [name: string, value: string | null] {
  const values = fields.map((field) => valueOf(field) ?? null);
  return [`${model}.${fields.join("+")}`, values.includes(null) ? null : hashOf(values)];
}

/** Conditions on the index that every matching row meets. Other rows may meet them too. */
export function candidatesOf({ table, where }: Search) {
  const required = where.filter(({ connector }) => connector === "AND");
  const choices = where.filter(({ connector }) => connector === "OR");
  const lists = [...required.map((one) => anyOf(table, [one])), anyOf(table, choices)];
  const known = lists.filter((terms) => terms !== undefined);
  const single = known.filter(({ length }) => length === 1).flat();
  if (single.length > 0) return { term: { all: single } };
  if (known[0] !== undefined) return { term: { in: known[0] } };
  // Better Auth looks for expired tokens while it signs users in.
  const end = required.find(({ field, operator }) => field === table.expiry && operator === "lt");
  const lt = Date.parse(String(end?.value));
  return Number.isNaN(lt) ? { term: table.model } : { term: table.model, expiresAt: { lt } };
}

/** The terms of which a row has one if it meets one of the conditions, unless the index cannot tell. */
function anyOf(table: Table, conditions: readonly Condition[]): string[] | undefined {
  // A row that is older than a field has no term for it, although its default may match.
  const terms = conditions.flatMap((one) =>
    (one.operator === "eq" || one.operator === "in") && !holds({}, one)
      ? [one.value].flat().map((item) => termOf(table, one.field, item))
      : [undefined],
  );
  return conditions.length > 0 && terms.every((term) => term !== undefined) ? terms : undefined;
}
