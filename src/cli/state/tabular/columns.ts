/** Matches the columns of a table with the key and the fields of a function. */
import { didYouMean, quote } from "../../../definition/checks/known-names.ts";
import type { FieldTypes } from "../../../views/field-types.ts";
import { UsageError } from "../../usage-error.ts";
import { cellTypes, type CellType } from "./cells.ts";
import type { RowFlags } from "./row-flags.ts";
import { zoneNamed, type Zone } from "./times.ts";

/** The names of a file's columns, and the line that has them. */
interface Header {
  readonly line: number;
  readonly names: readonly string[];
}

export interface Column {
  readonly name: string;
  readonly isKey: boolean;
  /** Whether a missing value stands for `null`, instead of the field's initial value. */
  readonly isNullable: boolean;
  /** What `--column` says of it. */
  readonly stated: CellType | "skip" | undefined;
  /** The zone that `--column` names for times that have none. */
  readonly zone: Zone | undefined;
  /** The field that the column fills. The key's column may fill one too. */
  readonly field?: { readonly name: string; readonly type: CellType };
}

/** Finds those of `names` that `wanted` means: itself, or else all that differ only in spelling. */
function matching(wanted: string, names: readonly string[]): readonly string[] {
  const folded = (name: string): string =>
    name
      .normalize()
      // `find --csv` protects a name such as _id with an apostrophe.
      .replace(/^'/, "")
      .toLowerCase()
      .replaceAll(/[\s_-]/g, "");
  const exact = names.filter((name) => name === wanted);
  return exact.length > 0 ? exact : names.filter((name) => folded(name) === folded(wanted));
}

/**
 * Finds the fields that a column may fill. `find --query --csv` calls the column of `x` `result.x`.
 * The field of a record also goes by its own name, unless the state has a field of that name.
 */
export function fieldsFor(
  column: string,
  fields: readonly string[],
  paths: FieldTypes["paths"] = {},
): readonly string[] {
  const bare = column.replace(/^result\./, "");
  const inner = matching(
    bare,
    Object.values(paths).map(([, field]) => field),
  );
  const inRecords = Object.keys(paths).filter((name) => inner.includes(paths[name]![1]));
  return (
    [matching(column, fields), matching(bare, fields)].find(({ length }) => length > 0) ?? inRecords
  );
}

/** The fields that no column fills. Of a record that is partly filled, these are its other fields. */
export function missingIn(
  columns: readonly Column[],
  { fields, paths = {} }: FieldTypes,
): string[] {
  const filled = columns.flatMap(({ field }) => field?.name ?? []);
  const records = filled.flatMap((name) => paths[name]?.[0] ?? []);
  return Object.keys(fields).filter((name) => {
    const record = paths[name]?.[0];
    if (filled.includes(name)) return false;
    return record === undefined ? !records.includes(name) : records.includes(record);
  });
}

export function keyNamesOf({ key }: RowFlags): readonly string[] {
  return key === undefined ? ["key", "id"] : [key];
}

/** @throws UsageError unless there is one key column, and every other column has its own field */
export function columnsOf(header: Header, types: FieldTypes, flags: RowFlags): readonly Column[] {
  const { fields, paths = {} } = types;
  const key = keyIn(header, flags);
  const statements = new Map(flags.column?.map((statement) => parsed(statement, header)));
  const nullable = new Set(flags.nullable?.map((name) => columnFor("--nullable", name, header)));
  const taken: string[] = [];
  const overlap = (a: string, b: string): boolean =>
    a === b || paths[a]?.[0] === b || paths[b]?.[0] === a;
  const known = [...Object.keys(fields), ...Object.values(paths).map(([, field]) => field)];
  return header.names.map((name, at) => {
    const refusal = (problem: string): UsageError =>
      new UsageError(
        `line ${header.line}, column ${at + 1}: ${quote(name)} ${problem}; rename it, or leave it out with --column NAME=skip`,
      );
    const { stated, zone } = statements.get(name) ?? {};
    const column = { name, isKey: name === key, isNullable: nullable.has(name), stated, zone };
    if (stated === "skip" || name === "") return column;
    const [field, other] = fieldsFor(name, Object.keys(fields), paths);
    if (field === undefined) {
      if (column.isKey) return column;
      throw refusal(`is not a field${didYouMean(name, known)}`);
    }
    const type = fields[field]!;
    if (other !== undefined) throw refusal(`may be the field ${field} or ${other}`);
    if (taken.some((earlier) => overlap(earlier, field)))
      throw refusal(`is the second column for ${field}`);
    if (type === "table") throw refusal("is a table, which only the lines of an export can fill");
    taken.push(field);
    return {
      ...column,
      field: { name: field, type: stated ?? narrowTypeOf(field, types) ?? type },
    };
  });
}

/** The type of a field of which the nodes know more than its initial value tells. */
function narrowTypeOf(
  field: string,
  { arrays = [], bytes = [], bySchema = {} }: FieldTypes,
): CellType | undefined {
  if (Object.hasOwn(bySchema, field)) return bySchema[field];
  if (arrays.includes(field)) return "unknown[]";
  return bytes.includes(field) ? "bytes" : undefined;
}

function keyIn({ line, names }: Header, flags: RowFlags): string {
  const wanted = keyNamesOf(flags);
  const found = wanted.flatMap((name) => matching(name, names));
  if (found.length === 1) return found[0]!;
  throw new UsageError(
    `the file needs exactly one column named ${wanted.map(quote).join(" or ")}, but line ${line} ` +
      `has ${names.slice(0, 20).map(quote).join(", ") || "none"}: name the keys' column with --key`,
  );
}

function parsed(
  statement: string,
  header: Header,
): [name: string, Pick<Column, "stated" | "zone">] {
  const [, wanted = "", word, zone] = /^(.*)=(\w+(?:\[\])?)(?:@(.+))?$/.exec(statement) ?? [];
  const arrayTypes = cellTypes.map((each) => `${each}[]` as const);
  const stated = [...cellTypes, ...arrayTypes, "skip" as const].find((each) => each === word);
  if (stated === undefined || (zone !== undefined && !stated.startsWith("time")))
    throw new UsageError(
      `--column takes NAME=${cellTypes.join(", ")}, time@ZONE, an array such as text[], or skip; got ${quote(statement)}`,
    );
  const name = columnFor("--column", wanted, header);
  return [name, { stated, zone: zone === undefined ? undefined : zoneNamed(zone) }];
}

/** Finds the column that a flag names. */
function columnFor(flag: string, wanted: string, { names }: Header): string {
  const [name] = [wanted, `result.${wanted}`].flatMap((each) => matching(each, names));
  if (name !== undefined) return name;
  throw new UsageError(
    `${flag}: the file has no column ${quote(wanted)}${didYouMean(wanted, names)}`,
  );
}
