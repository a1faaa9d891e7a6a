/**
 * Reads a partition while calls go on, in the order of the names, so that a reader who was interrupted
 * can go on behind the last key that it has. With a cut, each key is as it was at that instant. Without
 * one it is as it is when its turn comes, at whichever node leads the partition, and what was answered
 * before this began is in it.
 */
import { decodeValue } from "../../codec/value-bytes.ts";
import { LatticeError } from "../../model/error.ts";
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import { hybridTimeToMs } from "../../model/time.ts";
import type { Platform } from "../../platform/platform.ts";
import type { Entity } from "../../state/entity.ts";
import { writtenOf } from "../../state/plain.ts";
import type { EntityTimer } from "../../state/envelope/timers.ts";
import { loadedYjs, loadYjs } from "../../state/yjs.ts";
import type { Registry } from "../../runtime/registry/registry.ts";
import type { Runtime } from "../../runtime/feature.ts";
import { codeFunction } from "../deploy/code-store.ts";
import { cutEntryOf } from "./cut-entry.ts";
import type { HeldCuts } from "./held-cuts.ts";
import { restorableImageOf } from "./key-size.ts";
import type { AnyEntry, ImageEntry, StateEntry, StateTimer } from "./state-entry.ts";

export interface ReadOptions {
  /** Only keys of these functions; `undefined`: of all. */
  readonly functions: readonly string[] | undefined;
  /** Only names behind this one; "" for all. */
  readonly after: EntityName;
  /** What people read, or what backups keep. */
  readonly form: "values" | "images";
  /** The id of a cut of which this node holds the partition; its keys come as images. */
  readonly cut?: string | undefined;
}

/** The parts of a node that this needs. */
export interface Reading {
  readonly platform: Pick<Platform, "clock" | "timers">;
  readonly partitions: Runtime["partitions"];
  readonly cuts: Pick<HeldCuts, "partOf" | "release">;
  readonly registry: Registry;
  /** The cluster's time, in milliseconds since the epoch. */
  readonly now: () => number;
}

/** After so many keys, or bytes of state, others have their turn. */
const sliceCount = 128;
const sliceBytes = 32 * 1024;
const commitPollMs = 5;
/** A partition that commits nothing for so long has no majority. */
const commitPatienceMs = 10_000;

/**
 * @throws LatticeError `not_owner` if this node does not lead the partition, or no longer; with a cut,
 *   as `HeldCuts.partOf` does
 */
export async function* readPartition(
  reading: Reading,
  partition: PartitionId,
  { functions, after, form, cut }: ReadOptions,
): AsyncGenerator<readonly AnyEntry[]> {
  const source =
    cut === undefined ? await present(reading, partition, form) : frozen(reading, partition, cut);
  const isWanted = (name: EntityName): boolean =>
    name > after && (functions?.includes(splitEntityName(name).functionName) ?? true);
  let slice: AnyEntry[] = [];
  let bytes = 0;
  for (const name of [...source.names].filter(isWanted).sort()) {
    const entity = source.glance(name);
    if (entity === undefined) continue;
    if (source.needsYjs && entity.documentsIfAny !== undefined) await withYjs();
    const entry = source.entryOf(entity);
    if (entry !== undefined) slice.push(entry);
    bytes += entity.byteSize;
    if (slice.length < sliceCount && bytes < sliceBytes) continue;
    yield slice;
    slice = [];
    bytes = 0;
    await new Promise<void>((resolve) => {
      reading.platform.timers.afterPoll(resolve);
    });
  }
  yield slice;
  if (cut !== undefined) reading.cuts.release(cut, partition);
}

interface Source {
  readonly names: Iterable<EntityName>;
  readonly needsYjs: boolean;
  readonly glance: (name: EntityName) => Entity | undefined;
  readonly entryOf: (entity: Entity) => AnyEntry | undefined;
}

async function present(
  reading: Reading,
  partition: PartitionId,
  form: ReadOptions["form"],
): Promise<Source> {
  await committed(reading, partition);
  return {
    names: leader(reading, partition).entityNames(),
    needsYjs: form === "values",
    glance: (name) => leader(reading, partition).glance(name),
    entryOf: (entity) => {
      if (holdsNothing(entity)) return undefined;
      return form === "images" ? imageOf(entity) : entryOf(entity, reading);
    },
  };
}

function frozen({ cuts }: Reading, partition: PartitionId, cut: string): Source {
  const { copy, watermark } = cuts.partOf(cut, partition);
  return {
    names: copy.names(),
    needsYjs: false,
    // Looked up each time: once it is released, it shows the present.
    glance: (name) => cuts.partOf(cut, partition).copy.glance(name),
    entryOf: (entity) => cutEntryOf(entity, watermark),
  };
}

/** A node that does not know a function has not needed it for its texts. */
async function withYjs(): Promise<void> {
  if (loadedYjs() === undefined) await loadYjs();
}

/** Waits until what this leader holds now is committed: a new one has to find out first. */
async function committed(reading: Reading, partition: PartitionId): Promise<void> {
  const { clock, timers } = reading.platform;
  const until = clock.now() + commitPatienceMs;
  const { position = 0 } = leader(reading, partition).progress ?? {};
  while ((leader(reading, partition).progress?.committed ?? 0) <= position) {
    if (clock.now() > until) {
      const message = `partition ${partition} cannot be read: too few of its owners answer`;
      throw new LatticeError("unavailable", message);
    }
    await new Promise<void>((resolve) => {
      timers.after(commitPollMs, resolve);
    });
  }
}

function leader({ partitions }: Reading, partition: PartitionId) {
  const replica = partitions.replica(partition);
  if (replica?.serving === "primary") return replica;
  const message = `partition ${partition} is not led here: ask the node that leads it`;
  throw new LatticeError("not_owner", message);
}

/** It was deleted, or never written: calls may be all that it remembers. */
function holdsNothing({ stateBytes, outbox }: Entity): boolean {
  return stateBytes === 0 && outbox.entries.length === 0;
}

function entryOf(entity: Entity, { registry, now }: Reading): StateEntry | undefined {
  const { functionName, key } = splitEntityName(entity.name);
  const shape = registry.has(functionName) ? registry.find(functionName).shape : undefined;
  if (shape === undefined && functionName === codeFunction) return undefined;
  const state = writtenOf(entity, shape);
  const { timers, expireAt } = entity;
  if (Object.keys(state).length + timers.length === 0 && expireAt === undefined) return undefined;
  // Nobody sees any more what has expired.
  if (entity.hasExpired(now())) return undefined;
  return {
    function: functionName,
    key,
    state,
    ...(timers.length === 0 ? {} : { timers: timers.map(timerOf) }),
    ...(expireAt === undefined ? {} : { expiresAt: expireAt }),
    changedAt: hybridTimeToMs(entity.hybridTime),
  };
}

function timerOf({ id, operation, at, every, input, principal, lease }: EntityTimer): StateTimer {
  return {
    id,
    handler: operation,
    at,
    ...(every === undefined ? {} : { every }),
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
