/**
 * Runs one query on many keys of this node. Each key gets an ordinary turn, so that schemas,
 * `migrate`, expiry, quarantine and metering apply. What is saved is the call around the turn, and
 * the encoding of its input and result.
 */
import { decodeValue } from "../../../codec/value-bytes.ts";
import { plainMetadata } from "../../../model/call-metadata.ts";
import { LatticeError } from "../../../model/error.ts";
import { limits } from "../../../model/limits.ts";
import type { Value } from "../../../model/value.ts";
import type { Timer } from "../../../platform/platform.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { NodeRequest, Requester, RequestName } from "../../../runtime/operations.ts";
import type { RegisteredFunction, Registry } from "../../../runtime/registry/registry.ts";
import type { EntityAddress } from "../../../runtime/turns/entity-address.ts";
import type { TurnOutcome } from "../../../runtime/turns/ports.ts";
import { plainCopy } from "../../../runtime/turns/plain-result.ts";
import type { PlainValues, TurnRequest } from "../../../runtime/turns/turn-request.ts";
import type { Turn } from "../../../runtime/turns/turn.ts";
import { copyOf } from "../../../state/drafts/copies.ts";
import type { Entity } from "../../../state/entity.ts";
import { valuesOf } from "../indexed-values.ts";
import { queryOf } from "../query-of.ts";
import { matches, type Query } from "../query/query.ts";

export const batchOperation: RequestName<Batch, readonly KeyOutcome[]> = "(queries)";
/** How many queries of a batch run at once. It bounds the work that a full page wastes. */
export const queriesAtOnce = 32;
/** How often unfinished queries are checked for a caller who has stopped waiting. */
const lookMs = 100;

export interface Batch {
  readonly keys: readonly string[];
  readonly query: string;
  /** The encoded input, empty if there is none. */
  readonly input: Uint8Array;
  readonly requester: Requester;
  /** The conditions by which the keys were found, if they were. */
  readonly where?: unknown;
}

export type KeyOutcome =
  | { readonly type: "ok"; readonly bytes: number; readonly result?: Value }
  /** The key no longer matches, so its query did not run. */
  | { readonly type: "gone" }
  | KeyFailure;

export interface KeyFailure extends Pick<LatticeError, "code" | "message" | "retryable"> {
  readonly type: "failed";
  readonly data?: unknown;
}

/** What the queries of a batch have in common. */
interface Shared extends Pick<TurnRequest, "operation" | "input" | "metadata" | "deadlineAt"> {
  readonly value: Value | undefined;
  readonly search: Query | undefined;
}

/** Returns the outcomes in the order of the keys, up to the one that fills a page or fails it. */
export async function runBatch(
  runtime: Runtime,
  request: NodeRequest<Batch>,
): Promise<KeyOutcome[]> {
  const { keys } = request.input;
  const shared = sharedOf(runtime, request);
  const outcomes: KeyOutcome[] = [];
  let bytes = 0;
  for (let count = queriesAtOnce; outcomes.length < keys.length;) {
    if (!request.isWanted()) throw new LatticeError("cancelled", "nobody waits for these queries");
    // Waiting costs a turn more than a short query does, so one key waits for the next slice alone.
    count = count > 1 && runtime.turns.mustWait ? 1 : queriesAtOnce;
    const some = keys.slice(outcomes.length, outcomes.length + count);
    for (const outcome of await runTogether(runtime, request, some, shared)) {
      outcomes.push(outcome);
      if (outcome.type === "ok") bytes += outcome.bytes;
      const hasFailed = outcome.type === "failed" && !outcome.retryable;
      if (hasFailed || bytes >= limits.clientPayloadBytesMax) return outcomes;
    }
  }
  return outcomes;
}

function sharedOf({ registry, platform }: Runtime, request: NodeRequest<Batch>): Shared {
  const { query, input, requester, where } = request.input;
  // During a deploy, the name may be that of a handler here.
  const registered = checkQuery(registry, request.functionName, query);
  return {
    operation: query,
    input,
    value: input.length === 0 ? undefined : decodeValue(input),
    metadata: { ...plainMetadata, ...requester },
    deadlineAt: platform.clock.now() + request.timeoutMs,
    search:
      where === undefined ? undefined : queryOf(registered, { type: "find", where, options: {} }),
  };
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

function runTogether(
  { turns, addresses, scheduler, platform }: Runtime,
  { functionName, isWanted }: NodeRequest,
  keys: readonly string[],
  shared: Shared,
): Promise<KeyOutcome[]> {
  return new Promise((resolve) => {
    let openCount = keys.length;
    let timer: Timer | undefined;
    const ended = (): void => {
      if (--openCount > 0) return;
      timer?.cancel();
      resolve(queries.map(({ outcome }) => outcome!));
    };
    const now = platform.clock.now();
    const queries = keys.map(
      (key) => new KeyQuery(addresses.of(functionName, key), shared, now, ended),
    );
    turns.meter.beginFrame();
    const submitted = queries.map((query) => turns.submit(query));
    turns.meter.endFrame();
    const look = (): void => {
      if (isWanted()) timer = scheduler.after(lookMs, look);
      else for (const turn of submitted) turn.cancel();
    };
    if (openCount > 0) look();
  });
}

/**
 * Skips the query of a page if its key has stopped matching since it was found. The conditions are
 * checked on the very state that the query would read, so no result contradicts them.
 */
export function skipUnlessMatching(turn: Turn, entity: Entity, { expiryNow }: Runtime): void {
  const { request } = turn;
  if (!(request instanceof KeyQuery) || request.search === undefined) return;
  const hasExpired = entity.expireAt !== undefined && entity.hasExpired(expiryNow());
  if (entity.stateBytes > 0 && !hasExpired && isMatching(turn, request.search)) return;
  request.outcome = { type: "gone" };
  turn.relayed = { from: turn.name, input: undefined };
}

function isMatching({ draft, operation, request }: Turn, search: Query): boolean {
  if (search.needs.length === 0) return true;
  try {
    return matches(search, {
      key: request.address.key,
      ...valuesOf(draft!, operation.function, search.needs),
    });
  } catch {
    // The index meets the same error, and reports the key as left out.
    return false;
  }
}

export function failureOf({ code, message, retryable, data }: LatticeError): KeyFailure {
  return { type: "failed", code, message, retryable, ...(data !== undefined && { data }) };
}

/** The request for one key's turn, which also receives its outcome. */
class KeyQuery implements TurnRequest, PlainValues {
  readonly address: EntityAddress;
  readonly operation: string;
  readonly input: Uint8Array;
  readonly metadata: TurnRequest["metadata"];
  readonly received = 0;
  readonly settled = 0;
  readonly retry = false;
  readonly degradedAllowed = false;
  readonly seen = undefined;
  readonly trigger = undefined;
  readonly arrivedAt: number;
  readonly deadlineAt: number;
  readonly plain: PlainValues = this;
  readonly search: Query | undefined;
  resultBytes = 0;
  outcome: KeyOutcome | undefined = undefined;
  readonly #value: Value | undefined;
  readonly #ended: () => void;

  constructor(address: EntityAddress, shared: Shared, now: number, ended: () => void) {
    this.address = address;
    this.operation = shared.operation;
    this.input = shared.input;
    this.metadata = shared.metadata;
    this.arrivedAt = now;
    this.deadlineAt = shared.deadlineAt;
    this.search = shared.search;
    this.#value = shared.value;
    this.#ended = ended;
  }

  copyInput(): Value {
    return copyOf(this.#value as Value);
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
    this.#ended();
  }
}
