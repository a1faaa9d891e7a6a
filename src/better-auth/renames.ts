/**
 * Rows are stored under the names of their table and fields, so other names in the options hide them.
 * SQL would complain of a missing table or column. Here, the web server checks each row that it reads. It also
 * compares its schema with the newest row of each table, once, before it counts, creates a row, or acts on finding
 * nothing. A lookup that finds its row never waits for that.
 *
 * A cluster may also hold a set of tables for each tenant. So users in a table of another name count as
 * hidden only if that table belongs to this set: its name follows from those of the set's other tables, or the set
 * has sessions or accounts but no users. Any other set whose names have all changed looks like a new one, and gets a warning.
 */
import { LatticeError } from "latticework";
import { equals, nameNoteOf, plainName, sampleCountMax, type Row, type Sample } from "./rows.ts";
import type { Model, Schema } from "./schema.ts";
import type { Door } from "./store.ts";
import { warn } from "./warn.ts";

export class Renames {
  readonly #door: Door;
  readonly #schema: Schema;
  #changes: Promise<readonly NameChange[]> | undefined;

  constructor(door: Door, schema: Schema) {
    this.#door = door;
    this.#schema = schema;
  }

  /** @throws LatticeError `failed_precondition` if rows or fields of this table are hidden */
  async check(model: Model): Promise<void> {
    const changes = await (this.#changes ??= this.#compare()).catch((error: unknown) => {
      this.#changes = undefined;
      throw error;
    });
    const change = changes.find((one) => one.model === model && one.isSure);
    if (change === undefined) return;
    // The next check looks again, since the rows may have been copied by then.
    this.#changes = undefined;
    throw new LatticeError("failed_precondition", change.why);
  }

  async #compare(): Promise<readonly NameChange[]> {
    let changes = changesOf(this.#schema, await this.#samples());
    // Tables are sampled one by one, so a rival's first sign-up may show its session but not its user.
    if (changes.some(({ isSure }) => isSure))
      changes = changesOf(this.#schema, await this.#samples());
    for (const { why, isSure } of changes) if (!isSure) warn(why);
    return changes;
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

/**
 * Refuses a row that holds a field under an earlier name, because the field would read as its default.
 * @param names the only fields that matter, if not all do
 * @throws LatticeError `failed_precondition`
 */
export function checkNames(model: Model, row: Row, names?: readonly string[]): void {
  const how = renamedField(model, Object.keys(row), names);
  if (how !== undefined) throw new LatticeError("failed_precondition", storedAs(model, how));
}

interface NameChange {
  readonly model: Model;
  readonly why: string;
  /** Whether the rows cannot be another tenant's, or another plug-in's. */
  readonly isSure: boolean;
}

const advice = `Change the name back, or copy the data: see "Change the schema" in docs/better-auth.md`;
const coreKeys = ["user", "session", "account", "verification"];

function storedAs({ key }: Model, how: string): string {
  return `Better Auth's ${key} rows are stored ${how}. ${advice}`;
}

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
    const stored = (how: string, isSure = true) => [{ model, why: storedAs(model, how), isSure }];
    const under = (former: string) => `under the modelName "${former}", not "${name}"`;
    const fields = fieldsOf(model);
    if (fields) {
      const how = renamedField(model, fields) ?? missingAddress(model, fields);
      return how ? stored(how) : [];
    }
    const strangers = strangersLike(model);
    const former = formerNamesOf(model, schema).find((one) => strangers.includes(one));
    if (former !== undefined) {
      // Two sets of users may share a table, whose name then suggests those of the other set.
      const isOthers = otherUsers.includes(former.replace(model.key, user.key));
      return stored(under(former), !isOthers || fieldsOf(user) === undefined);
    }
    if (!hasOtherUsers) {
      const isOwn = (other: string) => other === model.key || coreKeys.includes(model.key);
      return strangers
        .slice(0, 1)
        .flatMap((other) => stored(under(other), isOwn(other) && fieldsOf(user) !== undefined));
    }
    if (model !== user) return [];
    if (!hasRowsOfUsers) return [{ model, why: secondSet(name), isSure: false }];
    const isKnown = otherUsers.length === 1 && !isPartial;
    return stored(isKnown ? under(otherUsers[0]!) : `under another modelName, not "${name}"`);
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

function missingAddress({ table }: Model, fields: readonly string[]): string | undefined {
  const email = table.profile?.[1];
  return email === undefined || fields.includes(email) ? undefined : `without the field "${email}"`;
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

function renamedField(
  { columns }: Model,
  fields: readonly string[],
  names: Iterable<string> = columns.keys(),
): string | undefined {
  for (const name of names) {
    if (fields.includes(name)) continue;
    const { key } = columns.get(name)!;
    const former = fields.find(
      (field) =>
        !columns.has(field) &&
        (isAlike(field, name, key) || fields.includes(nameNoteOf(key, field))),
    );
    if (former !== undefined) return `with the field "${former}", not "${name}"`;
  }
  return undefined;
}

function isAlike(stored: string, ...names: readonly string[]): boolean {
  return names.some((name) => plainName(name) === plainName(stored));
}
