/**
 * Rows are stored under the names of their table and fields, so other names in the options hide them.
 * SQL would complain of a missing table. Here, the web server compares its schema with the stored rows
 * once, before it acts on finding nothing. A lookup that finds its row never waits for this.
 */
import { LatticeError } from "latticework";
import { equals, plainName, type Sample } from "./rows.ts";
import type { Model, Schema } from "./schema.ts";
import type { Door } from "./store.ts";
import { warn } from "./warn.ts";

export class Renames {
  readonly #door: Door;
  readonly #schema: Schema;
  /** Why the users are hidden, if they are. */
  #hidden: Promise<string | undefined> | undefined;

  constructor(door: Door, schema: Schema) {
    this.#door = door;
    this.#schema = schema;
  }

  /** @throws LatticeError `failed_precondition` for hidden users, whose addresses anybody could take */
  async check({ key }: Model): Promise<void> {
    const why = await (this.#hidden ??= this.#compare()).catch((error: unknown) => {
      this.#hidden = undefined;
      throw error;
    });
    if (why === undefined || key !== "user") return;
    // The next check looks again, since the users may have been copied by then.
    this.#hidden = undefined;
    throw new LatticeError("failed_precondition", why);
  }

  async #compare(): Promise<string | undefined> {
    // Functions of 0.6.0 ignore the shortcut, and find no row.
    const [{ table }] = [...this.#schema.models.values()] as [Model];
    const search = {
      table,
      where: [equals("id", "")],
      cursor: null,
      shortcuts: { tables: true },
    } as const;
    const { tables = [] } = await this.#door("tables").find(search);
    const strangers = tables.filter(({ model }) => !this.#schema.models.has(model));
    let hidden: string | undefined;
    for (const [name, model] of this.#schema.models) {
      const fields = tables.find((sample) => sample.model === name)?.fields;
      const former = strangers.find((stranger) => isFormerTable(stranger, model))?.model;
      const change = fields
        ? renamedField(model, fields)
        : former && `under the modelName "${former}", not "${name}"`;
      if (change === undefined) continue;
      const why = `Better Auth's ${model.key} rows are stored ${change}. ${advice}`;
      if (model.key === "user" && !hasAddress(model, fields)) hidden = why;
      else warn(why);
    }
    return hidden;
  }
}

const advice = `Change the name back, or see "Change the schema" in docs/better-auth.md`;

function hasAddress({ table }: Model, fields: readonly string[] = []): boolean {
  return fields.includes(table.profile![1]!);
}

function isFormerTable({ model: name, fields, isUser }: Sample, { key, columns }: Model): boolean {
  // A row of 0.6.0 does not say that it is a user's.
  if (key === "user" && (isUser || fields.some((field) => isAlike(field, "emailVerified"))))
    return true;
  const demanded = [...columns].filter(([, one]) => one.isDemanded && one.fallback === null);
  const isStored = ([own, column]: (typeof demanded)[number]) =>
    fields.some((field) => isAlike(field, own, column.key));
  return name === key || (demanded.length > 1 && demanded.every(isStored));
}

function renamedField(model: Model, fields: readonly string[]): string | undefined {
  const strangers = fields.filter((field) => !model.columns.has(field));
  for (const [name, { key }] of model.columns) {
    if (fields.includes(name)) continue;
    const former = strangers.find((field) => isAlike(field, name, key));
    if (former !== undefined) return `with the field "${former}", not "${name}"`;
    if (model.key === "user" && key === "email") return `without the field "${name}"`;
  }
  return undefined;
}

function isAlike(stored: string, ...names: readonly string[]): boolean {
  return names.some((name) => plainName(name) === plainName(stored));
}
