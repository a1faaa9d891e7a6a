/** Lays out the results of one query on many keys as a table. */
import { flatValue, valueCell, type Row } from "./rows.ts";
import type { IndexedValue, KeyResultView } from "./views.ts";
import { printable } from "./wording.ts";

/** Results with more different fields than this are maps rather than records, and get one column. */
const fieldsMax = 64;

/** The complete cells of the results. Objects get a column for each field, as `result.title`. */
export function resultCells(items: readonly KeyResultView[]): Record<string, IndexedValue>[] {
  const results = items.map(({ result }) => result ?? {});
  const names = results.every(isObject) ? [...new Set(results.flatMap(Object.keys))] : [];
  return items.map(({ key, result }) => {
    if (names.length === 0 || names.length > fieldsMax) return { key, result: flatValue(result) };
    const fields = new Map(Object.entries(result ?? {}));
    const cells = names.map((name) => [`result.${name}`, flatValue(fields.get(name))] as const);
    return { key, ...Object.fromEntries(cells) };
  });
}

/** The same cells for people to read: printable, and cut short if they are long. */
export function resultRows(items: readonly KeyResultView[]): Row[] {
  return resultCells(items).map((cells) =>
    Object.fromEntries(
      Object.entries(cells).map(([name, value]) => [printable(name), valueCell(value)]),
    ),
  );
}

function isObject(value: unknown): boolean {
  return typeof value === "object" && !Array.isArray(value);
}
