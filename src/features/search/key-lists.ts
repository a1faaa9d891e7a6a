/** Keeps the sorted keys of recently listed functions, for the partitions that this node leads. */
import { splitEntityName, type EntityName, type PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { ReadTag } from "../watch/tracking/read-tags.ts";
import type { Reading } from "./function-index.ts";
import { visibleUntil } from "./partition-index.ts";
import { answerTo, pageLimit } from "./query/answer.ts";
import { KeyList } from "./query/key-list.ts";
import { shareOf, type Page } from "./query/page.ts";
import type { KeysQuery } from "./query/query.ts";
import type { Row } from "./query/row.ts";
import { hasTag } from "./shares.ts";
import { TrackedSearches } from "./tracked-searches.ts";

/**
 * How long a function's sorted key list is kept. Maintaining it costs a lookup per commit, so it is
 * dropped and rebuilt on demand, unless a watched query depends on it.
 */
const listKeptMs = 60_000;

export class KeyLists {
  readonly #runtime: Runtime;
  readonly #functions = new Map<string, FunctionLists>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** The listings that watched queries have made, for each function. */
  get tracked(): TrackedSearches[] {
    return Array.from(this.#functions.values(), ({ tracked }) => tracked);
  }

  of(functionName: string): FunctionLists | undefined {
    return this.#functions.get(functionName);
  }

  /** Discards a partition's lists. Call it when leadership changes or the copy is replaced. */
  reset(partition: PartitionId): void {
    for (const { lists } of this.#functions.values()) lists.delete(partition);
  }

  clear(): void {
    for (const { lists } of this.#functions.values()) lists.clear();
  }

  changed(partition: PartitionId, name: EntityName): void {
    if (this.#functions.size === 0) return;
    this.of(name.slice(0, name.indexOf("/")))?.changed(partition, name);
  }

  /** Lists the keys in those of the partitions that this node leads, and yields after each. */
  *read(
    functionName: string,
    query: KeysQuery,
    asked: readonly PartitionId[],
    tag: ReadTag,
  ): Generator<void, Reading> {
    const { routes, expiryNow } = this.#runtime;
    const most = shareOf(pageLimit(query), hasTag(query.prefix) ? 1 : routes.partitionCount);
    const answer = answerTo(query);
    const left: PartitionId[] = [];
    const now = expiryNow();
    // The interest comes first, because a partition that has been read may change during a pause.
    const tracked = tag === "" ? undefined : this.#kept(functionName).tracked;
    const interest = tracked?.add(tag, { query, until: undefined });
    for (const partition of asked) {
      let list = this.#listOf(functionName, partition);
      // The partition may be lost or replaced during a pause.
      for (; list?.advance() === false; list = this.#listOf(functionName, partition)) yield;
      if (list === undefined) left.push(partition);
      else answer.add(list.page(query, most, now));
      yield;
    }
    const part = answer.result() as Page<string>;
    // What lies behind a full page is either not wanted, or has the interest of the next page.
    const isFull = part.hasMore || part.items.length === query.limit;
    if (interest && isFull) interest.until = rowOf(part.items.at(-1)!);
    // A list that has only now been built may have keys that expire.
    tracked?.changed();
    return { part, left, isBuilding: false };
  }

  #listOf(functionName: string, partition: PartitionId): KeyList | undefined {
    const replica = this.#runtime.partitions.replica(partition);
    if (replica?.showsAll !== true) return undefined;
    return this.#kept(functionName).lists.getOrInsertComputed(
      partition,
      () => new KeyList(functionName, replica.entityNames(), (name) => visibleUntil(replica, name)),
    );
  }

  #kept(functionName: string): FunctionLists {
    return this.#functions.getOrInsertComputed(functionName, () => {
      this.#dropLater(functionName);
      return new FunctionLists(this.#runtime);
    });
  }

  #dropLater(functionName: string): void {
    this.#runtime.scheduler.after(listKeptMs, () => {
      if (this.of(functionName)!.tracked.isEmpty) this.#functions.delete(functionName);
      else this.#dropLater(functionName);
    });
  }
}

/** One function's lists, which tell the watched queries that have read them when a key comes or goes. */
class FunctionLists {
  readonly lists = new Map<PartitionId, KeyList>();
  readonly tracked: TrackedSearches;
  readonly #runtime: Runtime;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
    this.tracked = new TrackedSearches(runtime, this);
  }

  get nextExpiryAt(): number {
    return this.lists.values().reduce((at, list) => Math.min(at, list.nextExpiryAt), Infinity);
  }

  changed(partition: PartitionId, name: EntityName): void {
    const list = this.lists.get(partition);
    if (list === undefined) return;
    if (this.tracked.isEmpty) return list.changed(name);
    const now = this.#runtime.expiryNow();
    // The change may erase an expiry that has not been reported yet.
    this.#touch(list.takeExpired(now));
    const [wasShown, expiryAt] = [list.shows(name, now), list.nextExpiryAt];
    list.changed(name);
    if (list.shows(name, now) !== wasShown) this.#touch([splitEntityName(name).key]);
    if (list.nextExpiryAt < expiryAt) this.tracked.changed();
  }

  *catchUp(): Generator<void, void> {
    for (const list of this.lists.values()) {
      const expired = list.takeExpired(this.#runtime.expiryNow());
      this.#touch(expired);
      if (expired.length > 0) yield;
    }
  }

  #touch(keys: readonly string[]): void {
    this.tracked.touch(keys.map(rowOf));
  }
}

function rowOf(key: string): Row {
  return { key, values: {} };
}
