/**
 * Rows are stored under the names of their table and fields, so other names in the options hide them.
 * SQL would complain of a missing table. Here, the web server compares its schema with the stored rows
 * once, before it acts on finding nothing. A lookup that finds its row never waits for this.
 *
 * A cluster may also hold a set of tables for each tenant. So users in a table of another name count as
 * hidden only if that table belongs to this set: its name follows from those of the set's other tables, or the set
 * has sessions or accounts but no users. Any other set whose names have all changed looks like a new one, and gets a warning.
 */
import { LatticeError } from "latticework";
import { equals, plainName, sampleCountMax, type Sample } from "./rows.ts";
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
    let changes = changesOf(this.#schema, await this.#samples());
    // Tables are sampled one by one, so a rival's first sign-up may show its session but not its user.
    if (changes.some(({ hidesUsers }) => hidesUsers))
      changes = changesOf(this.#schema, await this.#samples());
    for (const { why, hidesUsers } of changes) if (!hidesUsers) warn(why);
    return changes.find(({ hidesUsers }) => hidesUsers)?.why;
  }

  async #samples(): Promise<readonly Sample[]> {
    const { models } = this.#schema;
    // Functions of 0.6.0 ignore the shortcut, and find no row.
    const [{ table }] = [...models.values()] as [Model];
    const formers = [...models.values()].flatMap((model) => formerNamesOf(model, this.#schema));
    const shortcuts = { tables: [...new Set([...models.keys(), ...formers])] };
    const search = { table, where: [equals("id", "")], cursor: null, shortcuts };
    return (await this.#door("tables").find(search)).tables ?? [];
  }
}

interface NameChange {
  readonly why: string;
  readonly hidesUsers: boolean;
}

const advice = `Change the name back, or see "Change the schema" in docs/better-auth.md`;

function changesOf(schema: Schema, tables: readonly Sample[]): NameChange[] {
  const { models } = schema;
  const modelOf = (key: string) => [...models.values()].find((model) => model.key === key);
  const fieldsOf = (one?: Model) => tables.find(({ model }) => model === one?.table.model)?.fields;
  const strangersLike = (one: Model): string[] =>
    tables
      .filter((sample) => !models.has(sample.model) && isLike(sample, one))
      .map(({ model }) => model);
  const [user, account] = [modelOf("user")!, modelOf("account")!];
  const [otherUsers, isPartial] = [strangersLike(user), tables.length >= sampleCountMax];
  const hasOtherUsers = otherUsers.length > 0 || isPartial;
  const hasRowsOfUsers = (fieldsOf(account) ?? fieldsOf(modelOf("session"))) !== undefined;

  return [...models].flatMap(([name, model]): NameChange[] => {
    const stored = (how: string, hidesUsers: boolean) => [
      { why: `Better Auth's ${model.key} rows are stored ${how}. ${advice}`, hidesUsers },
    ];
    const under = (former: string) => `under the modelName "${former}", not "${name}"`;
    const fields = fieldsOf(model);
    if (fields) {
      const how = renamedField(model, fields);
      return how ? stored(how, model === user && !hasAddress(model, fields)) : [];
    }
    const strangers = strangersLike(model);
    const former = formerNamesOf(model, schema).find((one) => strangers.includes(one));
    if (former !== undefined) return stored(under(former), model === user);
    if (!hasOtherUsers) return strangers.length > 0 ? stored(under(strangers[0]!), false) : [];
    if (model !== user) return [];
    if (!hasRowsOfUsers) return [{ why: secondSet(name), hidesUsers: false }];
    const isKnown = otherUsers.length === 1 && !isPartial;
    return stored(isKnown ? under(otherUsers[0]!) : `under another modelName, not "${name}"`, true);
  });
}

function secondSet(name: string): string {
  const why = `Better Auth's table "${name}" is empty, and another has users`;
  return `${why}. That is fine for a second set of users. Otherwise: ${advice}`;
}

/**
 * The names that a table would have if it were named like the set's users or accounts. For the users
 * beside `north_account`, those are `north_user`, `north_User` and their plurals. Only an `s` at the very end
 * makes a plural. Any other may belong to a tenant's name.
 */
function formerNamesOf({ key }: Model, { models }: Schema): string[] {
  const spellings = [key, key.charAt(0).toUpperCase() + key.slice(1)];
  return [...models].flatMap(([name, other]) => {
    if (other.key === key || (other.key !== "user" && other.key !== "account")) return [];
    const at = name.toLowerCase().lastIndexOf(other.key);
    if (at < 0) return [];
    const [start, end] = [name.slice(0, at), name.slice(at + other.key.length)];
    const ends = end === "" || end === "s" ? ["", "s"] : [end];
    return spellings.flatMap((word) => ends.map((one) => start + word + one));
  });
}

function hasAddress({ table }: Model, fields: readonly string[] = []): boolean {
  return fields.includes(table.profile![1]!);
}

function isLike({ model: name, fields, isUser }: Sample, { key, columns }: Model): boolean {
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
