/** The items of live pages, which are told apart by their keys. */
import type { RowKey } from "../definition/table.ts";
import { invalid } from "../definition/checks/options.ts";

/** What `page()` of a search or a table returns, or a query that passes it on. */
export interface LivePage {
  /** Each item's `key` must be unique in the whole list. */
  readonly items: readonly { readonly key: RowKey }[];
  readonly cursor?: string | undefined;
}

export type Items = LivePage["items"];

/** @throws LatticeError `invalid_argument` if a query's result is not a page */
export function checkPage(page: unknown): void {
  const { items } = (page ?? {}) as { readonly items?: ({ key?: unknown } | null)[] };
  if (Array.isArray(items) && items.every((item) => item?.key !== undefined)) return;
  throw invalid("pages", "the query must return { items, cursor }, with a key in each item");
}

/** @throws LatticeError `invalid_argument` if two items have the same key */
export function checkDistinct(items: Items): void {
  const seen = new Set<string>();
  for (const id of items.map(itemId)) {
    if (seen.has(id)) throw invalid("pages", `two items have the key ${id}: give each its own`);
    seen.add(id);
  }
}

export function itemId({ key }: Items[number]): string {
  return JSON.stringify(key);
}

/** Keeps the first item of each key. */
export function distinct(items: Items): Items {
  const seen = new Set<string>();
  return items.filter((item) => seen.size < seen.add(itemId(item)).size);
}

/** Returns the ids of the items that `others` lacks. */
export function idsMissing(items: Items, others: Items): Set<string> {
  const ids = new Set(items.map(itemId));
  for (const other of others) ids.delete(itemId(other));
  return ids;
}

export function haveSameKeys(items: Items, others: Items): boolean {
  return items.length === others.length && idsMissing(items, others).size === 0;
}

/** Adds the items of `before` whose ids are `kept`, each in front of the item that followed it. */
export function withKept(items: Items, before: Items, kept: ReadonlySet<string>): Items {
  if (kept.size === 0) return items;
  const groups = new Map(items.map((item) => [itemId(item), [item]]));
  const run: Items[number][] = [];
  for (const item of before) {
    const id = itemId(item);
    if (kept.has(id)) run.push(item);
    else if (groups.has(id)) groups.set(id, run.splice(0).concat(groups.get(id)!));
  }
  return [...groups.values(), run].flat();
}
