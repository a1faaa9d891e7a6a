/** Translates Better Auth's schema, with that of its plug-ins, into what the adapter needs of each table. */
import type { BetterAuthOptions } from "better-auth";
import type { BetterAuthDBSchema } from "better-auth/db";
import { equals, type Row, type Search, type Table } from "./rows.ts";

/** A field that refers to another table, and what becomes of its row when that one's row is deleted. */
interface Reference {
  readonly table: Table;
  readonly field: string;
  readonly target: Table;
  readonly to: string;
  readonly onDelete: string;
}

export class Schema {
  /** The tables by the names that Better Auth's options give them. */
  readonly #tables = new Map<string, Table>();
  readonly #references: Reference[] = [];
  readonly #dateFields = new Map<string, readonly string[]>();
  readonly #creationFields = new Map<string, string>();

  constructor(schema: BetterAuthDBSchema, options: BetterAuthOptions) {
    const nameOf = (key: string, field: string): string =>
      schema[key]?.fields[field]?.fieldName ?? field;
    for (const [key, { modelName: model, fields, indexes = [] }] of Object.entries(schema)) {
      const unique = [
        ...Object.keys(fields).flatMap((field) => (fields[field]!.unique ? [[field]] : [])),
        ...indexes.flatMap((index) => (index.unique ? [index.fields] : [])),
      ];
      this.#tables.set(model, {
        model,
        unique: unique.map((names) => names.map((field) => nameOf(key, field))),
        guessable: key === "verification" ? [nameOf(key, "value")] : [],
        expiry: expires(key, options) ? nameOf(key, "expiresAt") : null,
      });
      const dates = Object.keys(fields).filter((field) => fields[field]!.type === "date");
      this.#dateFields.set(
        model,
        dates.map((field) => nameOf(key, field)),
      );
      this.#creationFields.set(model, nameOf(key, "createdAt"));
    }
    for (const [key, { modelName, fields }] of Object.entries(schema)) {
      for (const [field, { references }] of Object.entries(fields)) {
        if (references === undefined) continue;
        const { model, onDelete = "cascade" } = references;
        const target = this.#tables.get(schema[model]?.modelName ?? model);
        if (target === undefined) continue;
        const [table, to] = [this.table(modelName), nameOf(model, references.field)];
        this.#references.push({ table, field: nameOf(key, field), target, to, onDelete });
      }
    }
  }

  table(model: string): Table {
    return this.#tables.get(model)!;
  }

  referencesTo(table: Table): readonly Reference[] {
    return this.#references.filter(({ target }) => target === table);
  }

  /** The searches for the rows to which these fields of a table refer. */
  parentsOf(table: Table, fields: Row): Search[] {
    return this.#references.flatMap(({ table: own, field, target, to }) => {
      const value = own === table ? (fields[field] ?? null) : null;
      return value === null ? [] : [{ table: target, where: [equals(to, value)], cursor: null }];
    });
  }

  isDate(model: string, field: string): boolean {
    return this.#dateFields.get(model)!.includes(field);
  }

  /** The field that says when a row was created. Not every table has it. */
  creationField(model: string): string {
    return this.#creationFields.get(model)!;
  }
}

/** Whether the rows of a table go away once they have expired. Better Auth can be told to keep them. */
function expires(key: string, { session, verification }: BetterAuthOptions): boolean {
  if (key === "session") return session?.preserveSessionInDatabase !== true;
  return key === "verification" && verification?.disableCleanup !== true;
}
