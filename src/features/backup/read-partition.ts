/**
 * Reads a partition without blocking calls. Keys come in name order, so an interrupted reader can
 * resume after its last key. If a backup snapshot (a cut) is given, keys are read from it.
 * Otherwise each key is read at the primary in its current state, which includes every call
 * answered before the read began.
 */
import { decodeValue } from "../../codec/value-bytes.ts";
import type { Shape } from "../../definition/kinds.ts";
import { repetitionOptions } from "../../definition/timers.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import { sortInSteps } from "../../model/sort-in-steps.ts";
import { letOthersRun, pause, withPauses } from "../../platform/pause.ts";
import type { Platform } from "../../platform/platform.ts";
import { asCell } from "../../state/crdt/dict-node.ts";
import { versionField } from "../../state/crdt/field-tag.ts";
import { versionIn } from "../../state/envelope/code-version.ts";
import { Entity } from "../../state/entity.ts";
import { hasIntent, intentOf } from "../../state/envelope/ledger.ts";
import { stateShape } from "../../state/drafts/state-shape.ts";
import { storedOtherwise } from "../../state/other-kinds.ts";
import { writtenOf } from "../../state/plain.ts";
import { ifCommitted } from "../../state/settled.ts";
import type { EntityTimer } from "../../state/envelope/timers.ts";
import { tablesOf } from "../../state/whole-tables.ts";
import { hasUndeclaredInRecords } from "../../state/undeclared-fields.ts";
import { loadedYjs, loadYjs } from "../../state/yjs.ts";
import type { RegisteredFunction, Registry } from "../../runtime/registry/registry.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { codeFunction } from "../deploy/code-store.ts";
import { cursorFunction } from "../search/cursor-keys/key-store.ts";
import { claimKeyOf, hasClaims, plainClaimsOf } from "../unique/claims.ts";
import { checkWhole, cutEntryOf } from "./cut-entry.ts";
import type { HeldCuts } from "./held-cuts.ts";
import { restorableImageOf } from "./key-size.ts";
import { omissionsOf } from "./omissions.ts";
import type { AnyEntry, ImageEntry, LazyEntry, StateTimer } from "./state-entry.ts";
import { exportedRows } from "./table-rows.ts";

export interface ReadOptions {
  /** The functions whose keys are read, or `undefined` for all. */
  readonly functions: readonly string[] | undefined;
  /** Only names that sort after this one are read. "" reads all. */
  readonly after: EntityName;
  /** Whether to return readable values, for exports, or encoded entities, for backups. */
  readonly form: "values" | "images";
  /** The id of the snapshot to read, which this node must hold. */
  readonly cut?: string | undefined;
  /** Receives the partly written keys, which are then left out. Otherwise such a key fails the read. */
  readonly skip?: (name: EntityName) => void;
  /**
   * Is told what an export leaves out of a key, before the batch in which the key has its place.
   * A key may have no entry there, such as a deleted one whose sends are pending.
   */
  readonly omit?: ((name: EntityName, kinds: readonly string[]) => void) | undefined;
}

/** The parts of a node that `readPartition` needs. */
export interface Reading {
  readonly platform: Pick<Platform, "clock" | "timers">;
  readonly partitions: Runtime["partitions"];
  readonly cuts: Pick<HeldCuts, "partOf" | "isDecided" | "release">;
  readonly hooks: Pick<Runtime["hooks"], "transactor">;
  readonly registry: Registry;
  readonly expiryNow: Runtime["expiryNow"];
}

/** Reading yields to the event loop after this many keys, or after `sliceBytes` of state. */
const sliceCount = 128;
const sliceBytes = 32 * 1024;
const commitPollMs = 5;
/** A partition that commits nothing for this long is assumed to have no majority. */
const commitPatienceMs = 10_000;

/**
 * Yields the keys of a partition in batches, in name order.
 * @throws LatticeError `not_owner` if this node does not lead the partition; when reading a backup
 *   snapshot (`cut`), the errors of `HeldCuts.partOf`
 */
export async function* readPartition(
  reading: Reading,
  partition: PartitionId,
  { functions, after, form, cut, skip, omit }: ReadOptions,
): AsyncGenerator<readonly AnyEntry[]> {
  const source = await sourceOf(reading, partition, { form, cut, omit, functions });
  // Claim keys are made anew when their holders are written.
  const claimKeys = claimKeyOf("");
  const isWanted = (name: EntityName): boolean =>
    name > after &&
    !name.startsWith(claimKeys) &&
    (functions?.includes(splitEntityName(name).functionName) ?? true);
  let slice: AnyEntry[] = [];
  let bytes = 0;
  const sorting = sortInSteps([...source.names], isWanted);
  for (const name of await withPauses(sorting, () => letOthersRun(reading.platform))) {
    let entity = source.glance(name);
    if (mustWait(entity, form)) {
      const isDecided = await prepare(reading, entity!, cut);
      // The object may have changed meanwhile.
      entity = source.glance(name);
      if (isDecided) entity = ifCommitted(entity!);
    }
    if (entity === undefined) continue;
    if (skip !== undefined && entity.isReserved) {
      // The keys before it go first, since a reader resumes after the last name that it has seen.
      yield slice.splice(0);
      skip(name);
      continue;
    }
    const entry = source.entryOf(entity);
    if (entry !== undefined) slice.push(entry);
    bytes += entity.byteSize;
    if (slice.length < sliceCount && bytes < sliceBytes) continue;
    yield slice;
    slice = [];
    bytes = 0;
    await letOthersRun(reading.platform);
  }
  yield slice;
  source.end?.();
}

function mustWait(entity: Entity | undefined, form: ReadOptions["form"]): boolean {
  if (entity === undefined || form === "images") return false;
  return hasIntent(entity) || entity.documentsIfAny !== undefined;
}

/** Fetches what the export of a key needs. Returns whether it has an intent that counts in the cut `id`. */
async function prepare(
  { cuts }: Reading,
  entity: Entity,
  id: string | undefined,
): Promise<boolean> {
  const intent = intentOf(entity);
  // A node that lacks a function's definition may hold its documents without having loaded Yjs.
  if (entity.documentsIfAny !== undefined && loadedYjs() === undefined) await loadYjs();
  if (id === undefined || intent === undefined) return false;
  return cuts.isDecided({ id, root: intent.decider, attempt: intent.attempt });
}

interface Source {
  readonly names: Iterable<EntityName>;
  readonly glance: (name: EntityName) => Entity | undefined;
  readonly entryOf: (entity: Entity) => AnyEntry | undefined;
  readonly end?: () => void;
}

function sourceOf(
  reading: Reading,
  partition: PartitionId,
  { cut, ...options }: Pick<ReadOptions, "form" | "cut" | "omit" | "functions">,
): Source | Promise<Source> {
  return cut === undefined
    ? present(reading, partition, options)
    : frozen(reading, partition, cut, options);
}

async function present(
  reading: Reading,
  partition: PartitionId,
  { form, omit, functions }: Pick<ReadOptions, "form" | "omit" | "functions">,
): Promise<Source> {
  await committed(reading, partition);
  const undecided = await undecidedIn(reading, partition, functions, omit !== undefined);
  const omitUndecided: typeof omit = (name, kinds) => {
    const all = new Set([...kinds, ...(undecided.has(name) ? ["transactions"] : [])]);
    if (all.size > 0) omit!(name, [...all]);
  };
  const glance = (name: EntityName) => leader(reading, partition).glance(name);
  const names = leader(reading, partition).entityNames();
  const unborn = [...undecided].filter((name) => glance(name) === undefined);
  return {
    names: unborn.length === 0 ? names : new Set([...names, ...unborn]),
    glance: (name) => glance(name) ?? (undecided.has(name) ? Entity.create(name) : undefined),
    entryOf: (entity) => {
      if (form === "values") return exported(entity, reading, omit && omitUndecided);
      return holdsNothing(entity) ? undefined : imageOf(entity);
    },
  };
}

/**
 * Waits for the open transactions of a partition, because they may have been answered. Returns the keys of
 * those that stay undecided, if the reader can be told of them.
 */
async function undecidedIn(
  { hooks: { transactor } }: Reading,
  partition: PartitionId,
  functions: ReadOptions["functions"],
  mayOmit: boolean,
): Promise<ReadonlySet<EntityName>> {
  try {
    await transactor?.settle(
      partition,
      functions?.map((name) => `${name}/`),
    );
    return new Set();
  } catch (error) {
    if (!mayOmit) throw error;
    return new Set(transactor!.outcomesIn(partition).map(({ name }) => name));
  }
}

function frozen(
  { cuts, registry, expiryNow }: Reading,
  partition: PartitionId,
  cut: string,
  { form, omit }: Pick<ReadOptions, "form" | "omit">,
): Source {
  const { copy, watermark, frozenAt } = cuts.partOf(cut, partition);
  const then = { registry, expiryNow: () => frozenAt };
  // An intent that is left belongs to a transaction that had not committed.
  const omitLeft: typeof omit = (name, all) => {
    const kinds = all.filter((kind) => kind !== "transactions");
    if (kinds.length > 0) omit!(name, kinds);
  };
  return {
    names: copy.names(),
    // The copy is looked up each time, because a released copy would show the current state.
    glance: (name) => cuts.partOf(cut, partition).copy.glance(name),
    entryOf: (entity) =>
      form === "values"
        ? exported(entity, then, omit && omitLeft)
        : cutEntryOf(entity, watermark, expiryNow()),
    end: () => {
      // The export of another partition may yet ask for a decision of this one.
      if (form === "images") cuts.release(cut, partition);
    },
  };
}

function exported(
  entity: Entity,
  services: Pick<Reading, "registry" | "expiryNow">,
  omit: ReadOptions["omit"],
): LazyEntry | undefined {
  omit?.(entity.name, omissionsOf(entity, services));
  return holdsNothing(entity) ? undefined : entryOf(entity, services);
}

/**
 * Waits until everything that this primary holds now is committed. A new primary does not know at
 * first whether the state that it inherited is committed.
 */
async function committed(reading: Reading, partition: PartitionId): Promise<void> {
  const { clock, timers } = reading.platform;
  const until = clock.now() + commitPatienceMs;
  const { position = 0 } = leader(reading, partition).progress ?? {};
  while ((leader(reading, partition).progress?.committed ?? 0) <= position) {
    if (clock.now() > until) {
      const message = `partition ${partition} cannot be read: too few of its owners answer`;
      throw new LatticeError("unavailable", message);
    }
    await pause(timers, commitPollMs);
  }
}

function leader({ partitions }: Reading, partition: PartitionId) {
  const replica = partitions.replica(partition);
  if (replica?.serving === "primary") return replica;
  const message = `this node is not the primary of partition ${partition}: ask its primary`;
  throw new LatticeError("not_owner", message);
}

/**
 * Whether the entity has neither state nor pending sends. It may still have deduplication records.
 */
function holdsNothing({ stateBytes, outbox }: Entity): boolean {
  return stateBytes === 0 && outbox.entries.length === 0;
}

/** Returns an entity as an export shows it, or `undefined` if it holds nothing or has expired. */
export function entryOf(
  entity: Entity,
  { registry, expiryNow }: Pick<Reading, "registry" | "expiryNow">,
): LazyEntry | undefined {
  checkWhole(entity);
  const { functionName, key } = splitEntityName(entity.name);
  const definition = registry.has(functionName) ? registry.find(functionName) : undefined;
  const shape = definition?.shape;
  if (shape === undefined && [codeFunction, cursorFunction].includes(functionName))
    return undefined;
  const state = writtenOf(entity, shape);
  const hidden = hiddenIn(entity);
  if (Object.keys(state).length + Object.keys(hidden).length === 0) return undefined;
  if (entity.hasExpired(expiryNow())) return undefined;
  return {
    function: functionName,
    key,
    ...versionOf(entity, definition),
    state,
    ...tablesIn(entity, shape),
    ...hidden,
    changedAt: hybridTimeToMs(entity.hybridTime),
  };
}

/** The hidden fields that an export shows. */
function hiddenIn(entity: Entity): Pick<LazyEntry, "claims" | "timers" | "expiresAt"> {
  const { timers, expireAt } = entity;
  return {
    ...(hasClaims(entity) && { claims: plainClaimsOf(entity) }),
    ...(timers.length === 0 ? {} : { timers: timers.map(timerOf) }),
    ...(expireAt === undefined ? {} : { expiresAt: Math.ceil(expireAt) }),
  };
}

/**
 * The version of an exported state. After a rollback, an export lacks the fields that only the newer
 * code declares. It then has the running version, so that `migrate` fills them again.
 */
function versionOf(
  entity: Entity,
  definition: RegisteredFunction | undefined,
): Pick<LazyEntry, "version"> {
  let version = versionIn(asCell(entity.contents.get(versionField)), entity.context, 0);
  if (definition !== undefined && version > definition.code.version) {
    const stored = Object.keys(writtenOf(entity, undefined));
    const { shape, code } = definition;
    if (stored.some((name) => !(name in shape)) || hasUndeclaredInRecords(entity, shape))
      version = code.version;
  }
  return version > 1 ? { version } : {};
}

/** The rows of the tables that `shape` declares, or of all tables if the function is not defined. */
function tablesIn(entity: Entity, shape: Shape | undefined): Pick<LazyEntry, "rows"> {
  const tables = tablesOf(entity.contents)
    .map(([field, table]) => [field.slice(field.indexOf("/") + 1), exportedRows(table)] as const)
    .filter(([name]) => shape === undefined || isTableOf(entity, shape, name));
  return tables.length === 0 ? {} : { rows: Object.fromEntries(tables) };
}

/** Whether an export shows a stored table: it is declared, or the field of that name holds nothing else. */
function isTableOf(entity: Entity, shape: Shape, name: string): boolean {
  const field = stateShape(shape).fields.find((one) => one.name === name);
  return field !== undefined && (storedOtherwise(entity, field) ?? field).kind.kind === "table";
}

function timerOf({ id, operation, at, every, input, principal, lease }: EntityTimer): StateTimer {
  return {
    id,
    handler: operation,
    at,
    ...repetitionOptions(every),
    ...(input.length === 0 ? {} : { input: decodeValue(input) }),
    ...(principal === undefined ? {} : { principal }),
    ...(lease === undefined ? {} : { whileConnected: { client: lease[0], graceMs: lease[1] } }),
  };
}

function imageOf(entity: Entity): ImageEntry {
  const { functionName, key } = splitEntityName(entity.name);
  const { length } = entity.outbox.entries;
  const entry = { function: functionName, key, image: restorableImageOf(entity) };
  return length === 0 ? entry : { ...entry, pendingSends: length };
}
