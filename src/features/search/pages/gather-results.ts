/** Runs one query on keys anywhere in the cluster, with one request for each of their primaries. */
import { LatticeError } from "../../../model/error.ts";
import type { NodeId } from "../../../model/ids.ts";
import { limits } from "../../../model/limits.ts";
import type { Value } from "../../../model/value.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { NodeRequest } from "../../../runtime/operations.ts";
import type { EntityAddress } from "../../../runtime/turns/entity-address.ts";
import { plainBytes, resultOf } from "../../../runtime/turns/plain-result.ts";
import { withoutStack } from "../../../runtime/turns/turn-failures.ts";
import { copyOf } from "../../../model/copy-value.ts";
import { isDivisible } from "../../watch/tracking/read-tags.ts";
import {
  batchOperation,
  BatchRun,
  failureOf,
  metadataFor,
  queriesAtOnce,
  type Batch,
  type KeyFailure,
  type KeyOutcome,
  type Origin,
} from "./batch.ts";
import { ReusedKeys } from "./reused-keys.ts";
import { detailsOfData } from "../../../model/inner-refusal.ts";

export interface Results {
  readonly items: { readonly key: string; readonly result?: Value }[];
  /** How many of the keys, from the first on, the items cover. The others did not fit. */
  keyCount: number;
}

/** The read of one key, which is shared by all places where the key is listed. */
interface KeyRead {
  readonly address: EntityAddress;
  outcome: KeyOutcome | undefined;
  /** Whether an item has the result, so that further items need copies. */
  isTaken: boolean;
}

interface Gathering {
  readonly request: NodeRequest;
  readonly batch: Omit<Batch, "keys">;
  readonly origin: Origin | undefined;
}

/** What an item adds to a page besides its key and result. */
const itemBytes = 16;

/**
 * Returns as many results as fit into a page, and at least one.
 * @throws LatticeError the failure of the first key that has one
 */
export async function gatherResults(
  runtime: Runtime,
  gathering: Gathering,
  keys: readonly string[],
): Promise<Results> {
  const reused = isDivisible(gathering.batch.requester.readTag)
    ? await ReusedKeys.among(runtime, gathering, keys)
    : undefined;
  const [reads, answered] = beginReads(runtime, gathering, keys, reused);
  await answered;
  if (reused) for (const { address, outcome } of new Set(reads)) reused.keep(address.key, outcome);
  // A page is retried as a whole instead, because a single call cannot check its conditions.
  if (gathering.origin === undefined && reads.some(isUnserved))
    await callUnserved(runtime, gathering, [...new Set(reads)].filter(isUnserved));
  gathering.request.requester?.noteSeen?.(
    reads.flatMap(({ outcome }) => (outcome?.type === "ok" ? (outcome.seen ?? []) : [])),
  );
  return resultsOf(reads);
}

/**
 * Asks each primary for its keys. This is not `async`, so that a waiting page does not keep the maps:
 * under overload, what pages keep decides how long garbage collections pause.
 */
function beginReads(
  runtime: Runtime,
  gathering: Gathering,
  keys: readonly string[],
  reused: ReusedKeys | undefined,
): [KeyRead[], Promise<unknown>] {
  const { routes, addresses } = runtime;
  const { functionName } = gathering.request;
  // A search finds each key only once.
  const byKey = gathering.origin ? undefined : new Map<string, KeyRead>();
  const byNode = new Map<NodeId, KeyRead[]>();
  const reads = keys.map((key) => {
    const earlier = byKey?.get(key);
    if (earlier !== undefined) return earlier;
    const address = addresses.of(functionName, key);
    const read = { address, outcome: reused?.outcomeOf(key), isTaken: false };
    byKey?.set(key, read);
    if (read.outcome !== undefined) return read;
    const node = routes.primaryOf(address.partition);
    if (byNode.get(node)?.push(read) === undefined) byNode.set(node, [read]);
    return read;
  });
  const asked: Promise<void>[] = [];
  byNode.forEach((own, node) => {
    const readTags = reused?.tagsOf(own.map(({ address }) => address.key));
    const tagged = readTags ? { ...gathering, batch: { ...gathering.batch, readTags } } : gathering;
    asked.push(readAt(runtime, tagged, node, own));
  });
  return [reads, asked.length === 1 ? asked[0]! : Promise.all(asked)];
}

/** Has a node run the query, and gives the reads their outcomes. */
async function readAt(
  runtime: Runtime,
  gathering: Gathering,
  node: NodeId,
  reads: readonly KeyRead[],
): Promise<void> {
  const { request, batch, origin } = gathering;
  const addresses = reads.map(({ address }) => address);
  try {
    const outcomes = await (node === runtime.self
      ? new BatchRun(runtime, request, batch, origin).run(addresses)
      : askNode(runtime, gathering, node, addresses));
    outcomes.forEach((outcome, at) => (reads[at]!.outcome = outcome));
  } catch (error) {
    if (!(error instanceof LatticeError)) throw error;
    // The request was valid here, so the node is out of reach or runs other code during a deploy.
    const failure = failureOf(new LatticeError("unavailable", error.message));
    for (const read of reads) read.outcome = failure;
  }
}

function askNode(
  { requests, routes }: Runtime,
  { request, batch }: Gathering,
  node: NodeId,
  addresses: readonly EntityAddress[],
): Promise<readonly KeyOutcome[]> {
  if (node === "") throw new LatticeError("unavailable", "its partition has no primary");
  const { functionName, timeoutMs } = request;
  const isWanted = (): boolean =>
    request.isWanted() && addresses.some(({ partition }) => routes.primaryOf(partition) === node);
  const keys = addresses.map(({ key }) => key);
  return requests.ask(
    node,
    batchOperation,
    { keys, ...batch },
    { functionName, timeoutMs, isWanted },
  );
}

function isUnserved({ outcome }: KeyRead): boolean {
  return outcome?.type === "failed" && outcome.retryable;
}

/**
 * Makes ordinary calls for the first keys that their node could not serve. Calls follow a key that
 * has moved, and know what to do in a split. The remaining keys are left to the next request.
 */
async function callUnserved(
  runtime: Runtime,
  gathering: Gathering,
  unserved: readonly KeyRead[],
): Promise<void> {
  for (const read of unserved) read.outcome = undefined;
  if (!gathering.request.isWanted()) return;
  const calls = unserved.slice(0, queriesAtOnce).map(async (read) => {
    read.outcome = await call(runtime, gathering, read.address.key);
  });
  await Promise.all(calls);
}

function call({ calls }: Runtime, { request, batch }: Gathering, key: string): Promise<KeyOutcome> {
  const { functionName, timeoutMs } = request;
  const { query: operation, input, requester } = batch;
  const metadata = metadataFor(requester);
  const rest = { isForced: false, signal: undefined, noteSeen: request.requester?.noteSeen };
  return new Promise((resolve) => {
    calls.ask({ functionName, key, operation, input, metadata, timeoutMs, ...rest }, (end) => {
      if (end.type === "failed") return resolve(failureOf(end.error));
      if (end.degraded === true) request.requester?.noteDegraded?.();
      const result = resultOf(end);
      const bytes = end.taken === undefined ? end.value.length : plainBytes(end.taken);
      resolve({ type: "ok", bytes, ...(result !== undefined && { result }) });
    });
  });
}

function resultsOf(reads: readonly KeyRead[]): Results {
  const results: Results = { items: [], keyCount: 0 };
  let bytes = 0;
  for (const read of reads) {
    const { address, outcome } = read;
    const { key } = address;
    if (outcome === undefined) break;
    if (outcome.type === "failed") throw errorOf(address, outcome);
    if (outcome.type === "ok") {
      const { result } = outcome;
      bytes += key.length + outcome.bytes + itemBytes;
      if (bytes > limits.clientPayloadBytesMax && results.items.length > 0) break;
      results.items.push(
        result === undefined ? { key } : { key, result: read.isTaken ? copyOf(result) : result },
      );
      read.isTaken = true;
    }
    results.keyCount += 1;
  }
  return results;
}

function errorOf(
  { functionName, key, name }: EntityAddress,
  { code, message, data }: KeyFailure,
): LatticeError {
  const named = message.startsWith(name) ? message : `${name}: ${message}`;
  const build = (): LatticeError =>
    new LatticeError(code, named, {
      function: functionName,
      key,
      reason: message,
      ...detailsOfData(code, data),
    });
  return code === "overloaded" ? withoutStack(build) : build();
}
