/**
 * Checks an imported entry against the schemas of its function. Values are stored as they are given,
 * so an import keeps the columns that the running code does not know.
 */
import { DataError } from "../../model/data-error.ts";
import { entityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import type { Platform } from "../../platform/platform.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { initialFields, recordOf, type RecordFields } from "../../state/crdt/plain-node.ts";
import { stateShape } from "../../state/drafts/state-shape.ts";
import { hasSchema, innerOf, writtenWithSchema, type Site } from "../../state/schemas.ts";
import type { Fields } from "../../state/whole-state.ts";
import type { LazyEntry } from "./state-entry.ts";
import { batchesOf, type TableRows } from "./table-rows.ts";

/**
 * Refuses an entry with a value that does not fit. If the entry is of another version than the code,
 * which `migrate` or a deploy will reconcile, this returns a warning for each such field instead.
 * @throws DataError `invalid_argument` that names the field, the row and the path
 */
export async function checkSchemas(
  { name, shape, code }: RegisteredFunction,
  { key, version = 1 }: LazyEntry,
  given: { readonly fields: Fields; readonly tables: readonly TableRows[] },
  platform: Pick<Platform, "timers">,
): Promise<string[]> {
  const remedy = remedyFor(version, code);
  const warnings: string[] = [];
  for (const { name: field, kind, path } of stateShape(shape).fields) {
    if (!hasSchema(kind)) continue;
    const site = { entityName: entityName(name, key), kind, path };
    const rows = given.tables.find((table) => table.field === path[0])?.rows() ?? [];
    try {
      checkField(site, given.fields[path[0]!]);
      for await (const batch of batchesOf(rows, platform))
        for (const [row, value] of batch) writtenWithSchema(site, value, row);
    } catch (error) {
      if (remedy === undefined || !DataError.is(error)) throw error;
      warnings.push(`state.${field} does not fit its schema, so reading it fails unless ${remedy}`);
    }
  }
  return warnings;
}

function remedyFor(version: number, code: RegisteredFunction["code"]): string | undefined {
  if (version > code.version) return "you deploy the newer code";
  return code.migrates && version < code.version ? "migrate repairs it" : undefined;
}

function checkField(site: Site, given: Value | undefined): void {
  if (given === undefined) return;
  const { kind, path } = site;
  if (kind.kind === "register") return void writtenWithSchema(site, given);
  const entries = Object.entries(given as RecordFields);
  if (kind.kind === "record") {
    const initial = initialFields(kind);
    const declared = entries.filter(([name]) => Object.hasOwn(initial, name));
    return void writtenWithSchema(site, recordOf([...Object.entries(initial), ...declared]));
  }
  for (const [key, value] of entries) {
    if (kind.kind === "map")
      checkField({ ...site, kind: innerOf(kind), path: [...path, key] }, value);
    else writtenWithSchema(site, value, key);
  }
}
