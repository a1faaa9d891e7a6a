/** Translates Better Auth's schema, with that of its plug-ins, into what the adapter needs of each table. */
import type { BetterAuthOptions } from "better-auth";
import type { BetterAuthDBSchema, DBFieldAttribute } from "better-auth/db";
import { profileFields } from "./profile.ts";
import { nameNoteOf, plainName, type Reference, type Row, type Table } from "./rows.ts";
import { fieldOf, type Column, type Columns } from "./values.ts";

export interface Model {
  /** The table's name in Better Auth, which the option `modelName` may map to another. */
  readonly key: string;
  readonly table: Table;
  readonly columns: Columns;
  /** The fields that have a value in rows that are older than they. */
  readonly defaults: Row;
  /** The fields that each row gets, so that a later change of a name is noticed (`nameNoteOf`). */
  readonly nameNotes: Row;
  /** The field that says when a row was created. Not every table has it. */
  readonly creationField: string;
}

export class Schema {
  /** The models by the names that Better Auth's options give them. */
  readonly models = new Map<string, Model>();
  readonly references: readonly Reference[];

  constructor(schema: BetterAuthDBSchema, options: BetterAuthOptions) {
    const tables = new Map(Object.keys(schema).map((key) => [key, tableOf(schema, key, options)]));
    const references = referencesOf(schema, tables);
    for (const [key, bare] of tables) {
      const followed = bare.expiry === null ? [] : followedFrom(bare.model, references);
      const table = followed.length === 0 ? bare : { ...bare, references: followed };
      const all = { ...schema[key]!.fields, id: { type: "string" } } as const;
      const columns = Object.entries(all).map(
        ([field, attributes]) => [nameOf(schema, key, field), columnOf(field, attributes)] as const,
      );
      const defaults = columns.map(([name, { fallback }]) => [name, fallback] as const);
      const mapped = columns.filter(([name, { key }]) => plainName(name) !== plainName(key));
      this.models.set(table.model, {
        key,
        table,
        columns: new Map(columns),
        defaults: Object.fromEntries(defaults.filter(([, value]) => value !== null)),
        nameNotes: Object.fromEntries(
          mapped.map(([name, { key }]) => [nameNoteOf(key, name), true]),
        ),
        creationField: nameOf(schema, key, "createdAt"),
      });
    }
    this.references = references.map((one) => ({
      ...one,
      table: this.model(one.table.model).table,
    }));
  }

  model(name: string): Model {
    return this.models.get(name)!;
  }
}

function nameOf(schema: BetterAuthDBSchema, key: string, field: string): string {
  return schema[key]?.fields[field]?.fieldName ?? field;
}

function tableOf(schema: BetterAuthDBSchema, key: string, options: BetterAuthOptions): Table {
  const { modelName, fields, indexes = [] } = schema[key]!;
  const named = (field: string): string => nameOf(schema, key, field);
  const unique = [
    ...Object.keys(fields).flatMap((field) => (fields[field]!.unique ? [[field]] : [])),
    ...indexes.flatMap((index) => (index.unique ? [index.fields] : [])),
  ];
  return {
    model: modelName,
    unique: unique.map((names) => names.map(named)),
    guessable: key === "verification" ? [named("value")] : [],
    expiry: expires(key, options) ? named("expiresAt") : null,
    profile: key === "user" ? profileFields.map(named) : null,
  };
}

/** Whether the rows of a table go away once they have expired. Better Auth can be told to keep them. */
function expires(key: string, { session, verification }: BetterAuthOptions): boolean {
  if (key === "session") return session?.preserveSessionInDatabase !== true;
  return key === "verification" && verification?.disableCleanup !== true;
}

function referencesOf(schema: BetterAuthDBSchema, tables: ReadonlyMap<string, Table>): Reference[] {
  const keyOf = (model: string) =>
    model in schema ? model : Object.keys(schema).find((key) => schema[key]!.modelName === model);
  return [...tables].flatMap(([key, table]) =>
    Object.entries(schema[key]!.fields).flatMap(([field, { references }]) => {
      const other = references && keyOf(references.model);
      if (references === undefined || other === undefined) return [];
      const [target, to] = [tables.get(other)!.model, nameOf(schema, other, references.field)];
      const onDelete = references.onDelete ?? "cascade";
      return [{ table, field: nameOf(schema, key, field), target, to, onDelete }];
    }),
  );
}

/** The references that the deletion of a row may follow. */
function followedFrom(model: string, references: readonly Reference[]): Reference[] {
  const deleted = new Set([model]);
  for (const name of deleted) {
    for (const { table, target, onDelete } of references)
      if (target === name && onDelete === "cascade") deleted.add(table.model);
  }
  return references.filter(({ target }) => deleted.has(target));
}

function columnOf(key: string, field: DBFieldAttribute): Column {
  const { required, unique, references, onUpdate, defaultValue } = field;
  const isText = Array.isArray(field.type) || references?.field === "id";
  const type = isText ? "string" : (String(field.type).replace(/.*\[]$/, "json") as Column["type"]);
  // Better Auth's migration fills an optional column only if its type is one of these three.
  const isFilled = required !== false || /^(string|number|boolean)$/.test(String(field.type));
  const isConstant = typeof defaultValue !== "function" && unique !== true;
  return {
    key,
    type,
    keepsDates: field.type === "json" && !isText,
    // SQL also demands a field that says nothing, but sites that began with 0.6.0 may never set it.
    refusesNull: required === true,
    isDemanded: required === true && onUpdate === undefined,
    fallback: (isFilled && isConstant ? fieldOf(type, defaultValue) : null) ?? null,
  };
}
