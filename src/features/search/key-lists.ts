/** Keeps the sorted keys of recently listed functions, for the partitions that this node leads. */
import type { EntityName, PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { Reading } from "./function-index.ts";
import { visibleUntil } from "./partition-index.ts";
import { answerTo, pageLimit } from "./query/answer.ts";
import { KeyList } from "./query/key-list.ts";
import { shareOf } from "./query/page.ts";
import type { KeysQuery } from "./query/query.ts";
import { hasTag } from "./shares.ts";

/**
 * How long a function's sorted key list is kept. Maintaining it costs a lookup per commit, so it is
 * dropped and rebuilt on demand.
 */
const listKeptMs = 60_000;

export class KeyLists {
  readonly #runtime: Runtime;
  readonly #lists = new Map<string, Map<PartitionId, KeyList>>();

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  /** Discards a partition's lists. Call it when leadership changes or the copy is replaced. */
  reset(partition: PartitionId): void {
    for (const lists of this.#lists.values()) lists.delete(partition);
  }

  clear(): void {
    for (const lists of this.#lists.values()) lists.clear();
  }

  changed(partition: PartitionId, name: EntityName): void {
    if (this.#lists.size === 0) return;
    this.#lists
      .get(name.slice(0, name.indexOf("/")))
      ?.get(partition)
      ?.changed(name);
  }

  /** Lists the keys in those of the partitions that this node leads, and yields after each. */
  *read(
    functionName: string,
    query: KeysQuery,
    asked: readonly PartitionId[],
  ): Generator<void, Reading> {
    const { routes, expiryNow } = this.#runtime;
    const most = shareOf(pageLimit(query), hasTag(query.prefix) ? 1 : routes.partitionCount);
    const answer = answerTo(query);
    const left: PartitionId[] = [];
    const now = expiryNow();
    for (const partition of asked) {
      let list = this.#listOf(functionName, partition);
      // The partition may be lost or replaced during a pause.
      for (; list?.advance() === false; list = this.#listOf(functionName, partition)) yield;
      if (list === undefined) left.push(partition);
      else answer.add(list.page(query, most, now));
      yield;
    }
    return { part: answer.result(), left, isBuilding: false };
  }

  #listOf(functionName: string, partition: PartitionId): KeyList | undefined {
    const replica = this.#runtime.partitions.replica(partition);
    if (replica?.showsAll !== true) return undefined;
    let lists = this.#lists.get(functionName);
    if (lists === undefined) {
      this.#lists.set(functionName, (lists = new Map<PartitionId, KeyList>()));
      this.#runtime.scheduler.after(listKeptMs, () => this.#lists.delete(functionName));
    }
    const list =
      lists.get(partition) ??
      new KeyList(functionName, replica.entityNames(), (name) => visibleUntil(replica, name));
    lists.set(partition, list);
    return list;
  }
}
