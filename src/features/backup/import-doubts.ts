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
  /** Whether the entry is a row of a table, in which a `null` is always asked for. */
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
  const migrated = found.doubts.length > 0 && migratedOf(definition, entry.key, state, tables);
  return migrated ? examineValues(migrated) : found;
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
  if (version === undefined || version <= code.version) return undefined;
  return {
    problem: `this state is of version ${version}, but ${name} runs version ${code.version}`,
    advice: "deploy the newer code first",
  };
}

function typeDoubts({ shape }: RegisteredFunction, { fields }: Given, mayBeNull: boolean): Doubt[] {
  const advice =
    "correct the value or leave it out, or give the field a schema that allows both types";
  return stateShape(shape).fields.flatMap(({ name, kind, path: [field] }) => {
    const given = Object.hasOwn(fields, field!) ? fields[field!]! : undefined;
    const places = given === undefined ? [] : typedIn(kind, given, `state.${name}`);
    const problems = places.flatMap(([label, value, initial]) =>
      value === null && mayBeNull ? [] : (contradiction(label, value, valueTypeOf(initial)) ?? []),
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
  if (kind.kind === "record") return withProperties([label, given, initialFields(kind)]);
  if (kind.kind !== "register") return [];
  return withProperties([label, given, storedInRegister(kind, undefined)]);
}

function withProperties(typed: Typed): Typed[] {
  const [label, given, initial] = typed;
  if (!isPlainObject(given) || !isPlainObject(initial)) return [typed];
  return Object.keys(initial)
    .filter((name) => Object.hasOwn(given, name))
    .flatMap((name) =>
      withProperties([`${label}.${name}`, given[name] as Value, initial[name] as Value]),
    );
}

/** What `migrate` would make of an older state, or `undefined` if it would not run, or would fail. */
function migratedOf(
  definition: RegisteredFunction,
  key: string,
  state: WholeState,
  tables: Given["tables"],
): Given | undefined {
  const { name, shape, code } = definition;
  if (!code.migrates) return undefined;
  // A migration cannot rewrite more rows than fit into a commit, so large tables stay as they are.
  const isSmall = bytesOf(tables) <= oneCommitBytesMax;
  const fields = { ...state.fields };
  for (const { field, rows } of isSmall ? tables : []) fields[field] = Object.fromEntries(rows());
  try {
    const entity = Entity.create(entityName(name, key));
    const draft = new Draft({ entity, shape, writer: trialWriter, hybridTime: 1 });
    draft.adopt({ fields, changedAt: 0 }, { before: 0, isDryRun: false });
    entity.apply(draft.finish()!);
    const { migrated } = tryMigration(entity, definition) ?? {};
    const whole = migrated && wholeStateOf(migrated, stateShape(shape).fields);
    return whole && { fields: whole.fields, tables: isSmall ? [] : tables };
  } catch {
    return undefined;
  }
}
