/**
 * Converts plain values, such as those in an import file, to an entity's fields: the inverse of
 * `plain.ts`. A value that does not fit its field's kind is rejected with its path.
 */
import { utf8Length } from "../codec/utf8.ts";
import type { MapKind, Shape } from "../definition/kinds.ts";
import { checkKnownNames } from "../definition/checks/known-names.ts";
import { isRecord } from "../definition/checks/options.ts";
import { DataError } from "../model/data-error.ts";
import { isSharedKind } from "../model/documents.ts";
import { limits } from "../model/limits.ts";
import { shown, shownForNumber } from "../model/shown.ts";
import { checkValue, type ValueBounds } from "../model/value-check.ts";
import { maxValueDepth, setProperty, type Value } from "../model/value.ts";
import { canonicalKey } from "./crdt/canonical-key.ts";
import { isEmpty } from "./documents/values.ts";
import type { AnyKind } from "./any-kind.ts";
import { fieldKey, tagOf } from "./crdt/field-tag.ts";
import type { Fields } from "./whole-state.ts";

/**
 * Validates plain values against a state definition, and converts them to stored fields. Tables
 * are left to the caller, because their rows may be too many to convert at once.
 * @param state the values by field name; omitted fields get no value
 * @throws LatticeError `invalid_argument` that names the field
 */
export function fieldsFromPlain(shape: Shape, state: Readonly<Record<string, Value>>): Fields {
  checkKnownNames("state", "field", Object.keys(state), Object.keys(shape));
  const fields: Record<string, Value> = {};
  for (const [name, value] of Object.entries(state)) {
    const kind = shape[name]!;
    if (kind.kind === "table") continue;
    const field = fromPlain(kind, value, `state.${name}`);
    if (!isNothing(kind, field)) fields[keyOf(kind, name)] = field;
  }
  return fields;
}

/** The storage keys of all fields in a state definition. */
export function fieldKeysOf(shape: Shape): readonly string[] {
  return Object.entries(shape).map(([name, kind]) => keyOf(kind, name));
}

function keyOf(kind: AnyKind, name: string): string {
  return fieldKey(tagOf(kind, name), name);
}

/** Whether a value is an empty collection or text, which is not stored. */
function isNothing({ kind }: AnyKind, value: Value): boolean {
  return (
    (isSharedKind(kind) || ["set", "map", "value-map", "record"].includes(kind)) && isEmpty(value)
  );
}

function fromPlain(kind: AnyKind, value: Value, path: string): Value {
  switch (kind.kind) {
    case "counter":
    case "max":
    case "min":
      if (typeof value === "number") return value;
      throw refusal(path, `a ${kind.kind} is a number, got ${shownForNumber(value)}`);
    case "flag":
      if (typeof value === "boolean") return value;
      throw refusal(path, `a flag is true or false, got ${shown(value)}`);
    case "text":
      if (typeof value === "string") return value;
      throw refusal(path, `a text is a string, got ${shown(value)}`);
    case "list":
      if (Array.isArray(value)) return value.map((item) => checkValue(item, path));
      throw refusal(path, `a list is an array, got ${shown(value)}`);
    case "set":
      if (!Array.isArray(value)) throw refusal(path, `a set is a list, got ${shown(value)}`);
      return record(value.map((item: Value) => [canonicalKey(item), checkValue(item, path)]));
    case "document":
    case "value-map":
    case "record":
      return record(
        entriesOf(kind, value, path).map(([key, item]) => [
          key,
          checkValue(item, path, boundsIn(kind)),
        ]),
      );
    case "map": {
      const { of } = kind as MapKind<unknown, unknown>;
      const entries = entriesOf(kind, value, path).map(
        ([key, item]) => [key, fromPlain(of, item, `${path}.${key}`)] as const,
      );
      return record(entries.filter(([, item]) => !isNothing(of, item)));
    }
    case "table":
      throw refusal(path, "a table's rows are not part of the plain state");
    case "register":
      return checkValue(value, path);
  }
}

/** The size bounds for a field's entries. Documents are exempt from the usual limit on elements. */
function boundsIn({ kind }: AnyKind): ValueBounds | undefined {
  return kind === "document" ? { depthMax: maxValueDepth, nodesMax: Infinity } : undefined;
}

function entriesOf({ kind }: AnyKind, value: Value, path: string): (readonly [string, Value])[] {
  if (!isRecord(value) || value instanceof Uint8Array)
    throw refusal(path, `a ${kind === "record" ? kind : "map"} is an object, got ${shown(value)}`);
  const entries = Object.entries(value as Readonly<Record<string, Value>>);
  // The editors of a document may use keys of any length.
  if (kind === "document") return entries;
  const long = entries.find(([key]) => utf8Length(key) > limits.keyBytesMax);
  if (long === undefined) return entries;
  const most = `${limits.keyBytesMax} bytes of UTF-8`;
  throw refusal(path, `a key must not be longer than ${most}, got ${shown(long[0])}`);
}

function record(entries: readonly (readonly [string, Value])[]): Value {
  const all: Record<string, Value> = {};
  for (const [key, value] of entries) setProperty(all, key, value);
  return all;
}

function refusal(path: string, problem: string): DataError {
  return new DataError("invalid_argument", path, problem);
}
