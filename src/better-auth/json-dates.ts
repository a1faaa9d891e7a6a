/**
 * Keeps the dates in a field of type `json` apart from texts that look like them. The field holds plain
 * JSON, which conditions compare and every release reads. A further field of the row, its *date list*,
 * says which strings of that JSON were dates.
 *
 * Releases before 0.8.0 ignore the list, and may leave it behind when they change the field. So the list
 * begins with the hash of its JSON, and counts only while that fits.
 */
import { hashOf, type Field } from "./rows.ts";

/** The form in which JSON holds a date. */
const dateForm = /^(\d{4}|[+-]\d{6})-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;

/**
 * Returns the hash, a colon, and one bit for each string in the form of a date, which is set if it is a text.
 * Four bits make a hex digit, and trailing zeros are left out, because the list counts towards the size of
 * its row. Returns `null` if there is no date.
 * @param json the text that the row stores for `value`
 */
export function dateListOf(value: unknown, json: Field): string | null {
  const digits: number[] = [];
  let [position, dateCount] = [0, 0];
  JSON.stringify(value, function (this: Record<string, unknown>, key, item: unknown) {
    const isString = typeof item === "string" || item instanceof String;
    if (!isString || !dateForm.test(String(item))) return item;
    const own = this[key];
    // A subclass may write itself as another time.
    if (own instanceof Date && item === Date.prototype.toJSON.call(own)) dateCount += 1;
    else digits[position >> 2] = (digits[position >> 2] ?? 0) | (1 << (position & 3));
    position += 1;
    return item;
  });
  if (dateCount === 0) return null;
  const bits = Array.from(digits, (digit: number | undefined) => (digit ?? 0).toString(16));
  return `${hashOf(json)}:${bits.join("")}`;
}

/** Parses JSON with its dates. Returns `undefined` if the list does not belong to it. */
export function parsedWithDates(json: Field, list: Field | undefined): unknown {
  if (typeof json !== "string" || typeof list !== "string") return undefined;
  const [hash, digits = ""] = list.split(":");
  if (hash !== hashOf(json)) return undefined;
  const isText = (at: number) => (parseInt(digits[at >> 2] ?? "0", 16) & (1 << (at & 3))) !== 0;
  let position = 0;
  return JSON.parse(json, (_key, item: unknown) =>
    typeof item === "string" && dateForm.test(item) && !isText(position++) ? new Date(item) : item,
  );
}
