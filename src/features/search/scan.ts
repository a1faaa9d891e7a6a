/** Runs one node's part of a search, with pauses in which calls are served. */
import { holdsWords } from "../../definition/words.ts";
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import { limits } from "../../model/limits.ts";
import type { SeenPosition } from "../../model/log-position.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { NodeRequest } from "../../runtime/operations.ts";
import { openChangesFeature, type OpenChanges } from "../transactions/open-changes.ts";
import type { ReadTag } from "../watch/tracking/read-tags.ts";
import { stepsOfWatches } from "../watch/tracking/steps.ts";
import { doubtfulOf } from "./current.ts";
import type { FunctionIndex, Reading } from "./function-index.ts";
import type { Indexes } from "./indexes.ts";
import type { KeyLists } from "./key-lists.ts";
import { OpenMatches } from "./open-matches.ts";
import { answerTo, pageLimit } from "./query/answer.ts";
import { shareOf } from "./query/page.ts";
import type { FindQuery, Query, TotalQuery } from "./query/query.ts";
import { otherBoundType } from "./query/value-types.ts";
import { positionsOf } from "./sessions.ts";

/** How long a search waits here for a build or a transaction, at most and as a share of its timeout. */
const wait = { maxMs: 1_000, share: 1 / 4, lookMs: 50 };

export interface Scanned extends Reading {
  readonly version: number;
  /** For each of the search's conditions, whether it is a range, and the index holds the other type too. */
  readonly mayBeMistyped: readonly boolean[];
  /** Whether some partitions are `left` because of a transaction that has not ended. */
  readonly isUndecided?: boolean;
  /** In a session, the positions of the partitions that were read. */
  readonly seen?: readonly SeenPosition[];
}

/** What a node must know of whoever makes a search. */
export interface Searcher {
  readonly readTag?: ReadTag;
  /** Whether the search is made in a session. */
  readonly inSession?: boolean;
}

export class Scanner {
  readonly #runtime: Runtime;
  readonly #indexes: Indexes;
  readonly #lists: KeyLists;
  readonly #changes: OpenChanges;
  readonly #open: OpenMatches;

  constructor(runtime: Runtime, indexes: Indexes, lists: KeyLists) {
    this.#runtime = runtime;
    this.#indexes = indexes;
    this.#lists = lists;
    this.#changes = runtime.use(openChangesFeature).changes;
    this.#open = new OpenMatches(runtime, indexes, this.#changes);
  }

  /** Searches those of the partitions of which this node is still the primary, and leaves the others. */
  async scan(
    request: NodeRequest,
    query: Query,
    partitions: readonly PartitionId[],
    { readTag = "", inSession = false }: Searcher,
  ): Promise<Scanned> {
    const doubtful = await doubtfulOf(this.#runtime, request, partitions, inSession);
    if (doubtful.size === 0 && !inSession) return this.#scan(request, query, partitions, readTag);
    const sure = doubtful.size === 0 ? partitions : partitions.filter((one) => !doubtful.has(one));
    const scanned = await this.#scan(request, query, sure, readTag);
    const left = new Set([...scanned.left, ...doubtful]);
    const read = inSession ? sure.filter((one) => !left.has(one)) : undefined;
    return { ...scanned, left: [...left], ...(read && { seen: positionsOf(this.#runtime, read) }) };
  }

  async #scan(
    request: NodeRequest,
    query: Query,
    partitions: readonly PartitionId[],
    tag: ReadTag,
  ): Promise<Scanned> {
    const { registry } = this.#runtime;
    const { functionName } = request;
    if (query.type !== "keys") this.#indexes.noteSearch(functionName);
    if (query.type !== "keys" && registry.isProvisional)
      throw new LatticeError("unavailable", "a node has yet to load the deployed code");
    if (
      this.#mustWait(functionName, query, partitions) &&
      !(await this.#built(request, query, partitions))
    ) {
      const { version } = registry.find(functionName).settings;
      return {
        version,
        mayBeMistyped: [],
        part: answerTo(query).result(),
        left: partitions,
        isBuilding: true,
      };
    }
    const changes = this.#changes;
    while (!changes.isComplete) await this.#run(request, changes.catchUp(), tag);
    const read = (some: readonly PartitionId[]): Promise<Scanned> =>
      this.#run(request, this.#steps(functionName, query, some, tag), tag);
    // Later transactions cannot have led to this search, so steady ones do not starve it.
    const [open, epoch] = [changes.of(functionName), changes.epoch];
    const scanned = await read(partitions);
    if (open.length === 0 && epoch === changes.epoch) return scanned;
    const awaited = (
      await this.#run(request, this.#open.affecting(open, query, scanned), tag)
    ).filter(({ partition }) => partitions.includes(partition));
    if (awaited.length === 0 && epoch === changes.epoch) return scanned;
    await changes.whenOver(awaited, waitMsOf(request.timeoutMs));
    const undecided = new Set(awaited.filter((one) => !one.isOver).map((one) => one.partition));
    const isSure = (one: PartitionId): boolean =>
      !undecided.has(one) && !changes.isNewer(one, epoch);
    return readSure(partitions, isSure, read, undecided.size > 0);
  }

  async #run<T>(
    { functionName, isWanted }: NodeRequest,
    steps: Generator<void, T>,
    tag: ReadTag,
  ): Promise<T> {
    const { pacer } = this.#runtime;
    const next = (): IteratorResult<void, T> =>
      isWanted()
        ? steps.next()
        : steps.throw(
            new LatticeError("cancelled", "the caller is no longer waiting for this search"),
          );
    if (tag !== "") return stepsOfWatches(this.#runtime, next);
    for (;;) {
      if (pacer.mustWait()) await pacer.wait(functionName);
      const step = next();
      if (step.done === true) return step.value;
    }
  }

  /** Searching each partition as soon as it is built would take the time that the others need. */
  #mustWait(functionName: string, query: Query, partitions: readonly PartitionId[]): boolean {
    const takesPart = query.type === "keys" || query.partial;
    return !takesPart && this.#indexes.of(functionName)?.isBuilding(partitions) === true;
  }

  /** Waits a while for the build of these partitions, and resolves with whether it has ended. */
  async #built(
    { functionName, timeoutMs, isWanted }: NodeRequest,
    query: Query,
    partitions: readonly PartitionId[],
  ): Promise<boolean> {
    const { platform, scheduler } = this.#runtime;
    const untilAt = platform.clock.now() + waitMsOf(timeoutMs);
    do {
      await pause(scheduler, wait.lookMs);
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
        mayBeMistyped: [],
        ...(yield* this.#lists.read(functionName, query, partitions, tag)),
      };
    const index = this.#indexFor(functionName, query);
    const reading = yield* index.read(this.#limited(query, partitions.length), partitions, tag);
    const { columns } = index.rows.table.led;
    const mayBeMistyped = query.conditions.map(
      ({ name, boundType }) =>
        boundType !== undefined && columns.get(name)!.holds(otherBoundType[boundType]),
    );
    return { version, mayBeMistyped, ...reading };
  }

  /** Returns a function's index, unless a deploy has removed a needed value or changed its kind. */
  #indexFor(functionName: string, query: FindQuery | TotalQuery): FunctionIndex {
    const { needs, conditions } = query;
    const names =
      query.type === "find" && query.order !== undefined ? [query.order, ...needs] : needs;
    const index = this.#indexes.of(functionName);
    const fits = (name: string): boolean =>
      index?.rows.table.led.columns.has(name) === true &&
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

function waitMsOf(timeoutMs: number): number {
  return Math.min(wait.maxMs, timeoutMs * wait.share);
}

/** Reads the partitions whose open changes have all ended, and leaves the others for another request. */
async function readSure(
  partitions: readonly PartitionId[],
  isSure: (partition: PartitionId) => boolean,
  read: (some: readonly PartitionId[]) => Promise<Scanned>,
  isUndecided: boolean,
): Promise<Scanned> {
  for (;;) {
    const unsure = partitions.filter((partition) => !isSure(partition));
    const sure = unsure.length === 0 ? partitions : partitions.filter(isSure);
    const scanned = await read(sure);
    // A partition may have moved here again while the search paused.
    if (sure.every(isSure)) return { ...scanned, left: [...scanned.left, ...unsure], isUndecided };
  }
}
