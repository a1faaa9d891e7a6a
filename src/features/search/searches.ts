/**
 * Runs searches across the cluster: queries each partition's primary, retries partitions that have
 * moved or are not ready, and merges the results. Each partition is counted once, whichever node
 * answers for it.
 */
import type { IndexValue, LeftOut, SearchInput, Total } from "../../definition/search.ts";
import { LatticeError } from "../../model/error.ts";
import type { PartitionId } from "../../model/ids.ts";
import { pause } from "../../platform/pause.ts";
import type { Runtime } from "../../runtime/feature.ts";
import type { NodeRequest, RequestName } from "../../runtime/operations.ts";
import { watchFeature } from "../watch/feature.ts";
import { answerTo, TotalMerger, type Part } from "./query/answer.ts";
import type { Condition } from "./query/conditions.ts";
import { addLeftOut } from "./query/left-out.ts";
import type { Page } from "./query/page.ts";
import type { FindQuery, Query, TotalQuery } from "./query/query.ts";
import type { Row } from "./query/row.ts";
import type { Subtotal } from "./query/sums.ts";
import { isWord, otherBoundType, type BoundType } from "./query/value-types.ts";
import type { Indexes } from "./indexes.ts";
import type { KeyLists } from "./key-lists.ts";
import { queryOf } from "./query-of.ts";
import { incomplete, wrongBound } from "./refusals.ts";
import { Scanner, type Scanned, type Searcher } from "./scan.ts";
import { searchedPositionsMax } from "./sessions.ts";
import { hasTag, Shares, type Share } from "./shares.ts";

/** The answer is `null` if the node does not know the digest. */
export const scanOperation: RequestName<Scan, Scanned | null> = "(scan)";
/** The pause before missing partitions are asked for again. For a watch, it doubles each time. */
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
const finalCodes = ["too_large", "failed_precondition"];
/** The ranges that hold all values of a type. */
const allOfType = { number: { gte: -Number.MAX_VALUE }, string: { prefix: "" } };

interface Scan extends Searcher {
  readonly search: unknown;
  /** The partitions to search, or their digest (see `Share`). */
  readonly partitions: readonly PartitionId[] | string;
}

interface Gathering {
  readonly request: NodeRequest;
  readonly query: Query;
  /** The answers so far. No partition is in two of them. */
  readonly answers: Scanned[];
  missing: readonly PartitionId[];
  /** The last known reason why partitions are missing from the result. */
  problem: string;
}

export class Searches {
  readonly #runtime: Runtime;
  readonly #scanner: Scanner;
  readonly #shares: Shares;

  constructor(runtime: Runtime, indexes: Indexes, lists: KeyLists) {
    this.#runtime = runtime;
    this.#scanner = new Scanner(runtime, indexes, lists);
    this.#shares = new Shares(runtime.routes);
  }

  /** @param query the request's input, if the caller has parsed it already */
  async search(
    request: NodeRequest,
    query = queryOf(this.#runtime.registry.find(request.functionName), request.input),
  ): Promise<Part | Total<IndexValue>> {
    if (query.type === "total") return this.#total(request, query);
    if (query.type === "find" && query.offset > 0) return this.#skip(request, query);
    return this.#pageOf(await this.#gather(request, query));
  }

  /** Answers another node's request for this node's part of a search. */
  async scan(request: NodeRequest<Scan>): Promise<Scanned | null> {
    const { search, partitions: asked } = request.input;
    const query = queryOf(this.#runtime.registry.find(request.functionName), search);
    const partitions =
      typeof asked === "string"
        ? this.#shares.all.find(({ digest }) => digest === asked)?.partitions
        : asked;
    if (partitions === undefined) return null;
    const scanned = await this.#scanner.scan(request, query, partitions, request.input);
    // Merging cuts the page to a size that can be sent.
    return query.type === "find" ? { ...scanned, part: merged(query, [scanned]) } : scanned;
  }

  async #total(request: NodeRequest, query: TotalQuery): Promise<Total<IndexValue>> {
    const at = Math.floor(this.#runtime.clusterNow());
    const { answers, missing } = await this.#gather(request, query);
    this.#noteSeen(request, answers, []);
    const [all, grouped] = [new TotalMerger(), new TotalMerger()];
    for (const { part, overall } of answers) {
      all.add(overall ?? (part as Subtotal[]));
      if (query.by !== undefined) grouped.add(part as Subtotal[]);
    }
    const versions = [...new Set(answers.map(({ version }) => version))].sort(rising);
    const groups = grouped.sums.groups();
    return { ...all.sums.overall(), groups, at, missing, versions, ...leftOutOf(answers) };
  }

  /** A node that has all matches skips an offset by itself. Otherwise they are merged and dropped. */
  async #skip(request: NodeRequest, query: FindQuery): Promise<Part> {
    const shares = this.#sharesOf(request, query);
    if (shares.length === 1) {
      const gathering: Gathering = { request, query, answers: [], missing: [], problem: "" };
      await this.#round(gathering, shares, request.timeoutMs * timeShare);
      if (gathering.missing.length === 0) return this.#pageOf(await this.#checked(gathering));
    }
    const input = request.input as SearchInput;
    let { after, offset } = query;
    const next = (changes?: object): Promise<Page<Row>> => {
      const options = { ...input.options, ...(after && { after }), offset: 0, ...changes };
      return this.search({ ...request, input: { ...input, options } }) as Promise<Page<Row>>;
    };
    while (offset > 0) {
      const { items, hasMore } = await next({ limit: offset, count: false, brief: true });
      after = items.at(-1) ?? after;
      offset -= items.length;
      if (!hasMore) return { ...(await next({ limit: 1 })), items: [], hasMore };
    }
    return next();
  }

  #pageOf(gathering: Gathering): Part {
    const page = pageOf(gathering);
    this.#noteSeen(gathering.request, gathering.answers, (page as Page<Row | string>).items);
    return page;
  }

  /** Adds the searched partitions to a session, or if they are too many, those of the keys that it is shown. */
  #noteSeen(
    request: NodeRequest,
    answers: readonly Scanned[],
    items: readonly (Row | string)[],
  ): void {
    const noteSeen = request.requester?.noteSeen;
    if (noteSeen === undefined) return;
    const seen = answers.flatMap((answer) => answer.seen ?? []);
    if (seen.length <= searchedPositionsMax) return noteSeen(seen);
    const partitionOf = (item: Row | string): PartitionId =>
      this.#runtime.partitions.partitionOf(
        `${request.functionName}/${typeof item === "string" ? item : item.key}`,
      );
    const shown = new Set(items.map(partitionOf));
    noteSeen(seen.filter(({ partition }) => shown.has(partition)));
  }

  #sharesOf({ functionName }: NodeRequest, { prefix }: Query): readonly Share[] {
    if (!hasTag(prefix)) return this.#shares.all;
    return this.#shares.of([this.#runtime.partitions.partitionOf(`${functionName}/${prefix}`)]);
  }

  async #gather(request: NodeRequest, query: Query): Promise<Gathering> {
    const gathering = await this.#rounds(request, query, this.#sharesOf(request, query));
    const readTag = request.requester?.readTag;
    // No node reports when a partition returns.
    if (readTag && gathering.missing.length > 0)
      this.#runtime.use(watchFeature).interests.fireLater(readTag);
    return this.#checked(gathering);
  }

  /** Fails unless the answers are the whole result, or the caller takes a part. */
  #checked(gathering: Gathering): Gathering | Promise<Gathering> {
    const { query, answers, missing } = gathering;
    const mistyped = query.conditions.filter((_, at) =>
      answers.some(({ mayBeMistyped }) => mayBeMistyped[at]),
    );
    if (mistyped.length === 0 || missing.length > 0) return checkWhole(gathering);
    return this.#checkBounds(gathering, mistyped).then(() => checkWhole(gathering));
  }

  /**
   * Refuses bounds of which the index holds only the other type. Keys that the rest of the search rules
   * out do not count, since they may be another customer's.
   */
  async #checkBounds({ request, query }: Gathering, mistyped: readonly Condition[]): Promise<void> {
    const rest = Object.entries(query.where as object).filter(
      ([name]) => !mistyped.some((one) => one.name === name),
    );
    for (const condition of mistyped) {
      const { name, boundType } = condition;
      const firstWith = async (range: object) => {
        const where = { ...Object.fromEntries(rest), [name]: range };
        return (await this.#first(request, where, query.prefix))?.values[name];
      };
      const isPrefix = "prefix" in (query.where as Record<string, object>)[name]!;
      const holds = async (type: BoundType): Promise<boolean> => {
        const held = await firstWith(allOfType[type]);
        // One word, such as "" or "none", may stand for a missing number.
        if (isPrefix || !isWord(held)) return held !== undefined;
        return (await firstWith({ prefix: "", ne: held })) !== undefined;
      };
      if ((await holds(boundType!)) || !(await holds(otherBoundType[boundType!]))) continue;
      throw wrongBound(request.functionName, condition);
    }
  }

  /** Returns any match of some conditions, without the checks of a caller's search. */
  async #first(request: NodeRequest, where: object, prefix: string): Promise<Row | undefined> {
    const input = { type: "find", where, options: { prefix, limit: 1 } };
    const query = queryOf(this.#runtime.registry.find(request.functionName), input);
    const found = await this.#rounds({ ...request, input }, query, this.#sharesOf(request, query));
    return (merged(query, found.answers) as Page<Row>).items[0];
  }

  async #rounds(request: NodeRequest, query: Query, first: readonly Share[]): Promise<Gathering> {
    const { clock } = this.#runtime.platform;
    const isPartial = query.partial;
    const waitMs = request.timeoutMs * timeShare;
    const until = clock.now() + Math.min(patienceMs, waitMs);
    const gathering: Gathering = { request, query, answers: [], missing: [], problem: "" };
    let pauseMs = againMs;
    for (let shares = first; ; shares = this.#shares.of(gathering.missing)) {
      await this.#round(gathering, shares, isPartial ? until - clock.now() : waitMs);
      if (gathering.missing.length === 0) return gathering;
      if (clock.now() + pauseMs >= until || !request.isWanted()) break;
      await pause(this.#runtime.scheduler, pauseMs);
      if (request.requester?.readTag) pauseMs *= 2;
    }
    if (isPartial) return gathering;
    throw unanswered(gathering);
  }

  async #round(gathering: Gathering, shares: readonly Share[], timeoutMs: number): Promise<void> {
    gathering.problem = "no majority of the owners is reachable";
    const left = await Promise.all(shares.map((share) => this.#ask(gathering, share, timeoutMs)));
    gathering.missing = left.some(({ length }) => length > 0) ? left.flat().sort(rising) : [];
  }

  /** Gets a node's answer for its share, and returns the partitions that are still missing. */
  async #ask(
    gathering: Gathering,
    share: Share,
    timeoutMs: number,
  ): Promise<readonly PartitionId[]> {
    const { request, query } = gathering;
    const { node, partitions } = share;
    if (node === "") return partitions;
    try {
      const scanned = await (node === this.#runtime.self
        ? this.#scanner.scan(request, query, partitions, request.requester ?? {})
        : this.#send(request, share, timeoutMs));
      return take(gathering, share, scanned);
    } catch (error) {
      // Other errors are retried: during a deploy, a node may lack the function or an indexed
      // value.
      if (!(error instanceof LatticeError) || finalCodes.includes(error.code)) throw error;
      gathering.problem = error.message;
      return partitions;
    }
  }

  async #send(
    request: NodeRequest,
    { node, partitions, digest }: Share,
    timeoutMs: number,
  ): Promise<Scanned> {
    const { requests, routes } = this.#runtime;
    const isWanted = (): boolean =>
      request.isWanted() && partitions.some((partition) => routes.primaryOf(partition) === node);
    const options = { functionName: request.functionName, timeoutMs, isWanted };
    const { readTag, inSession } = request.requester ?? {};
    const scan = {
      search: request.input,
      ...(readTag && { readTag }),
      ...(inSession && { inSession }),
    };
    const ask = (asked: Scan["partitions"]): Promise<Scanned | null> =>
      requests.ask(node, scanOperation, { partitions: asked, ...scan }, options);
    const scanned = digest === undefined ? null : await ask(digest);
    return scanned ?? (await ask(partitions))!;
  }
}

/** Adds a node's answer to the others, and returns the partitions that it does not cover. */
function take(
  gathering: Gathering,
  { node, partitions }: Share,
  scanned: Scanned,
): readonly PartitionId[] {
  const { left, isBuilding, isUndecided } = scanned;
  if (left.length < partitions.length) gathering.answers.push(scanned);
  if (isBuilding) gathering.problem = `${node} is building the index`;
  else if (isUndecided === true)
    gathering.problem = `on ${node}, a transaction that may change the result has not ended`;
  return left;
}

function checkWhole(gathering: Gathering): Gathering {
  const { request, query, answers } = gathering;
  const leftOut = query.partial ? undefined : leftOutOf(answers)?.leftOut;
  if (leftOut === undefined) return gathering;
  throw incomplete(request.functionName, leftOut, !isOfFunction(request));
}

/** Whether a handler, query or task makes the search, rather than a client. */
export function isOfFunction({ requester }: Pick<NodeRequest, "requester">): boolean {
  return requester !== undefined && requester.chain.length > 0;
}

function merged(query: Query, answers: readonly Scanned[]): Part {
  const answer = answerTo(query);
  for (const { part } of answers) answer.add(part);
  return answer.result();
}

function pageOf({ query, answers, missing }: Gathering): Part {
  const count = answers.reduce((sum, answer) => sum + (answer.count ?? 0), 0);
  const counted = query.type === "find" && query.count ? { count } : undefined;
  return Object.assign(
    merged(query, answers),
    counted,
    leftOutOf(answers),
    missing.length > 0 && { missing },
  );
}

function leftOutOf(answers: readonly Scanned[]): { readonly leftOut: LeftOut } | undefined {
  const leftOut = answers.map((answer) => answer.leftOut).reduce(addLeftOut, undefined);
  return leftOut && { leftOut };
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
