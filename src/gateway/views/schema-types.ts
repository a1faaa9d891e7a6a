/**
 * Finds out which type a schema wants, so that the cells of a CSV file can be read as that. Standard
 * Schema has no description of a schema, so this tries samples. A wrong answer stores nothing wrong,
 * because the schema checks each imported value.
 */
import { sameValue } from "../../codec/same-value.ts";
import type { StandardSchema } from "../../definition/checks/standard-schema.ts";
import { Misfit, outputOf } from "../../definition/checks/value-schema.ts";
import { isPlainObject } from "../../model/any-realm.ts";
import type { Value } from "../../model/value.ts";
import type { SchemaType } from "../../views/field-types.ts";

/** A place within a schema's value. */
interface Place {
  readonly schema: StandardSchema;
  readonly path: readonly (string | number)[];
  /** Returns a whole value that has `sample` at this place. */
  readonly around: (sample: Value) => Value;
}

const powersOfTen = Array.from({ length: 14 }, (_, power) => 10 ** power);

const samples = {
  text: ["a", "a".repeat(20), "1", "12345", "true"],
  // Enough of them to meet the usual bounds, such as those of an age, a year or a time.
  number: [-1, 0, 0.5, 3, 4, 30, ...powersOfTen.flatMap((ten) => [ten, 2 * ten, 5 * ten])],
  boolean: [true, false],
  bytes: [new Uint8Array(1)],
  json: [{}],
  array: [[], [null]],
} satisfies Record<string, Value[]>;

/** Returns the only type that a schema takes at a place, or `undefined` if it takes several. */
export function typeAt(place: Place): SchemaType | undefined {
  const type = onlyTypeAt(place);
  if (type !== "array") return type;
  const { schema, path, around } = place;
  const ofItems = onlyTypeAt({ schema, path: [...path, 0], around: (item) => around([item]) });
  return `${ofItems === undefined || ofItems === "array" ? "unknown" : ofItems}[]`;
}

function onlyTypeAt(place: Place): keyof typeof samples | undefined {
  const types = Object.keys(samples) as (keyof typeof samples)[];
  const taken = types.filter((type) => samples[type].some((sample: Value) => takes(place, sample)));
  // Some libraries also take an array or bytes for an object.
  const distinct = taken.includes("json")
    ? taken.filter((type) => type !== "array" && type !== "bytes")
    : taken;
  // No sample can guess an enum, an e-mail address or a pattern.
  const [type = "text", other] = distinct;
  return other === undefined ? type : undefined;
}

/** Whether a schema leaves a sample as it is, or objects only to something else, such as a part of it. */
function takes({ schema, path, around }: Place, sample: Value): boolean {
  const output = outputOf(schema, around(sample));
  if (output instanceof Misfit) {
    const at = output.issue?.path ?? path;
    return (
      at.length !== path.length || at.some((step, depth) => String(step) !== String(path[depth]))
    );
  }
  const read = path.reduce<unknown>(
    (value, step) => (Object(value) as Record<string, unknown>)[step],
    output,
  );
  // An object may have got its defaults.
  return sameValue(sample, read) || (isPlainObject(sample) && isPlainObject(read));
}
