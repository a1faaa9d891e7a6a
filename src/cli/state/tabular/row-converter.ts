/** Turns the cells of a row into the line that a node imports, whatever the file's format. */
import type { FieldTypes } from "../../../views/field-types.ts";
import type { ReadLine } from "../copy-in.ts";
import type { Remark } from "../write-lines.ts";
import { CellError, inColumn, type CellRemark } from "./cell-remarks.ts";
import type { CellOptions, CellType } from "./cells.ts";
import type { Column } from "./columns.ts";

/** A row as its file has it. */
export interface Row {
  /** The line of the file on which the row begins. */
  readonly line: number;
  readonly text: string;
}

/**
 * Returns the value of a row's cell as JSON data, or `undefined` if it has none.
 * @param at the position of the cell's column
 * @throws CellError
 */
type CellReader = (at: number, type: CellType, options: CellOptions) => unknown;

export class RowConverter {
  readonly columns: readonly Column[];
  /** The columns whose missing values have left a field at an initial value other than `null`. */
  readonly defaultedColumns = new Set<string>();
  readonly #types: FieldTypes;
  readonly #function: string;

  constructor(columns: readonly Column[], types: FieldTypes, functionName: string) {
    this.columns = columns;
    this.#types = types;
    this.#function = functionName;
  }

  /** Reads on after a bad cell, so that one run names every column that needs a flag. */
  lineOf(row: Row, read: CellReader): ReadLine {
    const entry: Entry = { function: this.#function, key: "", state: {} };
    const problems: Remark[] = [];
    const warnings: Remark[] = [];
    for (const [at, column] of this.columns.entries()) {
      const { name, zone, stated } = column;
      const mayRound = stated === "number" || stated === "number[]";
      const warn = (remark: CellRemark): void => void warnings.push(inColumn(remark, name, at));
      try {
        fill(entry, column, (type) => read(at, type, { zone, mayRound, warn }));
      } catch (error) {
        if (!(error instanceof CellError)) throw error;
        problems.push(inColumn(error, name, at));
      }
    }
    const { state } = entry;
    // An empty state would delete the key, or not create it.
    if (problems.length === 0 && Object.values(state).every((value) => value === undefined))
      problems.push({ message: noValue });
    if (problems.length > 0) return { number: row.line, text: row.text, problems, warnings };
    this.#noteDefaulted(state);
    entry.state = nested(state, this.#types.paths);
    return { number: row.line, text: JSON.stringify(entry), original: row.text, warnings };
  }

  #noteDefaulted(state: Entry["state"]): void {
    for (const { name, field } of this.columns) {
      if (field === undefined || state[field.name] !== undefined) continue;
      if (this.#types.fields[field.name] !== "unknown") this.defaultedColumns.add(name);
    }
  }
}

/** Rejects a row as a whole. */
export function rejected({ line, text }: Row, problem: Remark): ReadLine {
  return { number: line, text, problems: [problem] };
}

const noValue =
  "this row has a key but no value, and a key without state does not exist: to store null, add --nullable NAME";

interface Entry {
  readonly function: string;
  key: string;
  state: Record<string, unknown>;
}

/** Puts a column's cell where it belongs: into the key, a field, or both. */
function fill(entry: Entry, column: Column, valueAs: (type: CellType) => unknown): void {
  const { isKey, isNullable, field, stated } = column;
  if (isKey) entry.key = keyOf(valueAs("text"));
  if (field !== undefined) {
    const mayBeOther = field.type === "bytes" && stated === undefined;
    const value = mayBeOther ? bytesOrJson(valueAs) : valueAs(field.type);
    entry.state[field.name] = value ?? (isNullable ? null : undefined);
  } else if (!isKey && stated !== "skip") checkBlank(valueAs("text"));
}

/** Reads a cell for a field that starts as bytes. It may hold other values too, of which the nodes warn. */
function bytesOrJson(valueAs: (type: CellType) => unknown): unknown {
  try {
    return valueAs("bytes");
  } catch (notBytes) {
    try {
      return valueAs("json");
    } catch {
      throw notBytes;
    }
  }
}

function keyOf(text: unknown): string {
  if (text === undefined || text === "") throw new CellError("", "the key is missing");
  return text as string;
}

function checkBlank(text: unknown): void {
  if (typeof text === "string" && text.trim() !== "")
    throw new CellError(text, "has no header", 'add one, or --column "=skip"');
}

/** Moves the fields of records, such as `profile.name`, into their records. */
function nested(
  flat: Record<string, unknown>,
  paths: FieldTypes["paths"] = {},
): Record<string, unknown> {
  const state: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(flat)) {
    const path = paths[name];
    if (path === undefined) state[name] = value;
    else ((state[path[0]] ??= {}) as Record<string, unknown>)[path[1]] = value;
  }
  return state;
}
