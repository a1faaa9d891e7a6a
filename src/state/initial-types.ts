/**
 * Compares stored values with the initial values of registers and records, which are all that a
 * node knows of their types. A type may be a union, so only a change of the type is a reason to compare.
 */
import type { MapKind, Shape } from "../definition/kinds.ts";
import { isPlainObject } from "../model/any-realm.ts";
import { winner } from "./crdt/cell-entry.ts";
import { asCell, asDict, type StateNode } from "./crdt/dict-node.ts";
import { fieldKey, tagOf } from "./crdt/field-tag.ts";
import { initialFields, storedInRegister } from "./crdt/plain-node.ts";
import type { AnyKind } from "./any-kind.ts";
import type { Entity } from "./entity.ts";

/** A register, a field of a record, or a property within one, and the type of its initial value. */
export interface TypedPlace {
  /** Its name in messages, such as `links.*.destination.url`. */
  readonly label: string;
  /** The key of the state's field that holds it. */
  readonly within: string;
  /** The keys that lead from that field to the stored value. `null` stands for each entry of a map. */
  readonly keys: readonly (string | null)[];
  /** The properties that lead on within the stored value. */
  readonly properties: readonly string[];
  readonly type: string;
  /** Whether the code before had `null` as its initial value here. */
  readonly wasNull?: boolean;
}

/**
 * Says how a value contradicts an initial value of the type `initial`, if it does. What starts as
 * `null` may hold anything.
 */
export function contradiction(label: string, value: unknown, initial: string): string | undefined {
  const given = valueTypeOf(value);
  if (given === initial || initial === "null") return undefined;
  return `${label} is ${given}, but starts as ${initial}`;
}

export function valueTypeOf(value: unknown): string {
  if (value === undefined) return "missing";
  if (value === null) return "null";
  if (value instanceof Uint8Array) return "bytes";
  if (Array.isArray(value)) return "an array";
  return typeof value === "object" ? "an object" : `a ${typeof value}`;
}

/**
 * The places to which `after` gives another type than `before`. New places count too, since removed
 * fields keep their data. Where the type stays, other values belong to a union that the code knows.
 */
export function retypedPlaces(before: Shape, after: Shape): TypedPlace[] {
  const idOf = ({ within, keys, properties }: TypedPlace): string =>
    JSON.stringify([within, keys, properties]);
  const earlier = new Map(placesOf(before).map((place) => [idOf(place), place.type]));
  return placesOf(after)
    .filter((place) => place.type !== "null" && place.type !== earlier.get(idOf(place)))
    .map((place) => ({ ...place, wasNull: earlier.get(idOf(place)) === "null" }));
}

/**
 * The ways in which an entity's written values contradict the types of these places. Any type may
 * be nullable, so a `null` counts only where the code has stopped using it as the initial value.
 */
export function contradictionsIn({ contents }: Entity, places: readonly TypedPlace[]): Set<string> {
  const found = new Set<string>();
  for (const { label, within, keys, properties, type, wasNull = false } of places) {
    const stored = storedAt(contents.get(within), keys);
    for (const value of properties.reduce(propertyOfEach, stored)) {
      const text = value === null && !wasNull ? undefined : contradiction(label, value, type);
      if (text !== undefined) found.add(text);
    }
  }
  return found;
}

/** The places that an entity has never written, and whose initial value is no longer `null`. Imports leave those. */
export function unwrittenIn({ contents }: Entity, places: readonly TypedPlace[]): TypedPlace[] {
  return places.filter(({ within, keys, properties, wasNull = false }) => {
    const isWhole = properties.length === 0 && !keys.includes(null);
    return wasNull && isWhole && storedAt(contents.get(within), keys).length === 0;
  });
}

type Location = Omit<TypedPlace, "type">;

function placesOf(shape: Shape): TypedPlace[] {
  return Object.entries(shape).flatMap(([label, kind]) => {
    const within = fieldKey(tagOf(kind, label), label);
    return placesInKind(kind, { label, within, keys: [], properties: [] });
  });
}

function placesInKind(kind: AnyKind, at: Location): TypedPlace[] {
  const below = (key: string | null): Location => ({
    ...at,
    label: `${at.label}.${key ?? "*"}`,
    keys: [...at.keys, key],
  });
  // A schema says exactly which values fit, so nothing has to be guessed from the initial value.
  if (kind["~schema"] !== undefined) return [];
  switch (kind.kind) {
    case "map":
      return placesInKind((kind as MapKind<unknown, unknown>).of, below(null));
    case "record":
      return Object.entries(initialFields(kind)).flatMap(([name, initial]) =>
        placesInValue(initial, below(name)),
      );
    case "register":
      return placesInValue(storedInRegister(kind, undefined), at);
    default:
      return [];
  }
}

function placesInValue(initial: unknown, at: Location): TypedPlace[] {
  const inner = Object.entries(isPlainObject(initial) ? initial : {}).flatMap(([name, value]) =>
    placesInValue(value, {
      ...at,
      label: `${at.label}.${name}`,
      properties: [...at.properties, name],
    }),
  );
  return [{ ...at, type: valueTypeOf(initial) }, ...inner];
}

function storedAt(node: StateNode | undefined, [key, ...rest]: TypedPlace["keys"]): unknown[] {
  if (key === undefined) {
    const cell = asCell(node);
    return cell === undefined ? [] : [winner(cell).value];
  }
  const children = asDict(node)?.children;
  const reached = key === null ? [...(children?.values() ?? [])] : [children?.get(key)];
  return reached.flatMap((child) => storedAt(child, rest));
}

/** Skips the values that are no objects, because the place above reports those. */
function propertyOfEach(values: unknown[], name: string): unknown[] {
  return values
    .filter(isPlainObject)
    .map((object) => (Object.hasOwn(object, name) ? object[name] : undefined));
}
