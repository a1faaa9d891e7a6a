/** Converts the text of a CSV cell to a value. What can be read in two ways is refused, or reported. */
import { checkJsonNumbers } from "../../../codec/json-numbers.ts";
import { valueToJson } from "../../../codec/value-json.ts";
import { falseWords, trueWords } from "../../csv.ts";
import { CellError, type CellRemark } from "./cell-remarks.ts";
import { depthMax, postgresArrayIn, type ArrayItem } from "./postgres-array.ts";
import type { Cell } from "./csv-records.ts";
import { isTime, timeOf, type Zone } from "./times.ts";

export const cellTypes = ["text", "number", "boolean", "time", "bytes", "json"] as const;
export type ItemType = (typeof cellTypes)[number] | "unknown";
export type CellType = ItemType | `${ItemType}[]`;
export type DecimalMark = "." | ",";

export interface CellOptions {
  /** The file's decimal mark, if the user has stated it. */
  readonly decimal?: DecimalMark | undefined;
  /** The decimal mark for those numbers of a column that can be read in two ways (`decimal-marks.ts`). */
  readonly likelyDecimal?: DecimalMark | undefined;
  /** The text that stands for a missing value, if the user has stated it. */
  readonly null?: string | undefined;
  /** The zone of the times that have none, if the user has stated it. */
  readonly zone?: Zone | undefined;
  /** Whether the user has stated that the column holds numbers, so that long fractions are rounded. */
  readonly mayRound?: boolean;
  /** Receives the doubts about a cell that is imported all the same. */
  readonly warn?: ((remark: CellRemark) => void) | undefined;
}

/**
 * Returns a cell's value as JSON data, or `undefined` if it has none.
 * @throws CellError
 */
export function valueOf(cell: Cell, type: CellType, options: CellOptions): unknown {
  if (isMissing(cell, type === "text" || type === "unknown", options)) return undefined;
  const text = cell.text.trim();
  switch (type) {
    case "text":
      return cell.text;
    case "number":
      return numberOf(text, options);
    case "boolean":
      return booleanOf(text);
    case "time":
      return timeOf(text, options);
    case "bytes":
      return bytesOf(text);
    case "json":
      return jsonOf(text);
    case "unknown":
      return untypedOf(cell.text, options);
    default:
      return arrayOf(text, type.slice(0, -2) as ItemType, options);
  }
}

/** Reads a cell for a field that starts as `null`, and so has no known type. */
function untypedOf(text: string, options: CellOptions): string {
  const trimmed = text.trim();
  const types = "--column NAME=text, or =number, =boolean, =json or an array such as =text[]";
  if (readingsOf(trimmed).size > 0 || /^(?:[[{]|(?:t|f|true|false)$)/i.test(trimmed))
    throw new CellError(
      trimmed,
      "may be text or not, and the field starts as null",
      `add ${types}`,
    );
  warnOfLookalikes(trimmed, options);
  if (/^(?:null|NaN|".*")$/.test(trimmed))
    options.warn?.({
      text,
      finding: "is kept as text, but may be JSON or a number",
      advice: `say which with ${types}`,
    });
  return text;
}

/** The types that dumps print as texts, which only their form tells from other texts. */
const lookalikes = [
  { fits: isTime, type: "time", noun: "a time", storedAs: "milliseconds" },
  { fits: isBytea, type: "bytes", noun: "bytes", storedAs: "a Uint8Array" },
];

/** Warns if a value of no stated type is a text that looks like a time or bytes, or an array of such texts. */
export function warnOfLookalikes(value: unknown, { warn }: CellOptions): void {
  const text: unknown = [value].flat(depthMax).find((item) => item !== null);
  if (typeof text !== "string") return;
  const array = Array.isArray(value) ? "[]" : "";
  for (const { type, noun, storedAs } of lookalikes.filter(({ fits }) => fits(text)))
    warn?.({
      text,
      finding: `is kept as text, but may be ${noun}`,
      advice: `add --column NAME=text${array} to confirm, or --column NAME=${type}${array} for ${storedAs} (with --replace, once the keys exist)`,
    });
}

function isMissing({ text, isQuoted }: Cell, mayBeText: boolean, options: CellOptions): boolean {
  const isMarked =
    options.null === undefined ? text === "" || text === "\\N" : text === options.null;
  if (!mayBeText) return isMarked || /^(?:null)?$/i.test(text.trim());
  if (isQuoted) return false;
  if (options.null !== undefined) return isMarked;
  if (text === "NULL")
    throw new CellError(
      text,
      "may be a missing value or a text",
      'add --null NULL, or --null "" to keep it',
    );
  // MySQL writes this for NULL, but in PostgreSQL's CSV it is a text like any other.
  if (text === "\\N")
    options.warn?.({
      text,
      finding: "is read as a missing value",
      advice: `add --null '\\N' to confirm, or --null "" to keep it`,
    });
  return isMarked;
}

/** A sign, digits that may be grouped in threes, a fraction and an exponent. */
const numberPatterns = {
  ".": /^([+−-]?)(\d*|[1-9]\d{0,2}(?:(?:,\d{3})+|(?:['’\p{Zs}]\d{3})+))(?:\.(\d+))?(e[+-]?\d+)?$/iu,
  ",": /^([+−-]?)(\d*|[1-9]\d{0,2}(?:(?:\.\d{3})+|(?:['’\p{Zs}]\d{3})+))(?:,(\d+))?(e[+-]?\d+)?$/iu,
};

/** The number that a text stands for under each decimal mark that fits it, in plain notation. */
export function readingsOf(text: string): ReadonlyMap<DecimalMark, string> {
  const readings = new Map<DecimalMark, string>();
  for (const mark of [".", ","] as const) {
    const [, sign = "", whole = "", fraction = "", exponent = ""] =
      numberPatterns[mark].exec(text) ?? [];
    if (whole + fraction === "") continue;
    const digits = (whole.replaceAll(/\D/g, "") || "0") + (fraction && `.${fraction}`);
    readings.set(mark, sign.replace("−", "-") + digits + exponent);
  }
  return readings;
}

function numberOf(text: string, { decimal, likelyDecimal, mayRound }: CellOptions): number {
  const readings = readingsOf(text);
  if (readings.size === 0) throw noNumber(text);
  const mark = decimal ?? (readings.size > 1 ? likelyDecimal : undefined);
  const [literal, other] = mark === undefined ? new Set(readings.values()) : [readings.get(mark)];
  if (literal === undefined)
    throw new CellError(text, `does not fit the file's decimal mark, '${mark!}'`);
  if (other !== undefined)
    throw new CellError(text, `may be ${literal} or ${other}`, "add --decimal . or --decimal ,");
  return checkedNumber(text, literal, mayRound);
}

/** Never rounds the digits before the point, which may be those of an id or an amount. */
function checkedNumber(text: string, literal: string, mayRound = false): number {
  const number = Number(literal);
  try {
    checkJsonNumbers(literal);
  } catch {
    const isFraction = Math.abs(number) < Number.MAX_SAFE_INTEGER;
    const advice = isFraction ? `round it with --column NAME=number, or ${keepAsText}` : keepAsText;
    if (!isFraction || !mayRound)
      throw new CellError(text, `would become ${number} as a number`, advice);
  }
  return number;
}

const keepAsText = "keep it in a text field, with --column NAME=text, or =text[] for an array";

function noNumber(text: string): CellError {
  if (/^(?:NaN|-?Infinity)$/.test(text))
    return new CellError(
      text,
      "is not a number that can be stored",
      `replace it, or ${keepAsText}`,
    );
  if (!isTime(text)) return new CellError(text, "is not a number");
  const advice = "to store milliseconds since 1970, add --column NAME=time";
  return new CellError(text, "is a time, not a number", advice);
}

const truePattern = new RegExp(`^(?:${trueWords}|t|yes|y|on|1)$`, "i");
const falsePattern = new RegExp(`^(?:${falseWords}|f|no|n|off|0)$`, "i");

function booleanOf(text: string): boolean {
  if (truePattern.test(text)) return true;
  if (falsePattern.test(text)) return false;
  throw new CellError(text, "is not true or false, t or f, yes or no, 1 or 0");
}

/** Whether a text has the form in which PostgreSQL prints a `bytea`, unless it is told otherwise. */
export function isBytea(text: string): boolean {
  return text.length % 2 === 0 && /^\\x[\da-f]*$/i.test(text);
}

/** Reads bytes as PostgreSQL prints them, or as an export and `find --csv` do. */
function bytesOf(text: string): unknown {
  if (isBytea(text)) return valueToJson(Buffer.from(text.slice(2), "hex"));
  if (/^\{\s*"\$bytes"\s*:\s*"[^"]*"\s*\}$/.test(text)) return jsonOf(text);
  throw new CellError(
    text,
    'is not bytes, such as \\x01ff or {"$bytes":"Af8="}',
    "dump a bytea as CSV or JSON, with bytea_output set to hex, or keep the value with --column NAME=text or =json",
  );
}

/** @throws CellError if the text is not JSON, or has a number that parsing would change */
export function jsonOf(text: string): unknown {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw new CellError(text, 'is not JSON, such as ["a","b"] or {"a":1}');
  }
  try {
    checkJsonNumbers(text);
  } catch {
    throw new CellError(text, "has more digits than a number can hold", keepAsText);
  }
  return json;
}

/** Reads an array as PostgreSQL prints it, or else JSON. Only `{}` is both. */
function arrayOf(text: string, itemType: ItemType, options: CellOptions): unknown {
  const items = postgresArrayIn(text);
  if (items === undefined) return jsonOf(text);
  if (itemType === "unknown" && !areTexts(items))
    throw new CellError(
      text,
      "may hold texts or not",
      "add --column NAME=text[], or =number[], =boolean[] or =json[]",
    );
  const itemOptions = { ...options, decimal: ".", null: undefined } as const;
  const converted = (item: ArrayItem): unknown => {
    if (item === null) return null;
    if (!("text" in item)) return item.map(converted);
    const type = itemType === "unknown" ? "text" : itemType;
    return valueOf({ ...item, isQuoted: true }, type, itemOptions) ?? null;
  };
  const values = items.map(converted);
  if (itemType === "unknown") warnOfLookalikes(values, options);
  return values;
}

/** Matches what PostgreSQL prints for a number, a boolean, or a JSON object or array. */
const notOnlyText =
  /^(?:(?:-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]\d+)?|NaN|-?Infinity|t|f|true|false)$|[[{])/;

/** All items of an array have one type, so one that can only be a text speaks for the others. */
function areTexts(items: readonly ArrayItem[]): boolean {
  const cells = (items as readonly unknown[]).flat(Infinity).filter((item) => item !== null);
  return cells.length === 0 || (cells as Cell[]).some(({ text }) => !notOnlyText.test(text));
}
