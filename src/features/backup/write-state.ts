/**
 * Writes one key of an export or a backup as a call would: at its primary, and from there to all
 * copies. A later change is never overwritten, so an import is safe to repeat.
 */
import { encodeValue } from "../../codec/value-bytes.ts";
import { operationNotFound } from "../../definition/calling/handle.ts";
import { checkKnownNames } from "../../definition/checks/known-names.ts";
import { isRecord } from "../../definition/checks/options.ts";
import {
  calendarOf,
  checkTimerId,
  graceOf,
  timerPeriodMsMin,
  type Repetition,
} from "../../definition/timers.ts";
import { adoptOperation, type AdoptInput, type AdoptResult } from "./adopt-operation.ts";
import type { RegisteredFunction, Registry } from "../../runtime/registry/registry.ts";
import { noBytes } from "../../model/empty.ts";
import { DataError } from "../../model/data-error.ts";
import { LatticeError } from "../../model/error.ts";
import { entityName, splitEntityName, type EntityName } from "../../model/ids.ts";
import { checkFunctionName, checkKey, wellFormed } from "../../model/names.ts";
import { shownForNumber } from "../../model/shown.ts";
import { hybridTicksPerMs } from "../../model/time.ts";
import { checkOptionalValue, checkValue, containerBounds } from "../../model/value-check.ts";
import { setProperty, type Value } from "../../model/value.ts";
import { nextTimeOf } from "../../state/envelope/calendar.ts";
import { expiryValue } from "../../state/envelope/expiry.ts";
import {
  claimsField,
  expiryField,
  failedTasksField,
  isHiddenField,
  timersField,
  versionField,
} from "../../state/crdt/field-tag.ts";
import type { Entity } from "../../state/entity.ts";
import { fieldKeysOf, fieldsFromPlain } from "../../state/fields-from-plain.ts";
import { stateShape, type StateShape } from "../../state/drafts/state-shape.ts";
import {
  timerLimits,
  totalOf,
  timerInputBytesMax,
  timerValue,
  type TimerSetting,
} from "../../state/envelope/timers.ts";
import { wholeStateOf, type Adoption, type WholeState } from "../../state/whole-state.ts";
import type { PartRows } from "../../state/whole-tables.ts";
import { codeFunction } from "../deploy/code-store.ts";
import { claimsFromPlain, hasClaims } from "../unique/claims.ts";
import { callPrimary } from "./call-primary.ts";
import { examine, rejectionFor, type Examination } from "./import-doubts.ts";
import { bytesOf, importedTables } from "./imported-rows.ts";
import { loadKey, oneCommitBytesMax, type Loading } from "./load-rows.ts";
import type { AnyEntry, LazyEntry, StateTimer } from "./state-entry.ts";
import { splitImage, type TableRows } from "./table-rows.ts";

export interface WriteOptions {
  /**
   * Keys last changed before this time, in milliseconds since the epoch, are overwritten even by
   * older entries.
   * @default 0
   */
  readonly replaceBefore?: number;
  /**
   * Whether the key keeps its timers and expiry, because the entry is a row of a table and says
   * nothing of them. Such an entry may also have a `null` in any field.
   */
  readonly leavesTimers?: boolean;
  /**
   * Whether the entry comes from an unedited export, in which a key without `claims` has none. If the
   * key keeps unique values, there is then a warning even if its state is the same.
   */
  readonly isUnedited?: boolean;
  /**
   * Whether more keys will be imported. If so, this key's timers are delayed, so that they do not
   * call keys that are still missing.
   */
  readonly isOneOfMany?: boolean;
  /** Whether to report the outcome without writing anything. */
  readonly isDryRun?: boolean;
  /** Whether the entry may hold deployed code, because the requester is allowed to deploy. */
  readonly mayBeCode?: boolean;
  /** Receives the warnings about an entry that is written. */
  readonly warn?: (message: string) => void;
}

/** The parts of a node that `writeState` needs. */
export interface Writing extends Loading {
  readonly registry: Registry;
  /** The cluster's time, in milliseconds since the epoch. */
  readonly now: () => number;
}

/**
 * How far in the future an imported `changedAt` may be, to allow for clock skew. A later time is a
 * mistake, and would win over all other changes.
 */
const aheadMsMax = 24 * 3_600_000;

const entryNames = [
  "function",
  "key",
  "version",
  "state",
  "rows",
  "claims",
  "timers",
  "expiresAt",
  "changedAt",
];
const claimAdvice = "run a handler that calls ctx.claim, for example with latticework each";
const claimsKept = `the key keeps its unique values, because the written state has no claims; if they differ, ${claimAdvice}; claiming null frees them`;
const claimsNotCopied = `the copy holds none of the original's unique values; to give it some, ${claimAdvice}`;
const timerNames = [
  "id",
  "handler",
  "at",
  "every",
  "cron",
  "timeZone",
  "input",
  "principal",
  "whileConnected",
];

/**
 * Imports one key.
 * @throws LatticeError `invalid_argument`, `not_found` or `too_large` if it cannot be written;
 *   `incompatible` for a damaged image; other errors are worth a retry
 */
export async function writeState(
  writing: Writing,
  entry: AnyEntry,
  options: WriteOptions,
): Promise<Adoption> {
  const given: unknown = entry;
  if (!isRecord(given)) throw refusal("an entry", "it must be an object");
  const { replaceBefore = 0, leavesTimers = false } = options;
  const { isOneOfMany = false, isDryRun = false, isUnedited, warn } = options;
  checkTarget(writing.registry, entry, options);
  const name = entityName(entry.function, entry.key);
  const key = await checkedKey(writing, entry, leavesTimers);
  const before = replaceBefore * hybridTicksPerMs;
  const how = { before, isOneOfMany, isDryRun, isUnedited: isUnedited === true, warn };
  return adoptUnlessDoubted(writing, name, key, how);
}

type How = Omit<AdoptInput, "state"> & { readonly warn: WriteOptions["warn"] };

async function adoptUnlessDoubted(
  writing: Writing,
  name: EntityName,
  key: CheckedKey,
  how: How,
): Promise<Adoption> {
  const { before, isOneOfMany, warn } = how;
  const { doubts = [], warnings = [] } = key;
  const dry = { before: 0, isOneOfMany, isDryRun: true, warn: undefined };
  const rejection = await rejectionFor(doubts, key.state, (state) =>
    adopt(writing, name, { state, tables: [] }, dry),
  );
  // An entry that would not be stored anyway needs no correction.
  const adoption = await adopt(writing, name, key, rejection ? { ...dry, before } : how);
  if (adoption !== "written") return adoption;
  if (rejection) throw rejection;
  for (const { problem } of doubts)
    warn?.(`${problem}; it is stored, because it comes from an export`);
  for (const warning of warnings) warn?.(warning);
  return adoption;
}

/**
 * Replaces the state fields of the key `name` with those of a saved entity, whenever the key was
 * last changed. Its timers, expiry, tasks and subscriptions stay as they are.
 * Unique values come with the state, unless it is that of another key.
 * @param isOnlyIfEmpty whether a key that has state is left alone, with the result `later`
 */
export async function writeFields(
  writing: Writing,
  name: EntityName,
  saved: Entity,
  { isOnlyIfEmpty, warn }: { readonly isOnlyIfEmpty: boolean } & Pick<WriteOptions, "warn">,
): Promise<Adoption> {
  const { shape } = writing.registry.find(splitEntityName(name).functionName);
  const lean = saved.clone();
  lean.contents.forget(failedTasksField);
  lean.forgetParked();
  if (name !== saved.name && hasClaims(saved)) {
    lean.contents.forget(claimsField);
    warn?.(claimsNotCopied);
  }
  const { rest, tables } = await splitImage(name, lean.encode(), writing.platform);
  const whole = wholeStateOf(rest, stateShape(shape).fields);
  // The saved code version is kept, so that old state is migrated again.
  const isState = (field: string): boolean =>
    !isHiddenField(field) || field === versionField || field === claimsField;
  const fields = Object.fromEntries(
    Object.entries(whole.fields).filter(([field]) => isState(field)),
  );
  const about = [
    versionField,
    ...fieldKeysOf(shape),
    ...Object.keys(fields),
    ...tables.map(({ field }) => field),
  ];
  const before = Number.MAX_SAFE_INTEGER;
  const how = { before, isOnlyIfEmpty, isOneOfMany: false, isDryRun: false, warn };
  return adopt(writing, name, { state: { ...whole, fields, about }, tables }, how);
}

/** An imported key: its tables, and the rest of its state. */
interface CheckedKey extends Partial<Examination> {
  readonly state: WholeState;
  readonly tables: readonly TableRows[];
  readonly failedTasks?: readonly PartRows[];
}

async function checkedKey(
  writing: Writing,
  entry: AnyEntry,
  leavesTimers: boolean,
): Promise<CheckedKey> {
  const { registry, platform, now } = writing;
  if ("image" in entry) {
    const name = entityName(entry.function, entry.key);
    const splits = entry.image.length > oneCommitBytesMax;
    const { rest, ...parts } = await splitImage(name, entry.image, platform, splits);
    return { state: wholeStateOf(rest, fieldsOf(registry, entry.function)), ...parts };
  }
  const definition = registry.find(entry.function);
  const state = withClaims(stateOf(definition, entry, { now: now(), leavesTimers }), entry);
  const tables = await importedTables(definition.shape, entry, platform);
  // An empty state deletes its key, which a version or its old claims would keep alive.
  if (Object.keys(state.fields).length + tables.length === 0)
    return { state: { ...state, about: [...state.about!, claimsField] }, tables };
  const key = { state: withVersion(state, entry), tables };
  return { ...key, ...(await examine(definition, entry, key, { platform, isRow: leavesTimers })) };
}

function withClaims(state: WholeState, entry: LazyEntry): WholeState {
  const given = entry.claims ?? null;
  if (given === null) return state;
  const claims = claimsFromPlain(entry.function, given);
  const fields = {
    ...state.fields,
    ...(Object.keys(claims).length > 0 && { [claimsField]: claims }),
  };
  return { ...state, fields, about: [...state.about!, claimsField] };
}

function withVersion(state: WholeState, { version }: LazyEntry): WholeState {
  if (version === undefined) return state;
  if (!Number.isSafeInteger(version) || version < 1)
    throw refusal("version", `it must be an integer from 1, got ${shownForNumber(version)}`);
  const fields = version === 1 ? state.fields : { ...state.fields, [versionField]: version };
  return { ...state, fields, about: [...state.about!, versionField] };
}

function adopt(
  writing: Writing,
  name: EntityName,
  { state, tables, failedTasks = [] }: CheckedKey,
  { warn, ...how }: How,
): Promise<Adoption> {
  const { caller } = writing;
  const { isDryRun } = how;
  const send = async (input: AdoptInput): Promise<Adoption> => {
    const result = (await callPrimary(caller, {
      name,
      operation: adoptOperation,
      input: input as unknown as Value,
      writes: !isDryRun && input.load?.isLast !== false,
    })) as AdoptResult;
    if (result !== "claims kept" && result !== "only claims differ") return result;
    if (input.load?.isLast !== true) warn?.(claimsKept);
    return result === "claims kept" ? "written" : "same";
  };
  const key = { name, tables: [...tables, ...failedTasks], isDryRun };
  if (bytesOf(tables) > oneCommitBytesMax || failedTasks.length > 0)
    return loadKey(writing, key, (load) => send({ ...how, state, load }));
  const fields = { ...state.fields };
  for (const { field, rows } of tables) fields[field] = Object.fromEntries(rows());
  return send({ ...how, state: { ...state, fields } });
}

function checkTarget(registry: Registry, entry: AnyEntry, { mayBeCode }: WriteOptions): void {
  checkFunctionName(entry.function);
  checkKey(entry.key);
  if (entry.function !== codeFunction || mayBeCode === true || registry.has(codeFunction)) return;
  throw new LatticeError("permission_denied", "deployed code cannot be imported");
}

/**
 * Returns a function's state fields, or none if it is not defined here. Backups include the keys of
 * such functions too.
 */
function fieldsOf(registry: Registry, functionName: string): StateShape["fields"] {
  return registry.has(functionName) ? stateShape(registry.find(functionName).shape).fields : [];
}

function stateOf(
  definition: RegisteredFunction,
  entry: LazyEntry,
  { now, leavesTimers }: { readonly now: number; readonly leavesTimers: boolean },
): WholeState {
  checkKnownNames("an entry", "property", Object.keys(entry), entryNames);
  const { state, timers = [], expiresAt, changedAt = 0 } = entry;
  if (definition.isStateless) throw refusal(definition.name, "it has no state to be written");
  demand("changedAt", changedAt, 0);
  if (changedAt > now + aheadMsMax)
    throw refusal("changedAt", "it is in the future: correct it, or leave it out");
  const plain = checkValue(state, "state", containerBounds);
  if (!isRecord(plain)) throw refusal("state", "it must be an object");
  const hidden: Record<string, Value> = {};
  if (timers.length > 0) hidden[timersField] = timersFrom(definition, timers);
  if (expiresAt !== undefined) {
    demand("expiresAt", expiresAt, 0);
    // The stored 0 means "never".
    hidden[expiryField] = expiryValue(Math.max(1, expiresAt));
  }
  const fields = fieldsFromPlain(definition.shape, plain);
  const about = fieldKeysOf(definition.shape);
  return {
    fields: { ...fields, ...hidden },
    changedAt: Math.floor(changedAt * hybridTicksPerMs),
    about: leavesTimers ? [...about, ...Object.keys(hidden)] : [...about, timersField, expiryField],
  };
}

function timersFrom(definition: RegisteredFunction, timers: readonly StateTimer[]): Value {
  const all: Record<string, Value> = {};
  const settings: TimerSetting[] = [];
  for (const timer of timers) {
    checkKnownNames("a timer", "property", Object.keys(timer), timerNames);
    const { id, handler, at, input } = timer;
    const principal = typeof timer.principal === "string" ? wellFormed(timer.principal) : undefined;
    checkTimerId(id);
    const { name, handlers, operations } = definition;
    if (operations.get(handler)?.isQuery !== false)
      throw operationNotFound(name, handler, { handlers, queries: [] });
    demand(`at of the timer ${id}`, at, 0);
    const every = repetitionOf(timer);
    const value = checkOptionalValue(input, `input of the timer ${id}`);
    const bytes = value === undefined ? noBytes : encodeValue(value).slice();
    const lease = leaseOf(timer, bytes);
    const setting = { id, operation: handler, at, every, input: bytes, principal, lease };
    if (at === Infinity || every === Infinity) throw refusal(`the timer ${id}`, "it is never due");
    setProperty(all, id, timerValue(setting));
    settings.push(setting);
  }
  const limit = timerLimits.find((each) => totalOf(each, settings) > each.max);
  if (limit !== undefined)
    throw new DataError("too_large", "timers", `a key may have ${limit.max} ${limit.what}`);
  return all;
}

/** Validates how an imported timer repeats. */
function repetitionOf(timer: StateTimer): Repetition | undefined {
  const { id, every } = timer;
  const calendar = calendarOf(timer);
  if (calendar === undefined) {
    if (every !== undefined) demand(`every of the timer ${id}`, every, timerPeriodMsMin);
    return every;
  }
  if (every !== undefined) throw refusal(`the timer ${id}`, "it takes every or cron, not both");
  // This throws if the calendar has no times.
  nextTimeOf(calendar, 0);
  return calendar;
}

/**
 * Validates an imported timer's `whileConnected` setting, and returns it as the lease that ties the
 * timer to a client's connection. Such a timer cannot repeat, and its input is limited in size.
 */
function leaseOf(
  { id, every, cron, whileConnected }: StateTimer,
  input: Uint8Array,
): TimerSetting["lease"] {
  if (whileConnected === undefined) return undefined;
  const what = `the timer ${id}`;
  const given: unknown = whileConnected;
  if (!isRecord(given) || typeof given["client"] !== "string") {
    throw refusal(what, "its whileConnected must be an object with the id of a client");
  }
  if (every !== undefined || cron !== undefined)
    throw refusal(what, "with whileConnected it fires once: leave out every and cron");
  if (input.length > timerInputBytesMax) {
    throw new DataError("too_large", what, `its input is above ${timerInputBytesMax} bytes`);
  }
  const { client, ...options } = whileConnected;
  return [client, graceOf(options)];
}

function demand(what: string, value: unknown, least: number): void {
  if (typeof value === "number" && value >= least) return;
  const wanted = `it must be a number of milliseconds from ${least}`;
  throw refusal(what, `${wanted}, got ${shownForNumber(value)}`);
}

function refusal(what: string, problem: string): DataError {
  return new DataError("invalid_argument", what, problem);
}
