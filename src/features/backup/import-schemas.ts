/**
 * Checks an imported entry against the schemas of its function. Values are stored as they are given,
 * so an import keeps the columns that the running code does not know.
 */
import { DataError } from "../../model/data-error.ts";
import { entityName } from "../../model/ids.ts";
import type { Value } from "../../model/value.ts";
import type { Platform } from "../../platform/platform.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { initialFields, type RecordFields } from "../../state/crdt/plain-node.ts";
import { stateShape } from "../../state/drafts/state-shape.ts";
import { columnOf, lossesOf, type Loss } from "../../state/schema-losses.ts";
import { hasSchema, innerOf, writtenWithSchema, type Site } from "../../state/schemas.ts";
import type { Fields } from "../../state/whole-state.ts";
import type { LazyEntry } from "./state-entry.ts";
import { batchesOf, type TableRows } from "./table-rows.ts";

/** The values of an entry. A table is either among the fields, or apart from them. */
export interface Given {
  readonly fields: Fields;
  readonly tables: readonly TableRows[];
}

/**
 * Returns a doubt for each field with a value that its schema would read as another. A value that does
 * not fit gives only a warning if `migrate` has yet to see it.
 * @throws DataError `invalid_argument` that names the field, the row and the path
 */
export async function checkSchemas(
  { name, shape, code }: RegisteredFunction,
  { key, version = 1 }: LazyEntry,
  given: Given,
  platform: Pick<Platform, "timers">,
) {
  const doubts: { problem: string; advice: string; field: string }[] = [];
  const warnings: string[] = [];
  for (const { name: field, kind, path } of stateShape(shape).fields) {
    if (!hasSchema(kind)) continue;
    const site = { entityName: entityName(name, key), kind, path };
    const replaced: string[] = [];
    const check: Check = (at, value, entry) => {
      const output = writtenWithSchema(at, value, entry);
      const loss = replaced.length === 0 && lossesOf(value, output).find(changesMeaning);
      if (loss) replaced.push(`state.${field}${columnOf(at, entry, loss)}`);
    };
    try {
      checkField(site, given.fields[path[0]!], check);
      await checkRows(site, given, check, platform);
    } catch (error) {
      if (!code.migrates || version >= code.version || !DataError.is(error)) throw error;
      warnings.push(
        `state.${field} does not fit its schema, so reading it fails unless migrate repairs it`,
      );
    }
    for (const label of replaced)
      doubts.push({
        problem: `the schema would read ${label} as another value`,
        advice: "give a value that it accepts as it is",
        field: path[0]!,
      });
  }
  return { doubts, warnings };
}

/** Trimming a text, changing its case, parsing a number or filling in for `null` leaves the meaning. */
function changesMeaning({ type, stored, output }: Loss): boolean {
  if (type === "hidden" || stored === null) return false;
  if (typeof stored === "object" || typeof output === "object") return true;
  if (typeof output === "number") return String(stored).trim() === "" || Number(stored) !== output;
  const tidy = (value: unknown): string => String(value).trim().toLowerCase().normalize();
  return tidy(stored) !== tidy(output);
}

type Check = (site: Site, value: Value, key?: string) => void;

async function checkRows(
  site: Site,
  { tables }: Given,
  check: Check,
  platform: Pick<Platform, "timers">,
): Promise<void> {
  const rows = tables.find(({ field }) => field === site.path[0])?.rows() ?? [];
  for await (const batch of batchesOf(rows, platform))
    for (const [row, value] of batch) check(site, value, row);
}

function checkField(site: Site, given: Value | undefined, check: Check): void {
  if (given === undefined) return;
  const { kind, path } = site;
  if (kind.kind === "register") return check(site, given);
  if (kind.kind === "record")
    return check(site, { ...initialFields(kind), ...(given as RecordFields) });
  for (const [key, value] of Object.entries(given as RecordFields)) {
    if (kind.kind === "map")
      checkField({ ...site, kind: innerOf(kind), path: [...path, key] }, value, check);
    else check(site, value, key);
  }
}
