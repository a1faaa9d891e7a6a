/**
 * Finds what is allowed in an imported entry, but probably not meant. A warning names no key or
 * value, so that those of many lines can be counted together.
 */
import { didYouMean, quote } from "../../definition/checks/known-names.ts";
import type { MapKind, RegisterKind } from "../../definition/kinds.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { initialFields } from "../../state/crdt/plain-node.ts";
import type { AnyKind } from "../../state/any-kind.ts";
import { contradiction, valueTypeOf } from "../../state/initial-types.ts";
import type { LazyEntry } from "./state-entry.ts";

export function warningsFor(definition: RegisteredFunction, entry: LazyEntry): readonly string[] {
  const ofTypes = Object.entries(entry.state).flatMap(([name, value]) =>
    typeWarnings(definition.shape[name]!, value, `state.${name}`),
  );
  return [...versionWarnings(definition, entry), ...new Set(ofTypes)];
}

function versionWarnings({ name, code }: RegisteredFunction, { version }: LazyEntry): string[] {
  if (version === undefined && code.migrates && code.version > 1)
    return [
      `no version is given, so ${name} will migrate this state from version 1; if it already ` +
        `fits version ${code.version}, say so with --from-version ${name}=${code.version} or "version":${code.version}`,
    ];
  if (version === undefined || version <= code.version) return [];
  return [
    `this state is of version ${version}, but ${name} runs version ${code.version}, which may ` +
      "misread it: deploy the newer code before the key is used",
  ];
}

/** A register's type may be a union, so a value unlike its initial one cannot be refused. */
function typeWarnings(kind: AnyKind, value: unknown, path: string): string[] {
  if (value === undefined) return [];
  if (kind.kind === "map") {
    const { of } = kind as MapKind<unknown, unknown>;
    return Object.values(value as object).flatMap((item) => typeWarnings(of, item, `${path}.*`));
  }
  if (kind.kind === "record") return fieldWarnings(kind, value as object, path);
  if (kind.kind !== "register" || kind["~schema"] !== undefined) return [];
  return valueWarnings((kind as RegisterKind<unknown>).default, value, path);
}

/** A line may come from another version of the code, so the fields that a record lacks are stored too. */
function fieldWarnings(record: AnyKind, given: object, path: string): string[] {
  const initial = initialFields(record);
  return Object.entries(given).flatMap(([name, value]) => {
    if (Object.hasOwn(initial, name))
      return record["~schema"] ? [] : valueWarnings(initial[name], value, `${path}.${name}`);
    const field = quote(name) + didYouMean(name, Object.keys(initial));
    return `${path} has no field ${field}: it is stored, but hidden until the record declares it`;
  });
}

function valueWarnings(initialValue: unknown, value: unknown, path: string): string[] {
  const text = contradiction(path, value, valueTypeOf(initialValue));
  return text === undefined ? [] : [`${text}: handlers, ranges and sums may not expect that`];
}
