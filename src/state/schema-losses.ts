/** Finds what a schema's output lacks of the value that it was given. */
import { sameValue } from "../codec/same-value.ts";
import { isPlainObject } from "../model/any-realm.ts";
import type { Value } from "../model/value.ts";
import type { RecordFields } from "./crdt/plain-node.ts";
import type { Site } from "./schemas.ts";

/** A column that a schema hides, or a value that it replaces with another. */
export interface Loss {
  readonly type: "hidden" | "replaced";
  /** The names and indexes that lead to it. */
  readonly path: readonly (string | number)[];
  readonly stored: Value;
  readonly output?: Value;
}

/** Yields the losses at any depth. A default that the output adds is none. */
export function* lossesOf(stored: Value, output: Value, path: Loss["path"] = []): Generator<Loss> {
  if (stored === output) return;
  if (isPlainObject(stored) && isPlainObject(output)) {
    yield* lossesOfColumns(stored, output, path);
  } else if (Array.isArray(stored) && Array.isArray(output) && stored.length === output.length) {
    for (const [at, item] of (stored as readonly Value[]).entries())
      yield* lossesOf(item, output[at] as Value, [...path, at]);
  } else if (!sameValue(stored, output)) yield { type: "replaced", path, stored, output };
}

function* lossesOfColumns(
  stored: RecordFields,
  output: RecordFields,
  path: Loss["path"],
): Generator<Loss> {
  for (const [name, item] of Object.entries(stored)) {
    if (!Object.hasOwn(output, name)) yield { type: "hidden", path: [...path, name], stored: item };
    else if (item !== output[name]) yield* lossesOf(item, output[name]!, [...path, name]);
  }
}

/**
 * Spells where a loss lies within its field, as in `.*.lines.*.discount`. Keys and indexes are left out,
 * and so are names that are no plain words, which may be data.
 */
export function columnOf(site: Site, key: string | undefined, { path }: Loss): string {
  const entries = ".*".repeat(site.path.length - (key === undefined ? 1 : 0));
  const isWord = (step: string | number): boolean =>
    /^[\p{L}_$][\p{L}\d_$]{0,39}$/u.test(String(step));
  return entries + path.map((step) => `.${isWord(step) ? step : "*"}`).join("");
}
