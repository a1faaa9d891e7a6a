/**
 * Finds the instant that saved a key's previous change. States cannot be bisected, because one may
 * come back. So the search bisects the key's versions, which never do, and compares states only
 * between an instant and its parent.
 */
import { sameValue } from "../../../codec/same-value.ts";
import type { Shape } from "../../../definition/kinds.ts";
import { splitEntityName, type EntityName, type PartitionId } from "../../../model/ids.ts";
import { hybridTimeToMs } from "../../../model/time.ts";
import type { Value } from "../../../model/value.ts";
import { letOthersRun } from "../../../platform/pause.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { Entity } from "../../../state/entity.ts";
import { plainOf } from "../../../state/plain.ts";
import { rowsOf, tablesOf } from "../../../state/whole-tables.ts";
import type { Archive } from "../archive.ts";
import { clusterTimeOf, dateOf } from "../format/dating.ts";
import { instantNameOf, type Instant, type SavedObject } from "../format/instant.ts";
import { hasStateAt, readSettled, type Objects } from "./read-key.ts";
import { newestUpTo } from "./timeline.ts";

/** A search that has made progress pauses after reading this many instants, or after this time. */
const readsMax = 48;
const searchMsMax = 5_000;
/** The search first looks this far past a commit for the instant that saved it. */
const firstStepMs = 10_000;
const rowsAtOnce = 1_000;

export interface FoundChange {
  /** The time of the instant at which the search has ended. */
  readonly at: number;
  /**
   * `change`: that instant is the first with a new state. `oldest`: it is the oldest that is kept.
   * `nothing`: the search has paused, and can go on from there.
   */
  readonly found: "change" | "oldest" | "nothing";
}

/** The key at one instant. */
interface Sample {
  readonly instant: Instant;
  /** Is `undefined` if the key had no state. */
  readonly entity: Entity | undefined;
  /** If two samples have the same version, so have all between them. */
  readonly version: string;
  /** The likely `at` of the version's beginning. It only saves requests, and may be wrong. */
  readonly likelyAt: number;
}

export class ChangeSearch {
  readonly #runtime: Runtime;
  readonly #archive: Archive;
  readonly #name: EntityName;
  readonly #oldestAt: number;
  readonly #until: number;
  readonly #objects: Objects;
  #readCount = 0;

  /** @param oldestAt the `at` of the oldest instant that is kept */
  constructor(runtime: Runtime, archive: Archive, name: EntityName, oldestAt: number) {
    this.#runtime = runtime;
    this.#archive = archive;
    this.#name = name;
    this.#objects = objectsWith(name, archive);
    this.#oldestAt = oldestAt;
    this.#until = runtime.platform.clock.now() + searchMsMax;
  }

  /** Like `upTo`, without the given instant. */
  async before(key: string): Promise<FoundChange> {
    const instant = await this.#archive.readInstant(key);
    const parent = this.#parentOf(instant);
    return parent === undefined ? { at: dateOf(instant), found: "oldest" } : this.upTo(parent);
  }

  /** Finds the last change that this instant or an earlier one has saved. @throws DamagedObject */
  async upTo(key: string): Promise<FoundChange> {
    let sample = await this.#read(key);
    do {
      const first = await this.#firstOfVersion(sample);
      const at = dateOf(first.instant);
      const parent = this.#parentOf(first.instant);
      if (parent === undefined) return { at, found: "oldest" };
      sample = await this.#read(parent);
      if (await this.#differ(sample, first)) return { at, found: "change" };
    } while (!this.#isSpent);
    return { at: dateOf(sample.instant), found: "nothing" };
  }

  get #isSpent(): boolean {
    return this.#readCount >= readsMax || this.#runtime.platform.clock.now() >= this.#until;
  }

  #parentOf({ parent = "" }: Instant, after = this.#oldestAt - 1): string | undefined {
    return (instantNameOf(parent)?.at ?? -Infinity) > after ? parent : undefined;
  }

  /** Returns the earliest instant with a sample's version, or the earliest found in time. */
  async #firstOfVersion(sample: Sample): Promise<Sample> {
    let first = sample;
    // No instant up to `low` has the version.
    let low = this.#oldestAt - 1;
    let guess = Math.max(this.#oldestAt, Math.min(sample.likelyAt, sample.instant.at - 1));
    let stepMs = sample.likelyAt > low ? firstStepMs : Infinity;
    while (this.#parentOf(first.instant, low) !== undefined) {
      if (this.#isSpent && first !== sample) break;
      const name = await newestUpTo(this.#archive, guess);
      const other = name && name.at > low ? await this.#read(name.key) : undefined;
      if (other?.version === sample.version) first = other;
      else low = guess;
      guess = Math.min(low + stepMs, Math.floor((low + first.instant.at) / 2));
      stepMs *= 4;
    }
    return first;
  }

  async #read(key: string): Promise<Sample> {
    this.#readCount += 1;
    const name = this.#name;
    const partition = this.#runtime.partitions.partitionOf(name);
    const instant = await this.#archive.readInstant(key);
    const objects = { archive: this.#archive, own: this.#objects };
    const entity = await readSettled(objects, this.#runtime.partitions, instant, name);
    if (entity === undefined) {
      // This number rises if the key comes, is deleted and is forgotten.
      const version = `none ${instant.partitions[partition]!.newIncarnation}`;
      return { instant, entity, version, likelyAt: -Infinity };
    }
    const now = clusterTimeOf(instant);
    const expiredAt = entity.hasExpired(now) ? entity.expireAt! : 0;
    const changedAt = Math.max(hybridTimeToMs(entity.hybridTime), expiredAt);
    return {
      instant,
      entity: hasStateAt(entity, instant) ? entity : undefined,
      version: `${entity.digest} ${entity.hybridTime} ${expiredAt}`,
      likelyAt: Math.floor(changedAt + instant.at - now),
    };
  }

  async #differ({ entity: one }: Sample, { entity: other }: Sample): Promise<boolean> {
    if (one === undefined || other === undefined) return one !== other;
    const { registry, platform } = this.#runtime;
    const { shape } = registry.find(splitEntityName(this.#name).functionName);
    const others = valuesOf(other, shape);
    let count = 0;
    for (const value of valuesOf(one, shape)) {
      if (!sameValue(value, others.next().value)) return true;
      if (++count % rowsAtOnce === 0) await letOthersRun(platform);
    }
    return others.next().done !== true;
  }
}

/** Instants share most of their objects, so those that lack the key are read only once. */
function objectsWith(name: EntityName, archive: Archive): Objects {
  const lacking = new Set<string>();
  async function* blocksOf(object: SavedObject, partition: PartitionId) {
    if (lacking.has(object.key)) return undefined;
    let hasKey = false;
    for await (const records of await archive.openPartition(object, partition)) {
      hasKey ||= records.some((record) => record.name === name);
      yield records;
    }
    if (!hasKey) lacking.add(object.key);
    return undefined;
  }
  return { openPartition: (object, partition) => Promise.resolve(blocksOf(object, partition)) };
}

/** Yields a key's fields, and then the rows of its tables. */
function* valuesOf(entity: Entity, shape: Shape): Generator<Value, undefined> {
  yield plainOf(entity, shape) as Value;
  for (const [, table] of tablesOf(entity.contents).sort(([a], [b]) => (a < b ? -1 : 1)))
    yield* rowsOf(table);
}
