/**
 * Keeps the dates in a field of type `json` apart from texts that look like them. The field holds plain
 * JSON, which conditions compare and every release reads. A further field of the row, its *date list*,
 * says which strings of that JSON were dates.
 *
 * Releases before 0.8.0 ignore the list, and may leave it behind when they change the field. So the list
 * begins with the hash of its JSON, and counts only while that fits.
 */
import { hashOf, type Field } from "./rows.ts";

/**
 * Returns the hash and the positions of the dates among the strings, or `null` if there is no date.
 * @param json the text that the row stores for `value`
 */
export function dateListOf(value: unknown, json: Field): string | null {
  const positions: number[] = [];
  let position = 0;
  JSON.stringify(value, function (this: Record<string, unknown>, key, item: unknown) {
    if (typeof item !== "string" && !(item instanceof String)) return item;
    const own = this[key];
    // A subclass may write itself in a form that `new Date` does not read.
    if (own instanceof Date && item === Date.prototype.toJSON.call(own)) positions.push(position);
    position += 1;
    return item;
  });
  return positions.length === 0 ? null : [hashOf(json), ...positions].join(" ");
}

/** Parses JSON with its dates. Returns `undefined` if the list does not belong to it. */
export function parsedWithDates(json: Field, list: Field | undefined): unknown {
  if (typeof json !== "string" || typeof list !== "string") return undefined;
  const [hash, ...rest] = list.split(" ");
  if (hash !== hashOf(json)) return undefined;
  const positions = new Set(rest.map(Number));
  let position = 0;
  return JSON.parse(json, (_key, item: unknown) =>
    typeof item === "string" && positions.has(position++) ? new Date(item) : item,
  );
}
