/** Runs one node's part of a search, with pauses in which calls are served. */
import { holdsWords } from "../../definition/words.ts";
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { NodeRequest } from "../../runtime/operations.ts";
import type { ReadTag } from "../watch/tracking/requests.ts";
import { stepsOfWatches } from "../watch/tracking/steps.ts";
import type { FunctionIndex, Reading } from "./function-index.ts";
import type { Indexes } from "./indexes.ts";
import { answerTo, pageLimit } from "./query/answer.ts";
import { heldType, type ValueType } from "./query/expected-types.ts";
import { shareOf } from "./query/page.ts";
import { expectedTypesOf, type FindQuery, type Query, type TotalQuery } from "./query/query.ts";

/** How long a search waits here for a build, at most and as a share of its timeout. */
const buildWait = { maxMs: 1_000, share: 1 / 4, lookMs: 50 };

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
    request: NodeRequest,
    query: Query,
    partitions: readonly PartitionId[],
    tag: ReadTag = "",
  ): Promise<Scanned> {
    const { pacer, registry } = this.#runtime;
    const { functionName, isWanted } = request;
    if (
      this.#mustWait(functionName, query, partitions) &&
      !(await this.#built(request, query, partitions))
    ) {
      const { version } = registry.find(functionName).settings;
      return {
        version,
        types: [],
        part: answerTo(query).result(),
        left: partitions,
        isBuilding: true,
      };
    }
    const steps = this.#steps(functionName, query, partitions, tag);
    const next = (): IteratorResult<void, Scanned> =>
      isWanted()
        ? steps.next()
        : steps.throw(new LatticeError("cancelled", "nobody waits for this search"));
    if (tag !== "") return stepsOfWatches(this.#runtime, next);
    for (;;) {
      if (pacer.mustWait()) await pacer.wait(functionName);
      const step = next();
      if (step.done === true) return step.value;
    }
  }

  /** Searching each partition as soon as it is built would take the time that the others need. */
  #mustWait(functionName: string, query: Query, partitions: readonly PartitionId[]): boolean {
    const takesPart = query.type === "keys" || (query.type === "total" && query.partial);
    return !takesPart && this.#indexes.of(functionName)?.isBuilding(partitions) === true;
  }

  /** Waits a while for the build of these partitions, and resolves with whether it has ended. */
  async #built(
    { functionName, timeoutMs, isWanted }: NodeRequest,
    query: Query,
    partitions: readonly PartitionId[],
  ): Promise<boolean> {
    const { platform, scheduler } = this.#runtime;
    const untilAt = platform.clock.now() + Math.min(buildWait.maxMs, timeoutMs * buildWait.share);
    do {
      await pause(scheduler, buildWait.lookMs);
      if (!this.#mustWait(functionName, query, partitions)) return true;
    } while (platform.clock.now() < untilAt && isWanted());
    return false;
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
    const index = this.#indexFor(functionName, query);
    const { columns } = index.table;
    const reading = yield* index.read(this.#limited(query, partitions.length), partitions, tag);
    const types = expectedTypesOf(query).map((expected) =>
      heldType(expected, (name, type) => columns.get(name)!.holds(type)),
    );
    return { version, types, ...reading };
  }

  /** Returns a function's index, unless a deploy has removed a needed value or changed its kind. */
  #indexFor(functionName: string, query: FindQuery | TotalQuery): FunctionIndex {
    const { needs, conditions } = query;
    const names =
      query.type === "find" && query.order !== undefined ? [query.order, ...needs] : needs;
    const index = this.#indexes.of(functionName);
    const fits = (name: string): boolean =>
      index?.table.columns.has(name) === true &&
      holdsWords(index.registered.definition.index?.[name]) ===
        conditions.some((each) => each.name === name && each.term);
    if (index && names.every(fits)) return index;
    throw new LatticeError("unavailable", `the index of ${functionName} has changed`);
  }

  /** Any node may have all matches of a short page. Of a long one, each reads only its share. */
  #limited(query: FindQuery | TotalQuery, partitionCount: number): FindQuery | TotalQuery {
    if (query.type === "total" || query.limit <= limits.pageItemsMax) return query;
    const share = shareOf(pageLimit(query), this.#runtime.routes.partitionCount / partitionCount);
    return { ...query, limit: Math.max(limits.pageItemsMax, share) };
  }
}
