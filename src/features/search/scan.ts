/** Runs one node's part of a search, with pauses in which calls are served. */
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { NodeRequest } from "../../runtime/operations.ts";
import type { ReadTag } from "../watch/tracking/requests.ts";
import type { FunctionIndex, Reading } from "./function-index.ts";
import type { Indexes } from "./indexes.ts";
import { pageLimit } from "./query/answer.ts";
import { heldType, type ValueType } from "./query/expected-types.ts";
import { shareOf } from "./query/page.ts";
import { expectedTypesOf, type FindQuery, type Query, type TotalQuery } from "./query/query.ts";

export interface Scanned extends Reading {
  readonly version: number;
  /**
   * For each value type that the search expects, the type that the node's index actually holds (see
   * `heldType`).
   */
  readonly types: readonly (ValueType | null)[];
}

export class Scanner {
  readonly #runtime: Runtime;
  readonly #indexes: Indexes;

  constructor(runtime: Runtime, indexes: Indexes) {
    this.#runtime = runtime;
    this.#indexes = indexes;
  }

  async scan(
    { functionName, isWanted }: NodeRequest,
    query: Query,
    partitions: readonly PartitionId[],
    tag: ReadTag = "",
  ): Promise<Scanned> {
    const { pacer } = this.#runtime;
    const steps = this.#steps(functionName, query, partitions, tag);
    for (;;) {
      if (pacer.mustWait()) await pacer.wait(functionName);
      const step = isWanted()
        ? steps.next()
        : steps.throw(new LatticeError("cancelled", "nobody waits for this search"));
      if (step.done === true) return step.value;
    }
  }

  *#steps(
    functionName: string,
    query: Query,
    partitions: readonly PartitionId[],
    tag: ReadTag,
  ): Generator<void, Scanned> {
    const { registry } = this.#runtime;
    const { version } = registry.find(functionName).settings;
    if (query.type === "keys")
      return {
        version,
        types: [],
        ...(yield* this.#indexes.keys(functionName, query, partitions)),
      };
    const names =
      query.type === "find" && query.order !== undefined
        ? [query.order, ...query.needs]
        : query.needs;
    const index = this.#indexWith(functionName, names);
    const { columns } = index.table;
    const reading = yield* index.read(this.#limited(query, partitions.length), partitions, tag);
    const types = expectedTypesOf(query).map((expected) =>
      heldType(expected, (name, type) => columns.get(name)!.holds(type)),
    );
    return { version, types, ...reading };
  }

  /** Returns a function's index, unless a deploy has taken values from it since the search began. */
  #indexWith(functionName: string, names: readonly string[]): FunctionIndex {
    const index = this.#indexes.of(functionName);
    if (index && names.every((name) => index.table.columns.has(name))) return index;
    throw new LatticeError("unavailable", `the index of ${functionName} has changed`);
  }

  /** Any node may have all matches of a short page. Of a long one, each reads only its share. */
  #limited(query: FindQuery | TotalQuery, partitionCount: number): FindQuery | TotalQuery {
    if (query.type === "total" || query.limit <= limits.pageItemsMax) return query;
    const share = shareOf(pageLimit(query), this.#runtime.routes.partitionCount / partitionCount);
    return { ...query, limit: Math.max(limits.pageItemsMax, share) };
  }
}
