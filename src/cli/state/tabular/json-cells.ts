/** Converts a member of a row in JSON to the value of a field. */
import {
  isBytea,
  jsonOf,
  valueOf,
  warnOfLookalikes,
  type CellOptions,
  type CellType,
  type ItemType,
} from "./cells.ts";
import { isJson, partsOf } from "./json-text.ts";
import { depthMax } from "./postgres-array.ts";

/**
 * Returns a member's value as JSON data, or `undefined` if it is `null`. Where the field has a type of
 * its own, the member is read like a cell of CSV, so a text field gets all digits of a `bigint`.
 * @param json the member's value, as valid JSON
 * @throws CellError
 */
export function valueOfJson(json: string, type: CellType, options: CellOptions): unknown {
  if (json === "null") return undefined;
  const isArray = json.startsWith("[");
  if (type === "json") return unwrapped(jsonOf(json), options);
  if (type === "json[]" && isArray)
    return (jsonOf(json) as unknown[]).map((item) => unwrapped(item, options));
  if (type === "unknown" || (type === "unknown[]" && isArray)) {
    const value = jsonOf(json);
    warnOfLookalikes(value, options);
    return value;
  }
  if (type.endsWith("[]") && isArray) return itemsOf(json, type.slice(0, -2) as ItemType, options);
  if (json.startsWith('"'))
    return valueOf({ text: JSON.parse(json) as string, isQuoted: true }, type, options);
  return valueOf({ text: json, isQuoted: true }, type, { ...options, decimal: "." });
}

/**
 * Parses the object or array that a text column holds. Any other string stays one, because it may be
 * the value of a column of the type `json`.
 */
function unwrapped(value: unknown, options: CellOptions): unknown {
  if (typeof value !== "string") return value;
  const [isValid, isCollection] = [isJson(value), /^\s*[[{]/.test(value)];
  if (isValid && isCollection) return jsonOf(value);
  if (isValid || isCollection || value === "")
    options.warn?.({
      text: value || '""',
      finding: "is kept as text, because it holds no object or array in JSON",
      advice: "if the column is JSON in a text, select NAME::json in the dump's query",
    });
  else if (isBytea(value)) warnOfLookalikes(value, options);
  return value;
}

function itemsOf(json: string, type: ItemType, options: CellOptions, depth = 1): unknown[] {
  return partsOf(json).map((item) =>
    item.startsWith("[") && depth < depthMax
      ? itemsOf(item, type, options, depth + 1)
      : (valueOfJson(item, type, options) ?? null),
  );
}
