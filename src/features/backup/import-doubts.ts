/**
 * Finds the imported entries that could be stored, but that handlers would misread. No message names a
 * key or a value, so that those of many lines can be counted together.
 */
import { checkKnownNames } from "../../definition/checks/known-names.ts";
import { isPlainObject } from "../../model/any-realm.ts";
import { DataError } from "../../model/data-error.ts";
import { entityName } from "../../model/ids.ts";
import { hybridTicksPerMs } from "../../model/time.ts";
import type { Value } from "../../model/value.ts";
import type { Platform } from "../../platform/platform.ts";
import type { RegisteredFunction } from "../../runtime/registry/registry.ts";
import type { AnyKind } from "../../state/any-kind.ts";
import { initialFields, storedInRegister, type RecordFields } from "../../state/crdt/plain-node.ts";
import { Draft } from "../../state/draft.ts";
import { stateShape } from "../../state/drafts/state-shape.ts";
import { Entity } from "../../state/entity.ts";
import { contradiction, valueTypeOf } from "../../state/initial-types.ts";
import { innerOf } from "../../state/schemas.ts";
import { wholeStateOf, type Adoption, type WholeState } from "../../state/whole-state.ts";
import { trialWriter, tryMigration } from "../migration/migration.ts";
import { computeValues, indexNamesOf } from "../search/indexed-values.ts";
import { checkSchemas, type Given } from "./import-schemas.ts";
import { bytesOf } from "./imported-rows.ts";
import { oneCommitBytesMax } from "./load-rows.ts";
import type { LazyEntry } from "./state-entry.ts";

/** A reason not to store an entry. */
export interface Doubt {
  readonly problem: string;
  readonly advice: string;
  /** The key of the field, if the doubt is about a value that the function's own code may have stored. */
  readonly field?: string;
}

/** What is doubtful about an entry, and what its user should know if it is stored. */
export interface Examination {
  readonly doubts: readonly Doubt[];
  readonly warnings: readonly string[];
}

interface Circumstances {
  readonly platform: Pick<Platform, "timers">;
  /** Whether the entry is a row of a table, in which a `null` or a missing property is always meant. */
  readonly isRow: boolean;
}

/**
 * Examines an entry, whose state and tables have been converted.
 * @throws LatticeError `invalid_argument` for a value that a schema rejects, or an unknown field of a record
 */
export async function examine(
  definition: RegisteredFunction,
  entry: LazyEntry,
  { state, tables }: { readonly state: WholeState; readonly tables: Given["tables"] },
  { platform, isRow }: Circumstances,
): Promise<Examination> {
  const { changedAt = 0 } = entry;
  const unknown = unknownVersion(definition, entry, changedAt > 0);
  if (unknown !== undefined) return { doubts: [unknown], warnings: [] };
  const mayBeNull = isRow || changedAt > 0;
  const examineValues = async (given: Given): Promise<Examination> => {
    const { doubts, warnings } = await checkSchemas(definition, entry, given, platform);
    return { doubts: [...typeDoubts(definition, given, mayBeNull), ...doubts], warnings };
  };
  const found = await examineValues({ fields: state.fields, tables });
  const trial = trialOf(definition, entry.key, state, tables);
  const all =
    found.doubts.length > 0 && trial.migrated ? await examineValues(trial.migrated()) : found;
  if (trial.doubt === undefined) return all;
  if (changedAt === 0) return { ...all, doubts: [trial.doubt, ...all.doubts] };
  return { ...all, warnings: [...all.warnings, trial.doubt.problem] };
}

/**
 * Returns the error that rejects an entry, or `undefined` if no doubt does. A field's type may be a
 * union, so an export is believed, unless its key shows that the doubtful value has been edited.
 * @param tryOut says what importing some fields would do
 */
export async function rejectionFor(
  doubts: readonly Doubt[],
  { fields, changedAt }: WholeState,
  tryOut: (part: WholeState) => Promise<Adoption>,
): Promise<DataError | undefined> {
  const isEdited = async (field: string): Promise<boolean> => {
    if (!Object.hasOwn(fields, field)) return false;
    const part = { fields: { [field]: fields[field]! }, about: [field] };
    // The key holds another value, and was last changed in the very millisecond that the entry names.
    const earlier = await tryOut({ ...part, changedAt: changedAt - hybridTicksPerMs });
    return earlier === "later" && (await tryOut({ ...part, changedAt })) === "written";
  };
  for (const { problem, advice, field } of doubts)
    if (field === undefined || changedAt === 0 || (await isEdited(field)))
      return new DataError("invalid_argument", undefined, `${problem}: ${advice}`);
  return undefined;
}

/** @param isExported whether a missing version stands for 1, as it does in an export */
function unknownVersion(
  { name, code }: RegisteredFunction,
  { version }: LazyEntry,
  isExported: boolean,
): Doubt | undefined {
  if (version === undefined && code.migrates && !isExported)
    return {
      problem: `no version is given, so ${name} cannot tell whether to migrate this state`,
      advice: `add --from-version ${name}=${code.version} or "version":${code.version} if it fits the running code, or else its older version`,
    };
  if (version === undefined || version === code.version) return undefined;
  const problem = `this state is of version ${version}, but ${name} runs version ${code.version}`;
  if (version > code.version) return { problem, advice: "deploy the newer code first" };
  // Without a `migrate`, keys keep their old version, and so do their exports.
  if (code.migrates || isExported) return undefined;
  return {
    problem: `${problem} and has no migrate`,
    advice: `deploy code that has one, or convert the state and give it version ${code.version}`,
  };
}

function typeDoubts({ shape }: RegisteredFunction, { fields }: Given, mayBeNull: boolean): Doubt[] {
  const advice =
    "correct the value or leave it out, or give the field a schema that allows both types";
  return stateShape(shape).fields.flatMap(({ name, kind, path: [field] }) => {
    const given = Object.hasOwn(fields, field!) ? fields[field!]! : undefined;
    const places = given === undefined ? [] : typedIn(kind, given, `state.${name}`);
    const problems = places.flatMap(([label, value, initial]) =>
      mayBeNull && (value ?? null) === null
        ? []
        : (contradiction(label, value, valueTypeOf(initial)) ?? []),
    );
    return [...new Set(problems)].map((problem) => ({ problem, advice, field: field! }));
  });
}

/** A given value, with its name in messages and the initial value that tells its type. */
type Typed = readonly [label: string, given: Value, initial: Value];

function typedIn(kind: AnyKind, given: Value, label: string): Typed[] {
  if (kind.kind === "map")
    return Object.values(given as RecordFields).flatMap((item) =>
      typedIn(innerOf(kind), item, `${label}.*`),
    );
  if (kind.kind === "record")
    checkKnownNames(label, "field", Object.keys(given!), Object.keys(initialFields(kind)));
  if (kind["~schema"] !== undefined) return [];
  if (kind.kind === "record") {
    const initial = initialFields(kind);
    return withProperties([label, { ...initial, ...(given as RecordFields) }, initial]);
  }
  if (kind.kind !== "register") return [];
  return withProperties([label, given, storedInRegister(kind, undefined)]);
}

function withProperties(typed: Typed): Typed[] {
  const [label, given, initial] = typed;
  if (!isPlainObject(given) || !isPlainObject(initial)) return [typed];
  return Object.keys(initial).flatMap((name) =>
    withProperties([`${label}.${name}`, given[name] as Value, initial[name] as Value]),
  );
}

interface Trial {
  /** What `migrate` makes of an older state, if it runs and does not fail. */
  readonly migrated?: () => Given;
  /** Why searches would fail on the key. */
  readonly doubt?: Doubt;
}

/** Tries `migrate` and the index on a state. */
function trialOf(
  definition: RegisteredFunction,
  key: string,
  state: WholeState,
  tables: Given["tables"],
): Trial {
  const { name, shape, code } = definition;
  const isIndexed = indexNamesOf(definition).length > 0;
  if (!code.migrates && !isIndexed) return {};
  // A migration cannot rewrite more rows than fit into a commit, so large tables stay as they are.
  const isSmall = bytesOf(tables) <= oneCommitBytesMax;
  const doubted = (what: string): Trial => {
    const problem = `${what} fails for this state, and so would the searches that it could match`;
    return isSmall ? { doubt: { problem, advice: "correct the state, or the code" } } : {};
  };
  const fields = { ...state.fields };
  for (const { field, rows } of isSmall ? tables : []) fields[field] = Object.fromEntries(rows());
  const entity = Entity.create(entityName(name, key));
  const draft = new Draft({ entity, shape, writer: trialWriter, hybridTime: 1 });
  draft.adopt({ fields, changedAt: 0 }, { before: 0, isDryRun: false });
  const commit = draft.finish();
  if (commit === undefined) return {};
  entity.apply(commit);
  let result: Entity | undefined;
  try {
    result = tryMigration(entity, definition)?.migrated;
  } catch {
    return doubted("migrate");
  }
  const migrated = (): Given => ({
    fields: wholeStateOf(result!, stateShape(shape).fields).fields,
    tables: isSmall ? [] : tables,
  });
  const fails = isIndexed && computeValues(result ?? entity, definition).reason === "index";
  return { ...(result && { migrated }), ...(fails && doubted("the index")) };
}
