/** Computes a key's indexed values by running its function's `index` on the committed state. */
import { hash53 } from "../../codec/hash53.ts";
import type { AnyIndex, Indexable, IndexValue, LeftOutKey } from "../../definition/search.ts";
import { holdsWords } from "../../definition/words.ts";
import { isSharedKind } from "../../model/documents.ts";
import { DataError } from "../../model/data-error.ts";
import { limits } from "../../model/limits.ts";
import { typeOf } from "../../model/shown.ts";
import { Draft } from "../../state/draft.ts";
import type { Excerpt } from "../../state/encoding/excerpt.ts";
import type { Entity } from "../../state/entity.ts";
import { migrate, migrationSite } from "../migration/migration.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import { isArray, isWordList, type Cell, type Row, type WordList } from "./query/row.ts";
import { wordLimits, wordsOf } from "./query/words.ts";

/** The maximum number of elements in an indexed array, and of characters in all of them. */
export const indexElementsMax = 10_000;
export const indexArrayTextMax = 524_288;

/** The largest magnitude of an indexed number, chosen so that sums cannot overflow. */
const numberMax = 1e290;
/** The placeholder for the words of an entry that has failed. */
const noWords: WordList = { words: [], digest: undefined };

/** Looks up the row that the index has for the key so far. */
type FormerRow = () => Row | undefined;

export function indexNamesOf({ definition: { index = {} } }: RegisteredFunction): string[] {
  return Object.keys(index);
}

export function wordNamesOf({ definition: { index = {} } }: RegisteredFunction): string[] {
  return Object.keys(index).filter((name) => holdsWords(index[name]));
}

/**
 * A key's indexed values, or the reason why it has none. A key without state has neither. If only
 * some entries of the index fail, it has both: its other values, and the reason `index`.
 */
export interface Computed extends Partial<Omit<Row, "key">> {
  readonly reason?: LeftOutKey["reason"];
  /** What `migrate` has thrown, or the first entry that has failed. */
  readonly error?: unknown;
}

/** How `valuesOf` differs from what the index stores. */
export interface ValueOptions {
  readonly former?: FormerRow | undefined;
  /** The names of the only values that are wanted. */
  readonly names?: readonly string[];
  /** Whether long texts stay whole. */
  readonly isWhole?: boolean;
}

/** Computes an entity's indexed values under the watchdog, and catches what users' code throws. */
export function computeValues(
  entity: Entity,
  registered: RegisteredFunction,
  options?: ValueOptions,
): Computed {
  if (entity.isReserved) return { reason: "import" };
  if (entity.stateBytes === 0) return {};
  const { shape, code, userCode } = registered;
  const draft = new Draft({ entity, shape, writer: 0, hybridTime: entity.hybridTime, code });
  try {
    migrate(draft, entity, registered);
  } catch (error) {
    const isRefused = userCode.refusal(migrationSite(entity)) !== undefined;
    return { reason: isRefused ? "quarantine" : "migrate", error };
  }
  return valuesOfDraft(draft, registered, options);
}

/** Like `computeValues`, for the state of a migrated draft, such as one that a handler is about to commit. */
export function valuesOfDraft(
  draft: Draft,
  { definition, userCode }: RegisteredFunction,
  options?: ValueOptions,
): Computed {
  const site = { entity: draft.entity.name, operation: "[index]" } as const;
  const error = userCode.refusal(site);
  if (error !== undefined) return { reason: "quarantine", error };
  const computed = draft.peek(() =>
    userCode.watch(site, () => valuesOf(draft, { definition }, options)),
  );
  // A key with nothing but timers or tasks has no data that a search could miss.
  return computed.reason !== undefined && !draft.hasFields ? {} : computed;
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
  const site = { entity: entity.name, operation: "[index]" } as const;
  if (userCode.refusal(site) !== undefined) return undefined;
  const computed = userCode.watch(site, () => valuesOf({ view }, registered));
  return missCount === 0 && computed.reason === undefined ? computed : undefined;
}

/** Runs the entries of an index on a migrated draft. One that fails does not affect the others. */
export function valuesOf(
  draft: Pick<Draft, "view">,
  { definition: { index = {} } }: Pick<RegisteredFunction, "definition">,
  options: ValueOptions = {},
): Computed & Omit<Row, "key"> {
  const values = { ...blankOf(index) };
  const unindexed: string[] = [];
  let failure: Pick<Computed, "reason" | "error"> | undefined;
  for (const name of options.names ?? Object.keys(index)) {
    try {
      const cell = cellFor(index[name]!, draft.view, name, options.former);
      const isCut = options.isWhole !== true && hasLongText(cell);
      values[name] = isCut ? cutShort(cell as Indexable) : cell;
      if (isCut) unindexed.push(name);
    } catch (error) {
      values[name] = holdsWords(index[name]) ? noWords : null;
      unindexed.push(name);
      failure ??= { reason: "index", error };
    }
  }
  return unindexed.length === 0 ? { values } : { values, unindexed, ...failure };
}

function cellFor(entry: AnyIndex[string], state: object, name: string, former?: FormerRow): Cell {
  const value = entry(state as never) ?? null;
  return holdsWords(entry) ? wordListOf(value as unknown[], name, former) : cellOf(value, name);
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

/** Checks what an entry has returned. An array is copied. @throws DataError */
function cellOf(value: unknown, name: string): Indexable {
  if (!Array.isArray(value)) return scalarOf(value, name);
  if (value.length > indexElementsMax) throw tooLarge(name, indexElementsMax, "elements");
  const elements = Array.from(value, (element) => scalarOf(element ?? null, name));
  let textLength = 0;
  for (const element of elements)
    if (typeof element === "string")
      textLength += Math.min(element.length, limits.indexTextLengthMax);
  if (textLength > indexArrayTextMax) throw tooLarge(name, indexArrayTextMax, "characters");
  return elements;
}

function scalarOf(value: unknown, name: string): IndexValue {
  // An entry such as `title.slice(0, 20)` may cut an emoji in half.
  if (typeof value === "string") return value.toWellFormed();
  if (value === null || typeof value === "boolean") return value;
  // Adding 0 turns -0 into 0.
  if (typeof value === "number" && Math.abs(value) <= numberMax) return value + 0;
  const what = Number.isFinite(value) ? `a number beyond ±${numberMax}` : described(value);
  throw unfit(name, what, "a string, a finite number, a boolean, null or an array of these");
}

/** Returns the words of some texts. @throws DataError */
function wordListOf(texts: readonly unknown[], name: string, former?: FormerRow): WordList {
  // Imported data may have a number where the types promise a string, such as the title 1984.
  const odd = texts.find((text) => typeof text !== "string" && !Number.isFinite(text));
  if (odd !== undefined) throw unfit(name, described(odd), "strings");
  const text = texts.join(" ");
  if (text.length > indexArrayTextMax) throw tooLarge(name, indexArrayTextMax, "characters");
  const digest = hash53(text);
  const known = former?.()?.values[name];
  if (isWordList(known) && known.digest === digest) return known;
  const words = wordsOf(text);
  if (words === undefined) throw tooLarge(name, wordLimits.indexWordsMax, "words");
  return { words, digest };
}

function hasLongText(cell: Cell): boolean {
  return isArray(cell) ? cell.some(isLongText) : isLongText(cell);
}

function isLongText(value: Cell): value is string {
  return typeof value === "string" && value.length > limits.indexTextLengthMax;
}

function cutShort(value: Indexable): Indexable {
  if (isArray(value)) return value.map(cutShort) as IndexValue[];
  if (!isLongText(value)) return value;
  const start = value.slice(0, limits.indexTextLengthMax).replace(/[\ud800-\udbff]$/, "");
  // The characters are copied, because a slice would keep the whole text in memory.
  return start.split("").join("");
}

function described(value: unknown): string {
  return typeof value === "number" ? String(value) : typeOf(value);
}

function unfit(name: string, what: string, wanted: string): DataError {
  const problem = `index.${name} returns ${what}; let it return ${wanted}`;
  return new DataError("invalid_argument", undefined, problem);
}

function tooLarge(name: string, most: number, unit: string): DataError {
  const problem = `index.${name} returns more than ${most.toLocaleString("en-US")} ${unit}; index a part of them`;
  return new DataError("too_large", undefined, problem);
}
