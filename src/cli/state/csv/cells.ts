/** Converts the text of a CSV cell to a value. What can be read in two ways is refused. */
import { checkJsonNumbers } from "../../../codec/json-numbers.ts";
import { quote } from "../../../definition/checks/known-names.ts";
import { parseIsoTime } from "../../../platform/iso-time.ts";
import { falseWords, trueWords } from "../../csv.ts";
import { UsageError } from "../../usage-error.ts";
import { postgresArrayIn, type ArrayItem } from "./postgres-array.ts";
import type { Cell } from "./records.ts";

export const cellTypes = ["text", "number", "boolean", "time", "json"] as const;
type ItemType = (typeof cellTypes)[number] | "unknown";
export type CellType = ItemType | `${ItemType}[]`;
export type DecimalMark = "." | ",";

export interface Notation {
  /** The file's decimal mark, if the user has stated it. */
  readonly decimal?: DecimalMark | undefined;
  /** The decimal mark for those numbers of a column that can be read in two ways (`decimal-marks.ts`). */
  readonly likelyDecimal?: DecimalMark | undefined;
  /** The text that stands for a missing value, if the user has stated it. */
  readonly null?: string | undefined;
}

/**
 * Returns a cell's value as JSON data, or `undefined` if it has none.
 * @throws an error that says what is wrong, and how to resolve it
 */
export function valueOf(cell: Cell, type: CellType, notation: Notation): unknown {
  if (isMissing(cell, type === "text" || type === "unknown", notation)) return undefined;
  const text = cell.text.trim();
  switch (type) {
    case "text":
      return cell.text;
    case "number":
      return numberOf(text, notation);
    case "boolean":
      return booleanOf(text);
    case "time":
      return timeOf(text);
    case "json":
      return jsonOf(text);
    case "unknown":
      if (readingsOf(text).size === 0 && !/^(?:[[{]|(?:t|f|true|false)$)/i.test(text))
        return cell.text;
      throw refusal(
        text,
        "may be text or not, and the field starts as null: add --column NAME=text, or =number, =boolean or =json",
      );
    default:
      return arrayOf(text, type.slice(0, -2) as ItemType);
  }
}

function isMissing({ text, isQuoted }: Cell, mayBeText: boolean, notation: Notation): boolean {
  const isMarked =
    notation.null === undefined ? text === "" || text === "\\N" : text === notation.null;
  if (!mayBeText) return isMarked || /^(?:null)?$/i.test(text.trim());
  if (isQuoted) return false;
  if (text !== "NULL" || notation.null !== undefined) return isMarked;
  throw refusal(text, 'may be a missing value or a text: add --null NULL, or --null "" to keep it');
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

function numberOf(text: string, { decimal, likelyDecimal }: Notation): number {
  const readings = readingsOf(text);
  if (readings.size === 0) throw refusal(text, "is not a number");
  const mark = decimal ?? (readings.size > 1 ? likelyDecimal : undefined);
  const [literal, other] = mark === undefined ? new Set(readings.values()) : [readings.get(mark)];
  if (literal === undefined)
    throw refusal(text, `does not fit the file's decimal mark, '${mark!}'`);
  if (other !== undefined)
    throw refusal(text, `may be ${literal} or ${other}: add --decimal . or --decimal ,`);
  try {
    checkJsonNumbers(literal);
  } catch {
    throw refusal(text, `would become ${Number(literal)} as a number: keep it in a text field`);
  }
  return Number(literal);
}

const truePattern = new RegExp(`^(?:${trueWords}|t|yes|y|on|1)$`, "i");
const falsePattern = new RegExp(`^(?:${falseWords}|f|no|n|off|0)$`, "i");

function booleanOf(text: string): boolean {
  if (truePattern.test(text)) return true;
  if (falsePattern.test(text)) return false;
  throw refusal(text, "is not true or false, t or f, yes or no, 1 or 0");
}

/** A day begins at midnight UTC, as for `Date.parse`. A time of day could be that of any zone. */
function timeOf(text: string): number {
  const time = parseIsoTime(text) ?? parseIsoTime(`${text}T00:00Z`);
  if (time !== undefined) return time;
  throw refusal(
    text,
    "is not a time with its zone, such as 2026-12-24 18:40+01:00, or a day, such as 2026-12-24",
  );
}

function jsonOf(text: string): unknown {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw refusal(text, 'is not JSON, such as ["a","b"] or {"a":1}');
  }
  checkJsonNumbers(text);
  return json;
}

/** Reads an array as PostgreSQL prints it, or else JSON. Only `{}` is both. */
function arrayOf(text: string, itemType: ItemType): unknown {
  const items = postgresArrayIn(text);
  if (items === undefined) return jsonOf(text);
  if (itemType === "unknown" && !areTexts(items))
    throw refusal(
      text,
      "may hold texts or not: add --column NAME=text[], or =number[], =boolean[] or =json[]",
    );
  const converted = (item: ArrayItem): unknown => {
    if (item === null) return null;
    if (!("text" in item)) return item.map(converted);
    const type = itemType === "unknown" ? "text" : itemType;
    return valueOf({ ...item, isQuoted: true }, type, { decimal: "." }) ?? null;
  };
  return items.map(converted);
}

/** Matches what PostgreSQL prints for a number, a boolean, or a JSON object or array. */
const notOnlyText =
  /^(?:(?:-?(?:0|[1-9]\d*)(?:\.\d+)?(?:e[+-]\d+)?|NaN|-?Infinity|t|f|true|false)$|[[{])/;

/** All items of an array have one type, so one that can only be a text speaks for the others. */
function areTexts(items: readonly ArrayItem[]): boolean {
  const cells = (items as readonly unknown[]).flat(Infinity).filter((item) => item !== null);
  return cells.length === 0 || (cells as Cell[]).some(({ text }) => !notOnlyText.test(text));
}

export function refusal(text: string, problem: string): UsageError {
  return new UsageError(`${quote(text)} ${problem}`);
}
