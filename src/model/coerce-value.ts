/** Keeps as much as possible of data that cannot be refused, such as that of a schema's error. */
import { DataError } from "./data-error.ts";
import { limits } from "./limits.ts";
import { wellFormed } from "./names.ts";
import { checkOptionalValue, isBytes } from "./value-check.ts";
import { maxValueDepth, type Value } from "./value.ts";

/**
 * Returns `data` itself if it is a value, or else a copy that is one. An instance of a class keeps
 * its own properties, so a `Date` becomes `{}`. A number that is not finite, a cycle, and whatever is
 * nested too deeply become `null`.
 * @throws DataError `too_large` if the data has too many parts
 */
export function coerceValue(data: unknown): Value | undefined {
  try {
    return checkOptionalValue(data, "data");
  } catch {
    return checkOptionalValue(coerced(data), "data");
  }
}

function coerced(data: unknown): unknown {
  let partCount = 0;
  function coerce(part: unknown, around: readonly unknown[]): unknown {
    if (partCount++ > limits.valueNodesMax)
      throw new DataError("too_large", "data", "the value has too many parts");
    if (typeof part === "string") return wellFormed(part);
    if (typeof part === "number") return Number.isFinite(part) ? part : null;
    if (part === undefined || part === null || typeof part === "boolean" || isBytes(part))
      return part;
    if (around.length === maxValueDepth || around.includes(part)) return null;
    const inside = [...around, part];
    if (Array.isArray(part)) return Array.from(part, (item) => coerce(item, inside) ?? null);
    return Object.fromEntries(
      Object.entries(part).map(([key, item]) => [wellFormed(key), coerce(item, inside)]),
    );
  }
  return coerce(data, []);
}
