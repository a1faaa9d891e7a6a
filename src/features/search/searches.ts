/**
 * Runs searches across the cluster: queries each partition's primary, retries partitions that have
 * moved or are not ready, and merges the results. Each partition is counted once, whichever node
 * answers for it.
 */
import type { IndexValue, LeftOut, Total } from "../../definition/search.ts";
import { LatticeError } from "../../model/error.ts";
import type { NodeId, PartitionId } from "../../model/ids.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { NodeRequest, RequestName } from "../../runtime/operations.ts";
import { answerTo, TotalMerger, type Answer, type Part } from "./query/answer.ts";
import { checkTypes, heldType, type ValueType } from "./query/expected-types.ts";
import { addLeftOut } from "./query/left-out.ts";
import { expectedTypesOf, type Query } from "./query/query.ts";
import type { Indexes } from "./indexes.ts";
import { queryOf } from "./query-of.ts";

export const scanOperation: RequestName<Scan, Scanned> = "(scan)";
const againMs = 100;
/**
 * How long a search retries unanswered partitions before it fails, so that the caller can try
 * another node.
 */
const patienceMs = 2_000;
/**
 * The share of the caller's timeout that a search may spend waiting, so that the caller gets the
 * reason for a failure rather than a timeout.
 */
const timeShare = 0.5;
const retryAfterMs = 500;
const partitionsNamedMax = 8;

interface Scan {
  readonly search: unknown;
  readonly partitions: readonly PartitionId[];
}

export interface Scanned {
  readonly part: Part;
  /** The requested partitions that this result does not cover. */
  readonly left: readonly PartitionId[];
  readonly isBuilding: boolean;
  readonly version: number;
  /**
   * For each value type that the search expects, the type that the node's index actually holds (see
   * `heldType`). Older nodes omit it.
   */
  readonly types?: readonly (ValueType | null)[];
  /** The keys that the result leaves out. Older nodes do not report them. */
  readonly leftOut?: LeftOut;
}

interface Gathering {
  readonly request: NodeRequest;
  readonly answer: Answer;
  readonly versions: Set<number>;
  readonly types: Scanned["types"][];
  missing: readonly PartitionId[];
  leftOut?: LeftOut | undefined;
  /** The last known reason why partitions are missing from the result. */
  problem: string;
}

export class Searches {
  readonly #runtime: Runtime;
  readonly #indexes: Indexes;

  constructor(runtime: Runtime, indexes: Indexes) {
    this.#runtime = runtime;
    this.#indexes = indexes;
  }

  async search(request: NodeRequest): Promise<Part | Total<IndexValue>> {
    const { registry, clusterNow } = this.#runtime;
    const query = queryOf(registry.find(request.functionName), request.input);
    if (query.type !== "total") {
      const gathering = await this.#gather(request, answerTo(query), false);
      checkFit(query, gathering);
      const { answer, leftOut } = gathering;
      return Object.assign(answer.result(), leftOut && { leftOut });
    }
    const at = Math.floor(clusterNow());
    const answer = new TotalMerger();
    const gathering = await this.#gather(request, answer, query.partial);
    checkFit(query, gathering);
    const { missing, leftOut } = gathering;
    const versions = [...gathering.versions].sort(rising);
    const groups = query.by === undefined ? [] : answer.sums.groups();
    return { ...answer.sums.overall(), groups, at, missing, versions, ...(leftOut && { leftOut }) };
  }

  async #gather(request: NodeRequest, answer: Answer, isPartial: boolean): Promise<Gathering> {
    const { platform, routes } = this.#runtime;
    const { clock } = platform;
    const waitMs = Math.min(patienceMs, request.timeoutMs * timeShare);
    const until = clock.now() + waitMs;
    const missing = Array.from({ length: routes.partitionCount }, (_, partition) => partition);
    const versions = new Set<number>();
    const gathering: Gathering = { request, answer, versions, types: [], missing, problem: "" };
    for (;;) {
      await this.#round(gathering, isPartial ? until - clock.now() : request.timeoutMs * timeShare);
      if (gathering.missing.length === 0) return gathering;
      if (clock.now() + againMs >= until || !request.isWanted()) break;
      await this.#pause(againMs);
    }
    if (isPartial) return gathering;
    throw unanswered(gathering);
  }

  async #round(gathering: Gathering, timeoutMs: number): Promise<void> {
    const byNode = new Map<NodeId, PartitionId[]>();
    for (const partition of gathering.missing) {
      const node = this.#runtime.routes.primaryOf(partition);
      const partitions = byNode.get(node);
      if (partitions === undefined) byNode.set(node, [partition]);
      else partitions.push(partition);
    }
    gathering.problem = "no majority of the owners is reachable";
    const asked = [...byNode].map(([node, own]) => this.#ask(gathering, node, own, timeoutMs));
    gathering.missing = (await Promise.all(asked)).flat().sort(rising);
  }

  /**
   * Asks a node to scan partitions, merges its result, and returns the partitions that are still
   * missing.
   */
  async #ask(
    gathering: Gathering,
    node: NodeId,
    partitions: readonly PartitionId[],
    timeoutMs: number,
  ): Promise<readonly PartitionId[]> {
    const { requests, routes } = this.#runtime;
    const { request, answer, versions } = gathering;
    if (node === "") return partitions;
    const input: Scan = { search: request.input, partitions };
    const isWanted = (): boolean =>
      request.isWanted() && partitions.some((partition) => routes.primaryOf(partition) === node);
    const options = { functionName: request.functionName, timeoutMs, isWanted };
    try {
      const scanned = await requests.ask(node, scanOperation, input, options);
      const { part, left, isBuilding, version, types } = scanned;
      answer.add(part);
      gathering.leftOut = addLeftOut(gathering.leftOut, scanned.leftOut);
      gathering.types.push(types);
      if (left.length < partitions.length) versions.add(version);
      if (isBuilding) gathering.problem = `${node} is building the index`;
      return left;
    } catch (error) {
      // Other errors are retried: during a deploy, a node may lack the function or an indexed
      // value.
      if (!(error instanceof LatticeError) || error.code === "too_large") throw error;
      gathering.problem = error.message;
      return partitions;
    }
  }

  /** Runs a search on the requested partitions of this node, and returns the partial result. */
  async scan({ functionName, input, isWanted }: NodeRequest<Scan>): Promise<Scanned> {
    const { registry, platform, pacer, expiryNow } = this.#runtime;
    const { search, partitions } = input;
    const registered = registry.find(functionName);
    const query = queryOf(registered, search);
    const answer = answerTo(query);
    const left: PartitionId[] = [];
    let isBuilding = false;
    let leftOut: LeftOut | undefined;
    const now = expiryNow();
    // The scan yields first, so that requests to other nodes go out and all nodes work in parallel.
    await new Promise<void>((resolve) => platform.timers.afterPoll(resolve));
    for (const partition of partitions) {
      if (pacer.mustWait()) await pacer.wait(functionName);
      if (!isWanted()) throw new LatticeError("cancelled", "nobody waits for this search");
      const found = this.#indexes.read(registered, partition, query, now);
      if (typeof found === "object") {
        answer.add(found.part);
        leftOut = addLeftOut(leftOut, found.leftOut);
      } else left.push(partition);
      isBuilding ||= found === "building";
    }
    const types = expectedTypesOf(query).map((expected) =>
      heldType(expected, (name, type) => this.#indexes.holds(registered, name, type)),
    );
    const { version } = registered.settings;
    return { part: answer.result(), left, isBuilding, version, types, ...(leftOut && { leftOut }) };
  }

  #pause(delayMs: number): Promise<void> {
    return new Promise((resolve) => void this.#runtime.scheduler.after(delayMs, resolve));
  }
}

/**
 * Checks that the value types that a query expects match those in the index. The check is skipped
 * unless every partition has reported its types.
 */
function checkFit(query: Query, { types, missing }: Gathering): void {
  if (missing.length > 0 || !types.every((told) => told !== undefined)) return;
  checkTypes(query.type, expectedTypesOf(query), types);
}

function unanswered({ request: { functionName }, missing, problem }: Gathering): LatticeError {
  const more = missing.length - partitionsNamedMax;
  const named = missing.slice(0, partitionsNamedMax).join(", ");
  const which = more > 0 ? `${named} and ${more} more` : named;
  const message = `partitions ${which} of ${functionName} cannot be searched now: ${problem}`;
  return new LatticeError("unavailable", message, { retryAfterMs, data: { missing } });
}

function rising(a: number, b: number): number {
  return a - b;
}
