/**
 * Applies the schemas of fields where user code reads and writes values. Commits, merges, exports and
 * restores never come here, so what is stored does not depend on any schema.
 */
import { Misfit, outputOf } from "../definition/checks/value-schema.ts";
import type { MapKind } from "../definition/kinds.ts";
import { isPlainObject } from "../model/any-realm.ts";
import { DataError } from "../model/data-error.ts";
import { shortened } from "../model/shown.ts";
import type { Value } from "../model/value.ts";
import type { AnyKind } from "./any-kind.ts";
import { recordOf, type RecordFields } from "./crdt/plain-node.ts";
import { showValue } from "./crdt/stored-value.ts";
import type { Path } from "./operation.ts";
import { decodeRowKey } from "./tables/row-key.ts";

/** A field of an entity, or an entry of one of its maps. */
export interface Site {
  readonly entityName: string;
  readonly kind: AnyKind;
  readonly path: Path;
}

/** Whether the values of a kind have a schema, also within maps. */
export function hasSchema(kind: AnyKind): boolean {
  return kind.kind === "map" ? hasSchema(innerOf(kind)) : kind["~schema"] !== undefined;
}

/**
 * Returns what to store for a value that user code writes.
 * @param key of the entry, or the encoded key of the row
 * @throws DataError `invalid_argument` if the schema rejects the value
 */
export function writtenWithSchema(site: Site, value: Value, key?: string): Value {
  const schema = site.kind["~schema"];
  if (schema === undefined) return value;
  const output = outputOf(schema, value);
  if (!(output instanceof Misfit)) return output;
  const what = site.kind.kind === "record" ? "the record" : "the value";
  const advice = lacks(value, output.issue?.path ?? []) ? missingAdvice : "";
  const problem = `${what} does not fit the schema of ${fieldOf(site)}${advice}`;
  throw misfitError("invalid_argument", { site, key }, output, problem);
}

/**
 * Returns the output of a site's schema for a stored value.
 * @param isMigrating whether all that is stored must stay visible, even if the schema rejects or drops it
 * @throws DataError `handler_error` if the schema rejects the value
 */
export function readWithSchema(
  site: Site,
  stored: Value,
  key: string | undefined,
  isMigrating: boolean,
): Value {
  const output = outputOf(site.kind["~schema"]!, stored);
  if (isMigrating) return output instanceof Misfit ? stored : withDefaults(stored, output);
  if (!(output instanceof Misfit)) return output;
  const advice = "overwrite or delete it, repair it in migrate, or let the schema accept it";
  const problem = `a stored value does not fit the schema of ${fieldOf(site)}; ${advice}`;
  throw misfitError("handler_error", { site, key }, output, problem);
}

/** Adds to a stored value the columns that only its schema's output has, at any depth. */
function withDefaults(stored: Value, output: Value | undefined): Value {
  if (stored === output) return stored;
  if (Array.isArray(stored) && Array.isArray(output) && stored.length === output.length)
    return stored.map((item: Value, index) => withDefaults(item, output[index] as Value));
  if (!isPlainObject(stored) || !isPlainObject(output)) return stored;
  const defaults = new Map(Object.entries(output as RecordFields));
  const kept = Object.entries(stored as RecordFields).map(
    ([name, value]) => [name, withDefaults(value, defaults.get(name))] as const,
  );
  return recordOf([...defaults, ...kept]);
}

interface ReadOptions {
  readonly key?: string | undefined;
  readonly isMigrating?: boolean;
  /** Is told each value that a schema has read, and its output. Returns what to show. */
  readonly onRead?: (site: Site, key: string | undefined, stored: Value, output: Value) => Value;
}

/**
 * Reads all values within the plain value of a site, or of its entry at `key`, as `readWithSchema`
 * does. The plain value of a table holds no rows.
 */
export function withSchemas(site: Site, plain: Value, { key, ...how }: ReadOptions = {}): Value {
  const { entityName, kind, path } = site;
  if (kind.kind === "table" || !hasSchema(kind)) return plain;
  if (key === undefined && (kind.kind === "map" || kind.kind === "value-map")) {
    const entries = Object.entries(plain as Readonly<Record<string, Value>>);
    return recordOf(
      entries.map(([each, value]) => [each, withSchemas(site, value, { key: each, ...how })]),
    );
  }
  if (kind.kind !== "map") {
    const output = readWithSchema(site, plain, key, how.isMigrating === true);
    return showValue(how.onRead?.(site, key, plain, output) ?? output);
  }
  const entry = { entityName, kind: innerOf(kind), path: [...path, key!] };
  return withSchemas(entry, plain, how);
}

/** The kind of a map's entries. */
export function innerOf(map: AnyKind): AnyKind {
  return (map as MapKind<unknown, unknown>).of;
}

function fieldOf({ path: [field = ""] }: Site): string {
  return field.slice(field.indexOf("/") + 1);
}

/** Whether a value has nothing at a path. */
function lacks(value: unknown, path: readonly (string | number)[]): boolean {
  return (
    path.reduce((part, step) => (Object(part) as Record<string, unknown>)[step], value) ===
    undefined
  );
}

const missingAdvice =
  "; a property that is undefined counts as missing, so use null or make it optional";
const keyLengthMax = 100;

function placeOf(site: Site, key: string | undefined): string {
  const last = key === undefined ? [] : [site.kind.kind === "table" ? decodeRowKey(key) : key];
  const steps = [...site.path.slice(1), ...last].map(
    (step) => `[${shortened(JSON.stringify(step), keyLengthMax)}]`,
  );
  return `${site.entityName} ${fieldOf(site)}${steps.join("")}`;
}

/** The refusal of a write that would lose the hidden column at `path`, which lies in an array. */
export function changedArrayError(
  site: Site,
  key: string | undefined,
  path: readonly (string | number)[],
): DataError {
  return new DataError(
    "invalid_argument",
    [placeOf(site, key), ...path].join("."),
    `the write changes an array whose items have stored columns that the schema of ${fieldOf(site)} lacks, and would ` +
      "lose them; add them to the schema, use a loose object, or drop them in migrate",
  );
}

/** Only the field's name goes into the error's `problem`, because keys and issues may reveal data. */
function misfitError(
  code: "invalid_argument" | "handler_error",
  { site, key }: { readonly site: Site; readonly key: string | undefined },
  misfit: Misfit,
  problem: string,
): DataError {
  const defect = misfit.defect && `the schema of ${fieldOf(site)} ${misfit.defect}`;
  return new DataError(code, misfit.at(placeOf(site, key)), defect ?? problem);
}
