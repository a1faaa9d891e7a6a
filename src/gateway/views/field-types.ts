/** Describes a function's fields, so that the command line can convert the rows of a table for them. */
import { crdt, type KindName, type RegisterKind } from "../../definition/kinds.ts";
import type { Value } from "../../model/value.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { initialFields } from "../../state/crdt/plain-node.ts";
import type { AnyKind } from "../../state/any-kind.ts";
import type { FieldType, FieldTypes, SchemaType } from "../../views/field-types.ts";
import { typeAt } from "./schema-types.ts";

export function fieldTypesOf({ shape, code }: RegisteredFunction): FieldTypes {
  const kinds = new Map<string, AnyKind>(Object.entries(shape));
  const paths = new Map<string, readonly [string, string]>();
  for (const [record, kind] of Object.entries(shape)) {
    if (kind.kind !== "record") continue;
    for (const [field, initial] of Object.entries(initialFields(kind))) {
      const name = `${record}.${field}`;
      if (kinds.has(name)) continue;
      kinds.set(name, crdt.register(initial));
      paths.set(name, [record, field]);
    }
  }
  const bySchema = [...kinds].flatMap(([name, kind]) => {
    const [field, inner] = paths.get(name) ?? [name];
    const isOpen = kind.kind === "register" && (typeOf(kind) === "unknown" || holdsArray(kind));
    const type = isOpen ? schemaTypeOf(shape[field]!, inner) : undefined;
    return type === undefined ? [] : [[name, type] as const];
  });
  return {
    fields: Object.fromEntries([...kinds].map(([name, kind]) => [name, typeOf(kind)])),
    arrays: [...kinds].filter(([, kind]) => holdsArray(kind)).map(([name]) => name),
    bytes: [...kinds].filter(([, kind]) => holdsBytes(kind)).map(([name]) => name),
    ...(paths.size > 0 && { paths: Object.fromEntries(paths) }),
    ...(bySchema.length > 0 && { bySchema: Object.fromEntries(bySchema) }),
    migrates: code.migrates,
  };
}

/** The type that the schema of a register wants, or that of a record for one of its fields. */
function schemaTypeOf(kind: AnyKind, field: string | undefined): SchemaType | undefined {
  const schema = kind["~schema"];
  if (schema === undefined) return undefined;
  if (field === undefined) return typeAt({ schema, path: [], around: (sample) => sample });
  const around = (sample: Value): Value => ({ ...initialFields(kind), [field]: sample });
  return typeAt({ schema, path: [field], around });
}

function holdsArray(kind: AnyKind): boolean {
  if (kind.kind === "register") return Array.isArray((kind as RegisterKind<unknown>).default);
  return kind.kind === "set" || kind.kind === "list";
}

function holdsBytes(kind: AnyKind): boolean {
  return kind.kind === "register" && (kind as RegisterKind<unknown>).default instanceof Uint8Array;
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
