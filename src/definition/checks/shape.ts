/**
 * Validates the `state` of a function definition. The fields' CRDT descriptors are recognised by
 * structure, because they may come from another copy of this package.
 */
import { isPlainObject } from "../../model/any-realm.ts";
import { isSharedKind, type SharedKindName } from "../../model/documents.ts";
import { LatticeError } from "../../model/error.ts";
import { checkValue } from "../../model/value-check.ts";
import { declaredKinds, kindNames, type Shape } from "../kinds.ts";
import { didYouMean, quote } from "./known-names.ts";
import { checkFieldName } from "./names.ts";

export const fieldsMax = 256;
/** The maximum nesting depth of `crdt.map(crdt.map(…))`. */
export const kindDepthMax = 8;

/**
 * Validates the `state` of a definition.
 * @throws LatticeError `invalid_argument` that names the field.
 */
export function checkShape(state: unknown): void {
  if (typeof state !== "object" || state === null || Array.isArray(state)) {
    throw invalid("state must be an object of kinds by name, such as { sold: crdt.counter() }");
  }
  const names = Object.keys(state);
  if (names.length > fieldsMax) {
    throw invalid(`state has at most ${fieldsMax} fields, got ${names.length}`);
  }
  for (const name of names) {
    checkFieldName(name);
    checkKind(name, (state as Readonly<Record<string, unknown>>)[name], 1);
  }
}

function checkKind(path: string, value: unknown, depth: number): void {
  const kind = (value as { readonly kind?: unknown } | null | undefined)?.kind;
  if (typeof value !== "object" || value === null || typeof kind !== "string") {
    const hint = typeof value === "function" ? "; call it, as in crdt.counter()" : "";
    throw invalid(`state.${path} must be a kind such as crdt.counter()${hint}`);
  }
  if (!(kindNames as readonly string[]).includes(kind)) {
    throw invalid(`state.${path}: unknown kind ${quote(kind)}${didYouMean(kind, kindNames)}`);
  }
  if (kind === "table" && depth > 1) {
    const advice = "use one table with row keys such as [group, id]";
    throw invalid(`state.${path}: a map cannot hold tables; ${advice}`);
  }
  checkParts(path, value, kind, depth);
}

/** Checks the settings of a CRDT descriptor, which may have been written by hand. */
function checkParts(path: string, value: object, kind: string, depth: number): void {
  const parts = value as {
    readonly of?: unknown;
    readonly default?: unknown;
    readonly wins?: unknown;
  };
  if (kind === "register") checkValue(parts.default, `defineFunction: state.${path}: initial`);
  if (kind === "record") checkRecord(path, parts.default);
  if (kind === "flag" && parts.wins !== "enable" && parts.wins !== "disable") {
    throw invalid(`state.${path}: wins must be "enable" or "disable"`);
  }
  if (isSharedKind(kind) && depth > 1) throw invalid(`state.${path}: ${notInMaps(kind)}`);
  if (kind !== "map") return;
  if (depth > kindDepthMax) {
    throw invalid(`state.${path}: at most ${kindDepthMax} maps may be nested`);
  }
  checkKind(`${path}.of`, parts.of, depth + 1);
}

function checkRecord(path: string, initial: unknown): void {
  if (!isPlainObject(initial) || Object.keys(initial).length === 0) {
    const advice = 'as in crdt.record({ name: "" }); for names that vary, use crdt.map()';
    throw invalid(`state.${path}: a record takes an object with all its fields, ${advice}`);
  }
  for (const [name, value] of Object.entries(initial)) {
    checkFieldName(name, "field of a record");
    if (value === undefined)
      throw invalid(`state.${path}.${name} is undefined: give it an initial value, such as null`);
    if (declaredKinds.has(value as object)) {
      const advice = "declare a counter or another kind as a field of the state";
      throw invalid(`state.${path}.${name}: a record holds plain values; ${advice}`);
    }
  }
  checkValue(initial, `defineFunction: state.${path}: initial`);
}

export function notInMaps(kind: SharedKindName): string {
  const advice = `declare the ${kind} as a field of its own, or use one key of the function per ${kind}`;
  return `a map cannot hold ${kind}s; ${advice}`;
}

/** Whether any field of the state is stored in a Yjs document. */
export function hasDocument(shape: Shape): boolean {
  return Object.values(shape).some(({ kind }) => isSharedKind(kind));
}

function invalid(what: string): LatticeError {
  return new LatticeError("invalid_argument", `defineFunction: ${what}`);
}
