/** Whether a row meets Better Auth's conditions, as it would in SQL. No value that a row holds makes this throw. */
import { isDate, sizeOf, textOf, type Condition, type Field, type Row } from "./rows.ts";

/** Whether a row meets all conditions with `AND`, and one of those with `OR`. */
export function matches(row: Row, where: readonly Condition[]): boolean {
  const choices = where.filter(({ connector }) => connector === "OR");
  return (
    where.every((condition) => condition.connector === "OR" || holds(row, condition)) &&
    (choices.length === 0 || choices.some((condition) => holds(row, condition)))
  );
}

/** `null` meets no condition but `eq null` and an empty `not_in`, and `not_in` a list with `null` is never true. */
export function holds(row: Row, condition: Condition): boolean {
  const { field, operator, value, fallback = null } = condition;
  const own = row[field] === undefined ? fallback : row[field];
  if (own === null) return operator === "eq" ? value === null : isEveryValue(condition);
  return value === null ? operator === "ne" : holdsFor(own, condition);
}

function isEveryValue({ operator, value }: Condition): boolean {
  return operator === "not_in" && [value].flat().length === 0;
}

function holdsFor(own: Field, { operator, value, mode }: Condition): boolean {
  const fold = (item: Field): string =>
    mode === "insensitive" ? textOf(item).toLowerCase() : textOf(item);
  const [text, items] = [fold(own), [value].flat()];
  const isOwn = (item: Field): boolean => item !== null && fold(item) === text;
  if (operator === "eq" || operator === "in") return items.some(isOwn);
  if (operator === "ne" || operator === "not_in")
    return !items.includes(null) && !items.some(isOwn);
  const other = value as Field;
  if (operator in patterns) return patterns[operator]!(text, fold(other));
  return isSized(other)
    ? ranges[operator]!(sizeOf(own), sizeOf(other))
    : ranges[operator]!(compareTexts(textOf(own), textOf(other)), 0);
}

const collator = new Intl.Collator("en");

/** Orders texts as a dictionary does. Sorting and ranges share it, so paging by a range skips no row. */
export function compareTexts(a: string, b: string): number {
  return collator.compare(a, b) || Number(a > b) - Number(a < b);
}

/** Whether a range with this bound compares sizes, and not texts. */
export function isSized(bound: Field): boolean {
  return typeof bound === "number" || isDate(bound);
}

const patterns: Readonly<Record<string, (own: string, other: string) => boolean>> = {
  contains: (own, other) => own.includes(other),
  starts_with: (own, other) => own.startsWith(other),
  ends_with: (own, other) => own.endsWith(other),
};

export const ranges: Readonly<Record<string, (own: number, other: number) => boolean>> = {
  lt: (own, other) => own < other,
  lte: (own, other) => own <= other,
  gt: (own, other) => own > other,
  gte: (own, other) => own >= other,
};
