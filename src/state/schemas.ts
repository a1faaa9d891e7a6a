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
  throw misfitError("write", site, key, output);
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
  if (output instanceof Misfit) throw misfitError("read", site, key, output);
  return output;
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

/**
 * Reads all values within the plain value of a site, or of its entry at `key`, as `readWithSchema`
 * does. The plain value of a table holds no rows.
 */
export function withSchemas(
  site: Site,
  plain: Value,
  {
    key,
    isMigrating = false,
  }: { readonly key?: string | undefined; readonly isMigrating?: boolean } = {},
): Value {
  const { entityName, kind, path } = site;
  if (kind.kind === "table" || !hasSchema(kind)) return plain;
  if (key === undefined && (kind.kind === "map" || kind.kind === "value-map")) {
    const entries = Object.entries(plain as Readonly<Record<string, Value>>);
    return recordOf(
      entries.map(([each, value]) => [each, withSchemas(site, value, { key: each, isMigrating })]),
    );
  }
  if (kind.kind !== "map") return showValue(readWithSchema(site, plain, key, isMigrating));
  const entry = { entityName, kind: innerOf(kind), path: [...path, key!] };
  return withSchemas(entry, plain, { isMigrating });
}

/** The kind of a map's entries. */
export function innerOf(map: AnyKind): AnyKind {
  return (map as MapKind<unknown, unknown>).of;
}

function fieldOf({ path: [field = ""] }: Site): string {
  return field.slice(field.indexOf("/") + 1);
}

const keyLengthMax = 100;

/** Only the field's name goes into the error's `problem`, because keys and issues may reveal data. */
function misfitError(use: "read" | "write", site: Site, key: string | undefined, misfit: Misfit) {
  const field = fieldOf(site);
  const last = key === undefined ? [] : [site.kind.kind === "table" ? decodeRowKey(key) : key];
  const steps = [...site.path.slice(1), ...last].map(
    (step) => `[${shortened(JSON.stringify(step), keyLengthMax)}]`,
  );
  const place = misfit.at(`${site.entityName} ${field}${steps.join("")}`);
  const code = use === "write" ? "invalid_argument" : "handler_error";
  if (misfit.defect) return new DataError(code, place, `the schema of ${field} ${misfit.defect}`);
  const advice = "overwrite or delete it, repair it in migrate, or let the schema accept it";
  const problem =
    use === "write"
      ? `${site.kind.kind === "record" ? "the updated record" : "the value"} does not fit the schema of ${field}`
      : `a stored value does not fit the schema of ${field}; ${advice}`;
  return new DataError(code, place, problem);
}
