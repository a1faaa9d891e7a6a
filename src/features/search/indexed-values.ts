/** Computes a key's indexed values by running its function's `index` on the committed state. */
import type { IndexValue } from "../../definition/search.ts";
import { DataError } from "../../model/data-error.ts";
import { limits } from "../../model/limits.ts";
import { checkValue } from "../../model/value-check.ts";
import { Draft } from "../../state/draft.ts";
import type { Entity } from "../../state/entity.ts";
import { migrate } from "../migration/migration.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";

/** The largest magnitude of an indexed number, chosen so that sums cannot overflow. */
const numberMax = 1e290;

export function indexNamesOf({ definition: { index = {} } }: RegisteredFunction): string[] {
  return Object.keys(index);
}

/**
 * Computes an entity's indexed values.
 * @throws whatever an index function or `migrate` throws; DataError for a value that cannot be
 *   indexed
 */
export function indexedValues(
  entity: Entity,
  registered: RegisteredFunction,
): Readonly<Record<string, IndexValue>> {
  const { shape, code, definition } = registered;
  const { index = {} } = definition;
  const draft = new Draft({ entity, shape, writer: 0, hybridTime: entity.hybridTime, code });
  migrate(draft, entity, registered);
  const values: Record<string, IndexValue> = {};
  for (const name of Object.keys(index)) {
    const value = checkValue(index[name]!(draft.view as never) ?? null, name);
    if (!fits(value)) {
      const texts = `texts of up to ${limits.indexTextLengthMax} characters`;
      throw new DataError(
        "invalid_argument",
        name,
        `an index holds numbers, booleans and ${texts}`,
      );
    }
    values[name] = value;
  }
  return values;
}

function fits(value: unknown): value is IndexValue {
  if (typeof value === "string") return value.length <= limits.indexTextLengthMax;
  if (typeof value === "number") return Math.abs(value) <= numberMax;
  return value === null || typeof value === "boolean";
}
