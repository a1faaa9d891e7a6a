/** Describes a function's fields, so that the command line can convert CSV for them. */
import type { KindName, RegisterKind } from "../../definition/kinds.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { AnyKind } from "../../state/drafts/draft-node.ts";
import type { FieldType, FieldTypes } from "../../views/field-types.ts";

export function fieldTypesOf({ shape, code }: RegisteredFunction): FieldTypes {
  const fields = Object.entries(shape).map(([name, kind]) => [name, typeOf(kind)] as const);
  const arrays = Object.keys(shape).filter((name) => holdsArray(shape[name]!));
  return { fields: Object.fromEntries(fields), arrays, migrates: code.migrates };
}

function holdsArray(kind: AnyKind): boolean {
  if (kind.kind === "register") return Array.isArray((kind as RegisterKind<unknown>).default);
  return kind.kind === "set" || kind.kind === "list";
}

const byKind: Partial<Record<KindName, FieldType>> = {
  counter: "number",
  max: "number",
  min: "number",
  flag: "boolean",
  text: "text",
  table: "table",
};

function typeOf(kind: AnyKind): FieldType {
  if (kind.kind !== "register") return byKind[kind.kind] ?? "json";
  const initial = (kind as RegisterKind<unknown>).default;
  const type = typeof initial;
  if (type === "number" || type === "boolean") return type;
  if (type === "string") return "text";
  return initial === null ? "unknown" : "json";
}
