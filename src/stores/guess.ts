/** How an optimistic update names the watches that it changes. */
import type { Client } from "../client/client.ts";
import type { Arguments, Result } from "../definition/calling/operation-types.ts";
import type { Watch, WatchRequest } from "../definition/calling/watch.ts";
import type { QueriesOf, QueryName } from "../definition/pages.ts";
import { isPlainObject } from "../model/any-realm.ts";
import { searchOperation } from "../model/readings.ts";
import { report } from "./store.ts";

/**
 * Describes the expected effect of a call. An `update` returns a changed copy of a value. It runs
 * again for newer values, so it must be pure. Live pages appear as one page with all loaded items.
 */
export interface Guess<F> {
  /** Changes one watch. For live pages, name the watch of the first page. */
  update<T>(
    source: (client: Client<F>) => Watch<T>,
    update: (value: NoInfer<T>) => NoInfer<T>,
  ): void;
  /** Changes every watch of a query, whatever its key and input. */
  updateAll<N extends keyof F & string, K extends QueryName<QueriesOf<F[N]>, false>>(
    name: N,
    query: K,
    update: (
      value: Result<QueriesOf<F[N]>[K]>,
      watch: { readonly key: string; readonly input: Arguments<QueriesOf<F[N]>[K]>[0] },
    ) => Result<QueriesOf<F[N]>[K]>,
  ): void;
}

export interface Change {
  readonly concerns: (watch: WatchRequest) => boolean;
  readonly update: (value: never, watch: never) => unknown;
}

/** Runs an optimistic update, and returns the changes that it describes; none if it throws. */
export function changesOf<F>(client: Client<F>, optimistic?: (guess: Guess<F>) => void): Change[] {
  const changes: Change[] = [];
  try {
    optimistic?.({
      update(source, update) {
        const id = valueId(source(client).request);
        changes.push({ update, concerns: (watch) => valueId(watch) === id });
      },
      updateAll(name, query, update) {
        changes.push({
          update,
          concerns: (watch) => watch.functionName === name && watch.query === query,
        });
      },
    });
    return changes;
  } catch (error) {
    report("an optimistic update", error);
    return [];
  }
}

/** Returns a text that is equal for watches of the same value, however an input orders its fields. */
export function valueId({ functionName, key, query, input }: WatchRequest): string {
  // The key of a search only selects a node, and depends on that order.
  const target = { functionName, key: query === searchOperation ? "" : key, query, input };
  return JSON.stringify(target, function (this: Record<string, unknown>, name, part: unknown) {
    if (isPlainObject(this[name]))
      return Object.fromEntries(Object.entries(this[name]).sort(([a], [b]) => (a < b ? -1 : 1)));
    return isJson(this[name]) ? part : `\0${textOf(this[name], part)}`;
  });
}

/** Whether JSON tells this value from all others. */
function isJson(value: unknown): boolean {
  if (typeof value === "number") return Number.isFinite(value);
  const isPrimitive = typeof value === "string" || typeof value === "boolean";
  return isPrimitive || value === undefined || value === null || Array.isArray(value);
}

/** Describes bytes, or something that is no value, such as `NaN` or a date. */
function textOf(value: unknown, asJson: unknown): string {
  const isNumeric = typeof value === "number" || typeof value === "bigint";
  const text = isNumeric ? String(value) : JSON.stringify(asJson);
  return `${Object.prototype.toString.call(value)} ${text}`;
}
