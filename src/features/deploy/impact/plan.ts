/** Compares two sets of definitions, and decides what to look for in the keys of each function. */
import { isInternalName } from "../../../runtime/registry/internal-name.ts";
import type { RegisteredFunction, Registry } from "../../../runtime/registry/registry.ts";
import { removedRecordFields, type RecordField } from "../../../state/filled-fields.ts";
import { retypedPlaces, type TypedPlace } from "../../../state/initial-types.ts";
import { hasSchema } from "../../../state/schemas.ts";
import { isSameCode } from "./same-code.ts";

/** What to look for in the keys of one function. */
export interface Plan {
  readonly functionName: string;
  readonly isRemoved: boolean;
  readonly removedFields: readonly string[];
  /** Where to look for those of `removedFields` that lie within records. */
  readonly inRecords?: readonly RecordField[];
  /** The version that keys should have reached before this deploy. */
  readonly dueVersion?: number | undefined;
  /** The version for which the new code replaces fields, although it has no `migrate`. */
  readonly skippedVersion?: number | undefined;
  /** The new version, if it is below the running one. */
  readonly loweredVersion?: number | undefined;
  /** The new `ttlMs`, if the running code has none. */
  readonly addedTtlMs?: number | undefined;
  /** The bundle whose `migrate`, `index` and schemas are tried. Without it, no user code runs. */
  readonly bundleId?: string | undefined;
  /** Whether that bundle has yet to replace the running code, with which its faults are then compared. */
  readonly isAhead?: boolean;
  readonly isMigrateChanged?: boolean;
  /** The places whose stored values are compared with their new initial values. */
  readonly retyped?: readonly TypedPlace[];
}

export type Definitions = ReadonlyMap<string, RegisteredFunction>;

/** The functions with state that a registry has now. */
export function definitionsIn(registry: Registry): Definitions {
  const all = registry.names.map((name) => [name, registry.find(name)] as const);
  return new Map(all.filter(([, { isStateless }]) => !isStateless));
}

/** Plans the search for data that `after` hides, or that its schemas reject. */
export function rollbackPlans(
  before: Definitions,
  after: Definitions,
  id: string,
): readonly Plan[] {
  const plans = [...before.keys()].map((name): Plan => {
    const next = after.get(name);
    const isChecked =
      next && (Object.values(next.shape).some(hasSchema) || addsField(before.get(name), next));
    return { ...removalsOf(name, before, after), bundleId: isChecked ? id : undefined };
  });
  return plans.filter(hasImpact);
}

/** Plans the search for data that `after` hides or contradicts, and the trial of its code. */
export function deployPlans(before: Definitions, after: Definitions, id: string): readonly Plan[] {
  const plans = [...new Set([...before.keys(), ...after.keys()])].map((name): Plan => {
    const removals = removalsOf(name, before, after);
    const [old, next] = [before.get(name), after.get(name)];
    if (next === undefined) return removals;
    const retyped = retypedPlaces(old?.shape ?? {}, next.shape);
    const dueVersion = dueVersionOf(old, next, removals);
    const isTried =
      dueVersion !== undefined || hasCodeToTry(next) || addsField(old, next) || retyped.length > 0;
    return {
      ...removals,
      dueVersion,
      skippedVersion: skipsMigration(old, next, removals) ? next.code.version : undefined,
      loweredVersion: goesBack(old, next) ? next.code.version : undefined,
      bundleId: isTried ? id : undefined,
      isAhead: true,
      isMigrateChanged: hasNewMigrate(old, next),
      retyped,
    };
  });
  return plans.filter(hasImpact);
}

function dueVersionOf(
  old: RegisteredFunction | undefined,
  next: RegisteredFunction,
  { removedFields }: Plan,
): number | undefined {
  const isCleanup = removedFields.length > 0 || !next.code.migrates;
  return isCleanup && old?.code.migrates === true ? old.code.version : undefined;
}

/** Whether `next` looks like the cleanup after a migration that this cluster has never run. */
function skipsMigration(
  old: RegisteredFunction | undefined,
  next: RegisteredFunction,
  { removedFields }: Plan,
): boolean {
  const isNewer = next.code.version > (old?.code.version ?? Infinity);
  return isNewer && !next.code.migrates && removedFields.length > 0 && addsField(old, next);
}

function hasCodeToTry({ shape, definition: { migrate, index = {} } }: RegisteredFunction): boolean {
  return (
    migrate !== undefined || Object.keys(index).length > 0 || Object.values(shape).some(hasSchema)
  );
}

/** Keys may still hold a field of the same name from earlier code, and as another kind. */
function addsField(old: RegisteredFunction | undefined, next: RegisteredFunction): boolean {
  return Object.keys(next.shape).some((field) => !Object.hasOwn(old?.shape ?? {}, field));
}

function goesBack(old: RegisteredFunction | undefined, next: RegisteredFunction): boolean {
  return next.code.version < (old?.code.version ?? 0);
}

/** Whether `next` brings another `migrate`, without going back to an older version. */
function hasNewMigrate(old: RegisteredFunction | undefined, next: RegisteredFunction): boolean {
  if (!next.code.migrates || goesBack(old, next)) return false;
  return !isSameCode(String(old?.definition.migrate), String(next.definition.migrate));
}

function removalsOf(functionName: string, before: Definitions, after: Definitions): Plan {
  const shape = after.get(functionName)?.shape;
  const old = before.get(functionName)?.shape ?? {};
  const removedFields = Object.keys(old).filter(
    (field) => shape !== undefined && !Object.hasOwn(shape, field) && !isInternalName(field),
  );
  const inRecords = removedRecordFields(old, shape ?? {});
  removedFields.push(...inRecords.map(({ label }) => label));
  const hadTtl = before.get(functionName)?.settings.ttlMs !== undefined;
  const addedTtlMs = hadTtl ? undefined : after.get(functionName)?.settings.ttlMs;
  return { functionName, isRemoved: shape === undefined, removedFields, inRecords, addedTtlMs };
}

/** Whether any key could give a finding. If none could, the keys need not be read. */
function hasImpact({
  isRemoved,
  removedFields,
  dueVersion,
  loweredVersion,
  addedTtlMs,
  bundleId,
}: Plan): boolean {
  return (
    isRemoved ||
    removedFields.length > 0 ||
    (dueVersion ?? loweredVersion ?? addedTtlMs ?? bundleId) !== undefined
  );
}
