/** Computes a key's indexed values by running its function's `index` on the committed state. */
import { hash53 } from "../../codec/hash53.ts";
import type { IndexValue, LeftOutKey } from "../../definition/search.ts";
import { holdsWords } from "../../definition/words.ts";
import { isSharedKind } from "../../model/documents.ts";
import { limits } from "../../model/limits.ts";
import { checkValue } from "../../model/value-check.ts";
import { Draft } from "../../state/draft.ts";
import type { Excerpt } from "../../state/encoding/excerpt.ts";
import type { Entity } from "../../state/entity.ts";
import { loadMarkIn } from "../../state/whole-tables.ts";
import { migrate, migrationSite } from "../migration/migration.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { isWordList, type Cell, type Row, type WordList } from "./query/row.ts";
import { wordsOf } from "./query/words.ts";

/** The maximum number of elements in an indexed array, and of characters in all of them. */
export const indexElementsMax = 10_000;
export const indexArrayTextMax = 524_288;

/** The largest magnitude of an indexed number, chosen so that sums cannot overflow. */
const numberMax = 1e290;
/** The substitute for a text that the index cannot hold. */
const noWords: WordList = { words: [], digest: undefined };

/** Looks up the row that the index has for the key so far. */
type FormerRow = () => Row | undefined;

export function indexNamesOf({ definition: { index = {} } }: RegisteredFunction): string[] {
  return Object.keys(index);
}

export function wordNamesOf({ definition: { index = {} } }: RegisteredFunction): string[] {
  return Object.keys(index).filter((name) => holdsWords(index[name]));
}

/** A key's indexed values, or the reason why it has none. A key without state has neither. */
export interface Computed extends Partial<Omit<Row, "key">> {
  readonly reason?: LeftOutKey["reason"];
  readonly error?: unknown;
  /** Whether the key is a placeholder that the second pass of a restore will fill. */
  readonly isRestoring?: boolean;
}

/** Computes an entity's indexed values under the watchdog, and catches what users' code throws. */
export function computeValues(
  entity: Entity,
  registered: RegisteredFunction,
  former?: FormerRow,
): Computed {
  if (entity.isReserved)
    return { reason: "import", isRestoring: loadMarkIn(entity.contents) === undefined };
  if (entity.stateBytes === 0) return {};
  const { shape, code, userCode } = registered;
  const draft = new Draft({ entity, shape, writer: 0, hybridTime: entity.hybridTime, code });
  let site = migrationSite(entity);
  try {
    migrate(draft, entity, registered);
    site = { entity: entity.name, operation: "[index]" };
    return userCode.run(site, () => valuesOf(draft, registered, former));
  } catch (error) {
    if (userCode.refusal(site) !== undefined) return { reason: "quarantine", error };
    return { reason: site.operation === "[index]" ? "index" : "migrate", error };
  }
}

/** Like `computeValues`, for the state that a handler is about to commit. */
export function valuesOfDraft(draft: Draft, registered: RegisteredFunction): Computed {
  const site = { entity: draft.entity.name, operation: "[index]" } as const;
  try {
    return draft.peek(() => registered.userCode.run(site, () => valuesOf(draft, registered)));
  } catch (error) {
    return { reason: "index", error };
  }
}

const notInExcerpt = new Error("this field is not loaded yet; the index will run again with it");

/**
 * Computes indexed values from an excerpt. Returns `undefined` if that takes the whole entity:
 * it needs migrating, or the index fails or touches anything that the excerpt lacks.
 */
export function computeFromExcerpt(
  { entity, omitted, version }: Excerpt,
  registered: RegisteredFunction,
): Computed | undefined {
  const { shape, code, userCode } = registered;
  if (code.migrates && version < code.version) return undefined;
  let missCount = 0;
  const checked = (name: string | symbol): string => {
    const isField = typeof name === "string" && Object.hasOwn(shape, name);
    if (isField && !omitted.includes(name) && !isSharedKind(shape[name]!.kind)) return name;
    // The index might catch the error.
    missCount += 1;
    throw notInExcerpt;
  };
  const view = new Proxy(new Draft({ entity, shape, writer: 0, hybridTime: 0 }).view, {
    get: (state, name): unknown => state[checked(name)],
    getOwnPropertyDescriptor: (state, name) =>
      Reflect.getOwnPropertyDescriptor(state, checked(name)),
  });
  try {
    const site = { entity: entity.name, operation: "[index]" } as const;
    const computed = userCode.run(site, () => valuesOf({ view }, registered));
    return missCount === 0 ? computed : undefined;
  } catch {
    return undefined;
  }
}

/** Runs the named functions of the index on a migrated draft. Throws what they throw. */
export function valuesOf(
  draft: Pick<Draft, "view">,
  { definition: { index = {} } }: RegisteredFunction,
  former?: FormerRow,
  names: readonly string[] = Object.keys(index),
): Omit<Row, "key"> {
  const values = { ...blankOf(index) };
  const unindexed: string[] = [];
  for (const name of names) {
    const value = index[name]!(draft.view as never) ?? null;
    const isText = holdsWords(index[name]);
    const cell = isText ? wordListOf(value as unknown[], name, former) : cellOf(value);
    if (cell === undefined) unindexed.push(name);
    values[name] = isText
      ? (cell ?? noWords)
      : (checkValue(cell ?? substituteFor(value), name) as Cell);
  }
  return unindexed.length === 0 ? { values } : { values, unindexed };
}

const blanks = new WeakMap<object, Row["values"]>();

/** Returns `null` for each value. V8 gives copies of a parsed object no spare fields, unlike `{}`. */
function blankOf(index: object): Row["values"] {
  if (!blanks.has(index)) {
    const nulls = Object.fromEntries(Object.keys(index).map((name) => [name, null]));
    blanks.set(index, JSON.parse(JSON.stringify(nulls)) as Row["values"]);
  }
  return blanks.get(index)!;
}

/** Returns a value as the index holds it, or `undefined` if it cannot. An array is copied. */
function cellOf(value: unknown): Cell | undefined {
  if (!Array.isArray(value)) return fits(value) ? value : undefined;
  if (value.length > indexElementsMax) return undefined;
  const elements = [...(value as unknown[])].map((element) => element ?? null);
  let textLength = 0;
  for (const element of elements) if (typeof element === "string") textLength += element.length;
  return textLength <= indexArrayTextMax && elements.every(fits) ? elements : undefined;
}

/** Returns the words of some texts, or `undefined` if the index cannot hold them. */
function wordListOf(
  texts: readonly unknown[],
  name: string,
  former: FormerRow | undefined,
): WordList | undefined {
  // Imported data may have a number where the types promise a string, such as the title 1984.
  if (!texts.every((text) => typeof text === "string" || Number.isFinite(text))) return undefined;
  const text = texts.join(" ");
  if (text.length > indexArrayTextMax) return undefined;
  const digest = hash53(text);
  const known = former?.()?.values[name];
  if (isWordList(known) && known.digest === digest) return known;
  const words = wordsOf(text);
  return words && { words, digest };
}

function substituteFor(value: unknown): IndexValue {
  if (typeof value !== "string") return null;
  const start = value.slice(0, limits.indexTextLengthMax).replace(/[\ud800-\udbff]$/, "");
  // The characters are copied, because a slice would keep the whole text in memory.
  return start.split("").join("");
}

function fits(value: unknown): value is IndexValue {
  if (typeof value === "string") return value.length <= limits.indexTextLengthMax;
  if (typeof value === "number") return Math.abs(value) <= numberMax;
  return value === null || typeof value === "boolean";
}
