/**
 * How rows are counted, paged and cleaned up without being read. Terms cannot do that, since they ignore
 * case and have no order. So the index also holds a *mark* for each field by which many rows may be
 * selected, and a row's time of creation. Both depend only on the names of fields, because a row of 0.6.0
 * says nothing else about them.
 */
import { holds, isSized, ranges } from "./conditions.ts";
import {
  hashOf,
  sizeOf,
  textOf,
  type Condition,
  type Field,
  type Row,
  type Search,
  type Table,
} from "./rows.ts";

/** Few rows share a value of these fields, so they need no marks. */
const unmarked =
  /^(id|(user|account)_?id|name|email|image|password|.*token.*|scope|ip_?address|user_?agent|identifier|updated_?at)$/i;
/** Only these fields are marked with their value, so that ranges work. All others get a hash. */
const timed = /^((created|expires)_?at|last_?request)$/i;

export const isCreationField = (field: string): boolean => /^created_?at$/i.test(field);

export function marksOf(table: Table, row: Row): string[] {
  return Object.entries(row)
    .filter(([field]) => isMarked(table, field))
    .map(([field, value]) => markOf(table, field, value));
}

/** Sorts rows by their table, and then by their age. As in PostgreSQL, a missing time comes last. */
export function creationOf({ model }: Table, row: Row): string {
  const [, at = null] = Object.entries(row).find(([field]) => isCreationField(field)) ?? [];
  return `${model}\t${sortable(at) ?? "~"}`;
}

/** The range that holds the `creationOf` of all rows of a table. */
export const creationsIn = (model: string) => ({ prefix: `${model}\t` });

/** What the marks can tell about a search. */
export interface Marked {
  /** A condition on the marks that every matching row meets, if there is one. */
  readonly wanted: (MarkCondition & { all: string[] }) | undefined;
  /** A further condition on the marks, which no matching row meets. */
  readonly unwanted: MarkCondition | undefined;
  /** Whether these two say all that the search says. */
  readonly isExact: boolean;
}

type MarkCondition = Partial<Record<"prefix" | "ne" | "lt" | "lte" | "gt" | "gte", string>> & {
  in?: string[];
};

export function markedOf({ table, where }: Search): Marked {
  const all: string[] = [];
  // Beside `all`, a search has room for one condition.
  let [other, isNegated, isExact]: [MarkCondition | undefined, boolean, boolean] = [
    undefined,
    false,
    true,
  ];
  for (const one of where) {
    const negated = holds({}, one);
    const next = conditionOf(table, one, negated);
    if (next === undefined) isExact = false;
    else if (next.in?.length === 1 && !negated) all.push(next.in[0]!);
    else if (other === undefined) [other, isNegated] = [next, negated];
    else if (isOtherEnd(next, other)) Object.assign(other, next);
    else isExact = false;
  }
  const [also, unwanted] = isNegated ? [undefined, other] : [other, undefined];
  return { wanted: all.length > 0 || also ? { all, ...also } : undefined, unwanted, isExact };
}

/**
 * The marks of the rows that meet a condition, if marks can tell.
 * @param negated asks for those of the rows that fail it. Rows without the field have no mark, so that is needed if they meet it
 */
function conditionOf(table: Table, one: Condition, negated: boolean): MarkCondition | undefined {
  const { field, operator, value, connector, mode } = one;
  if (!isMarked(table, field) || connector !== "AND" || mode !== "sensitive") return undefined;
  const mark = (item: Field): string => markOf(table, field, item);
  if (!timed.test(field)) return equalityOf(operator, negated, [value].flat(), mark);
  const isRange = operator in ranges && isSized(value as Field) && !negated;
  return isRange ? { prefix: `${mark(null)}=`, [operator]: mark(value as Field) } : undefined;
}

function equalityOf(
  operator: string,
  negated: boolean,
  items: readonly Field[],
  mark: (item: Field) => string,
): MarkCondition | undefined {
  if (operator === "in" && !negated) return { in: items.filter((item) => item !== null).map(mark) };
  if (operator !== "eq" && operator !== "ne") return undefined;
  const [own, ofNull] = [mark(items[0]!), mark(null)];
  if (operator === "eq") return negated ? { prefix: ofNull, ne: own } : { in: [own] };
  return negated ? { in: [own, ofNull] } : { prefix: `${ofNull}=`, ne: own };
}

function isOtherEnd(next: MarkCondition, earlier: MarkCondition): boolean {
  const isNew = (key: string): boolean => key in ranges && !(key in earlier);
  return next.prefix === earlier.prefix && Object.keys(next).some(isNew);
}

function isMarked({ guessable }: Table, field: string): boolean {
  return !unmarked.test(field) && !guessable.includes(field);
}

/** The mark of `null` is the start of all other marks of its field. */
function markOf({ model }: Table, field: string, value: Field): string {
  const name = `${model}.${field}\t`;
  if (value === null) return name;
  const text = timed.test(field) ? sortable(value) : hashOf(name, textOf(value)).slice(0, 16);
  return text === undefined ? name : `${name}=${text}`;
}

/** Writes a number or a date so that the texts sort as the values do: its bits, flipped by its sign. */
function sortable(value: Field): string | undefined {
  const size = sizeOf(value);
  if (Number.isNaN(size)) return undefined;
  const bits = new BigUint64Array(Float64Array.of(size + 0).buffer)[0]!;
  const sign = 1n << 63n;
  return (bits ^ (size < 0 ? 2n * sign - 1n : sign)).toString(16).padStart(16, "0");
}
