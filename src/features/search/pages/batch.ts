/**
 * Runs one query on many keys of this node, as a series of turns: in one pass, without a call or a
 * promise for each key, but with schemas, `migrate`, expiry, quarantine and metering.
 */
import { decodeValue } from "../../../codec/value-bytes.ts";
import { plainMetadataWith } from "../../../model/call-metadata.ts";
import { LatticeError } from "../../../model/error.ts";
import { limits } from "../../../model/limits.ts";
import type { SeenPosition } from "../../../model/log-position.ts";
import type { Value } from "../../../model/value.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { NodeRequest, Requester, RequestName } from "../../../runtime/operations.ts";
import type { RegisteredFunction, Registry } from "../../../runtime/registry/registry.ts";
import type { EntityAddress } from "../../../runtime/turns/entity-address.ts";
import type { TurnOutcome } from "../../../runtime/turns/ports.ts";
import { plainCopy } from "../../../runtime/turns/plain-result.ts";
import type {
  PlainValues,
  QuerySeries,
  SubmittedTurn,
  TurnRequest,
} from "../../../runtime/turns/turn-request.ts";
import type { TransactionPart } from "../../../runtime/turns/transaction-part.ts";
import type { Turn } from "../../../runtime/turns/turn.ts";
import { copyOf } from "../../../model/copy-value.ts";
import type { Entity } from "../../../state/entity.ts";
import { valuesOf } from "../indexed-values.ts";
import type { Indexes } from "../indexes.ts";
import { queryOf } from "../query-of.ts";
import { matches, type Query } from "../query/query.ts";
import { dataToSend } from "../../../model/inner-refusal.ts";

export const batchOperation: RequestName<Batch, readonly KeyOutcome[]> = "(queries)";
/** How many queries of a batch may be unanswered at once. It bounds the work that a full page wastes. */
export const queriesAtOnce = 32;
/** How often unfinished queries are checked for a caller who has stopped waiting. */
const lookMs = 100;

export interface Batch {
  readonly keys: readonly string[];
  readonly query: string;
  /** The encoded input, empty if there is none. */
  readonly input: Uint8Array;
  readonly requester: Omit<Requester, "noteSeen" | "noteDegraded">;
  /** The conditions by which the keys were found, if they were. */
  readonly where?: unknown;
  /** For each key, the tag that replaces the requester's. */
  readonly readTags?: readonly string[];
}

export type KeyOutcome =
  | {
      readonly type: "ok";
      readonly bytes: number;
      readonly result?: Value;
      /** In a session, the positions that the result reflects. */
      readonly seen?: readonly SeenPosition[];
    }
  /** The key no longer matches, so its query did not run. */
  | { readonly type: "gone" }
  | KeyFailure;

export interface KeyFailure extends Pick<LatticeError, "code" | "message" | "retryable"> {
  readonly type: "failed";
  readonly data?: unknown;
}

/** The search by which the keys of a batch were found. */
export interface Origin {
  readonly search: Query;
  /** Whether this node has found its keys itself, and has committed nothing since. */
  readonly isCurrent: () => boolean;
}

/** Answers another node's request for a batch. */
export function answerBatch(runtime: Runtime, request: NodeRequest<Batch>): Promise<KeyOutcome[]> {
  const { functionName, input: batch } = request;
  const { keys, query, where } = batch;
  // During a deploy, the name may be that of a handler here.
  const registered = checkQuery(runtime.registry, functionName, query);
  const origin = originFrom(registered, where);
  const addresses = keys.map((key) => runtime.addresses.of(functionName, key));
  return new BatchRun(runtime, request, batch, origin).run(addresses);
}

export class BatchRun implements QuerySeries {
  readonly batch: Omit<Batch, "keys">;
  readonly origin: Origin | undefined;
  readonly input: Value | undefined;
  readonly metadata: TurnRequest["metadata"];
  readonly deadlineAt: number;
  readonly #runtime: Runtime;
  readonly #request: NodeRequest;
  readonly #queries: KeyQuery[] = [];
  #addresses: readonly EntityAddress[] = [];
  #waiting: SubmittedTurn[] = [];
  #arrivedAt: number;
  #openCount = 0;
  #bytes = 0;
  #hasFailed = false;
  #onAnswered: (() => void) | undefined = undefined;

  constructor(runtime: Runtime, request: NodeRequest, batch: BatchRun["batch"], origin?: Origin) {
    this.#runtime = runtime;
    this.#request = request;
    this.#arrivedAt = runtime.platform.clock.now();
    this.batch = batch;
    this.origin = origin;
    this.input = batch.input.length === 0 ? undefined : decodeValue(batch.input);
    this.metadata = metadataFor(batch.requester);
    this.deadlineAt = this.#arrivedAt + request.timeoutMs;
  }

  /** Returns the outcomes in the order of the keys, up to the one that fills a page or fails it. */
  async run(addresses: readonly EntityAddress[]): Promise<KeyOutcome[]> {
    const { turns, registry, platform } = this.#runtime;
    this.#addresses = addresses;
    for (let first = this.next(); first !== undefined; first = this.next()) {
      if (!this.#request.isWanted())
        throw new LatticeError("cancelled", "the caller is no longer waiting for these queries");
      // A deploy may have made the query a handler while this waited.
      checkQuery(registry, this.#request.functionName, this.batch.query);
      first.series = this;
      this.waits(turns.submit(first));
      if (this.#openCount === 0) continue;
      await this.#allAnswered();
      this.#arrivedAt = platform.clock.now();
    }
    return this.#outcomes();
  }

  next(): KeyQuery | undefined {
    const isFull = this.#hasFailed || this.#bytes >= limits.clientPayloadBytesMax;
    const at = this.#queries.length;
    if (isFull || at === this.#addresses.length || this.#openCount === queriesAtOnce)
      return undefined;
    const query = new KeyQuery(this.#addresses[at]!, this, this.#arrivedAt);
    const readTag = this.batch.readTags?.[at];
    if (readTag !== undefined) query.metadata = metadataFor({ ...this.batch.requester, readTag });
    this.#queries.push(query);
    this.#openCount += 1;
    return query;
  }

  waits(turn: SubmittedTurn): void {
    this.#waiting.push(turn);
  }

  answered(outcome: KeyOutcome): void {
    if (outcome.type === "ok") this.#bytes += outcome.bytes;
    else if (endsBatch(outcome)) this.#hasFailed = true;
    if (--this.#openCount > 0) return;
    this.#onAnswered?.();
    this.#onAnswered = undefined;
  }

  async #allAnswered(): Promise<void> {
    const look = (): void => {
      if (this.#request.isWanted()) timer = this.#runtime.scheduler.after(lookMs, look);
      else for (const turn of this.#waiting) turn.cancel();
    };
    let timer = this.#runtime.scheduler.after(lookMs, look);
    // The first query is answered before the rest of its series begins.
    while (this.#openCount > 0) await new Promise<void>((resolve) => (this.#onAnswered = resolve));
    timer.cancel();
    this.#waiting = [];
  }

  #outcomes(): KeyOutcome[] {
    const outcomes: KeyOutcome[] = [];
    let bytes = 0;
    for (const query of this.#queries) {
      const outcome = query.outcome!;
      outcomes.push(outcome);
      if (outcome.type === "ok") bytes += outcome.bytes;
      if (endsBatch(outcome) || bytes >= limits.clientPayloadBytesMax) break;
    }
    return outcomes;
  }
}

/** The metadata of a batch's queries. They do not know what a session has seen, so they must be fresh. */
export function metadataFor(requester: Batch["requester"]): TurnRequest["metadata"] {
  const { principal, chain, trace, readTag, inSession = false } = requester;
  const readFrom = inSession ? "linearizable" : "primary";
  return plainMetadataWith({ principal, chain, trace, readTag, inSession, readFrom });
}

/** Whether no further key is tried. An overloaded node would only refuse them one by one. */
function endsBatch(outcome: KeyOutcome): boolean {
  return outcome.type === "failed" && (!outcome.retryable || outcome.code === "overloaded");
}

/** Returns the function if it has this query. @throws LatticeError `not_found`, `invalid_argument` */
export function checkQuery(
  registry: Registry,
  functionName: string,
  query: string,
): RegisteredFunction {
  const operation = registry.operation(functionName, query);
  if (operation.isQuery) return operation.function;
  const what = `${query} of ${functionName} is a handler, and only a query can run on many keys`;
  throw new LatticeError("invalid_argument", `${what}: call it on each key`);
}

/**
 * Skips the query of a page if its key has stopped matching since it was found. The conditions are
 * checked on the very state that the query would read, so no result contradicts them.
 */
export function skipUnlessMatching(
  turn: Turn,
  entity: Entity,
  runtime: Runtime,
  indexes: Indexes,
): void {
  const { request, part } = turn;
  const origin = request instanceof KeyQuery ? request.origin : part && originOf(turn, part);
  if (origin !== undefined && !stillMatches(turn, entity, origin, { runtime, indexes })) skip(turn);
}

function stillMatches(
  turn: Turn,
  entity: Entity,
  origin: Origin,
  { runtime, indexes }: { readonly runtime: Runtime; readonly indexes: Indexes },
): boolean {
  const hasExpired = entity.expireAt !== undefined && entity.hasExpired(runtime.expiryNow());
  return entity.stateBytes > 0 && !hasExpired && isMatching(turn, origin, indexes);
}

function skip(turn: Turn): void {
  const { request, part } = turn;
  if (request instanceof KeyQuery) request.outcome = { type: "gone" };
  else if (part?.isRoot === false) part.skip();
  turn.relayed = { from: turn.name, input: undefined };
}

/** The search of the page whose query a transaction runs in this turn, if it does. */
function originOf({ operation }: Turn, part: TransactionPart): Origin | undefined {
  return part.isRoot ? undefined : originFrom(operation.function, part.where);
}

function originFrom(registered: RegisteredFunction, where: unknown): Origin | undefined {
  if (where === undefined) return undefined;
  const search = queryOf(registered, { type: "find", where, options: {} });
  return { search, isCurrent: () => false };
}

function isMatching(
  { draft, operation, request }: Turn,
  { search, isCurrent }: Origin,
  indexes: Indexes,
): boolean {
  if (search.needs.length === 0) return true;
  const { opened, key } = request.address;
  if (opened?.isServed === true && opened.pending === 0 && isCurrent()) return true;
  const former = () => indexes.of(operation.function.name)?.rows.table.get(key);
  const options = { former, names: search.needs, isWhole: true };
  return matches(search, { key, ...valuesOf(draft!, operation.function, options) });
}

export function failureOf(error: LatticeError): KeyFailure {
  const { code, message, retryable } = error;
  const data = dataToSend(error);
  return { type: "failed", code, message, retryable, ...(data !== undefined && { data }) };
}

/** The request for one key's turn, which also receives its outcome. */
export class KeyQuery implements TurnRequest, PlainValues {
  readonly address: EntityAddress;
  readonly operation: string;
  readonly input: Uint8Array;
  metadata: TurnRequest["metadata"];
  readonly received = 0;
  readonly settled = 0;
  readonly retry = false;
  readonly degradedAllowed = false;
  readonly seen = undefined;
  readonly trigger = undefined;
  readonly arrivedAt: number;
  readonly deadlineAt: number;
  readonly plain: PlainValues = this;
  readonly origin: Origin | undefined;
  series: QuerySeries | undefined = undefined;
  resultBytes = 0;
  outcome: KeyOutcome | undefined = undefined;
  readonly #run: BatchRun;

  constructor(address: EntityAddress, run: BatchRun, arrivedAt: number) {
    this.address = address;
    this.operation = run.batch.query;
    this.input = run.batch.input;
    this.metadata = run.metadata;
    this.arrivedAt = arrivedAt;
    this.deadlineAt = run.deadlineAt;
    this.origin = run.origin;
    this.#run = run;
  }

  get continuesSeries(): boolean {
    return this.series === undefined;
  }

  copyInput(): Value {
    return copyOf(this.#run.input as Value);
  }

  takeResult(result: Value, bytes: number): void {
    this.outcome = { type: "ok", result: plainCopy(result), bytes };
    this.resultBytes = bytes;
  }

  settle(outcome: TurnOutcome): void {
    // Only handlers have other outcomes than these two.
    if (outcome.type === "failed") this.outcome = failureOf(outcome.error);
    else if (outcome.type === "ok" && outcome.value.length > 0)
      this.outcome = {
        type: "ok",
        result: decodeValue(outcome.value),
        bytes: outcome.value.length,
      };
    else this.outcome ??= { type: "ok", bytes: 0 };
    if (outcome.type === "ok" && outcome.seen.length > 0 && this.outcome.type === "ok")
      this.outcome = { ...this.outcome, seen: outcome.seen };
    this.#run.answered(this.outcome);
  }
}
