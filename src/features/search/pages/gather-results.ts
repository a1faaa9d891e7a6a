/** Runs one query on keys anywhere in the cluster, on this node's copies or with one request for each primary. */
import { plainMetadata } from "../../../model/call-metadata.ts";
import { LatticeError } from "../../../model/error.ts";
import type { NodeId } from "../../../model/ids.ts";
import { limits } from "../../../model/limits.ts";
import type { Value } from "../../../model/value.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { NodeRequest } from "../../../runtime/operations.ts";
import type { EntityAddress } from "../../../runtime/turns/entity-address.ts";
import { plainBytes, resultOf } from "../../../runtime/turns/plain-result.ts";
import { withoutStack } from "../../../runtime/turns/turn-failures.ts";
import { copyOf } from "../../../state/drafts/copies.ts";
import type { CopyReads } from "../local/copy-reads.ts";
import type { LocalReads } from "../local/local-reads.ts";
import {
  batchOperation,
  BatchRun,
  failureOf,
  queriesAtOnce,
  type Batch,
  type KeyFailure,
  type KeyOutcome,
  type Origin,
} from "./batch.ts";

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
  readonly local: LocalReads;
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
  const [reads, answered] = beginReads(runtime, gathering, keys);
  await answered;
  // A page is retried as a whole instead, because a single call cannot check its conditions.
  if (gathering.origin === undefined && reads.some(isUnserved))
    await callUnserved(runtime, gathering, [...new Set(reads)].filter(isUnserved));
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
    const read = { address, outcome: undefined, isTaken: false };
    const node = routes.primaryOf(address.partition);
    if (byNode.get(node)?.push(read) === undefined) byNode.set(node, [read]);
    byKey?.set(key, read);
    return read;
  });
  const asked: Promise<void>[] = [];
  byNode.forEach((own, node) => asked.push(readAt(runtime, gathering, node, own)));
  return [reads, asked.length === 1 ? asked[0]! : Promise.all(asked)];
}

/** Has a node run the query, and gives the reads their outcomes. */
async function readAt(
  runtime: Runtime,
  gathering: Gathering,
  node: NodeId,
  reads: readonly KeyRead[],
): Promise<void> {
  const { request, batch, origin, local } = gathering;
  try {
    if (node === runtime.self) {
      const run = new BatchRun(runtime, request, batch, { origin });
      return take(reads, await run.run(addressesOf(reads)));
    }
    const copies = local.copies(request, batch.query);
    const rest = copies ? await readCopies(runtime, gathering, { node, copies }, reads) : reads;
    if (rest.length === 0) return;
    const changedAts = rest.map(({ address }) => copies?.changedAt(address));
    take(rest, await askNode(runtime, gathering, node, addressesOf(rest)));
    rest.forEach(({ address, outcome }, at) => {
      if (outcome?.type === "ok" && changedAts[at] !== undefined)
        copies!.tried(address, changedAts[at]);
    });
  } catch (error) {
    if (!(error instanceof LatticeError)) throw error;
    // The request was valid here, so the node is out of reach or runs other code during a deploy.
    const failure = failureOf(new LatticeError("unavailable", error.message));
    for (const read of reads) read.outcome ??= failure;
  }
}

/** Runs the query on this node's copies of another node's keys, and returns the reads that are left. */
async function readCopies(
  runtime: Runtime,
  { request, batch, origin, local }: Gathering,
  { node, copies }: { readonly node: NodeId; readonly copies: CopyReads },
  reads: readonly KeyRead[],
): Promise<readonly KeyRead[]> {
  const tried = reads.filter(({ address }) => copies.isTried(address));
  // A question is worth asking only if it spares the request.
  const marks =
    origin?.marks?.get(node) ??
    (tried.length === reads.length ? await local.marks(request.functionName, node) : undefined);
  if (marks === undefined || tried.length === 0) return reads;
  const mayRead = (address: EntityAddress): boolean =>
    copies.isTried(address) && copies.isExact(address, marks);
  const run = new BatchRun(runtime, request, batch, { origin, mayRead });
  const outcomes = await run.run(addressesOf(tried));
  outcomes.forEach((outcome, at) => {
    if (outcome.type === "failed" && outcome.retryable && outcome.code !== "overloaded") return;
    tried[at]!.outcome = outcome;
    local.counts.queries += 1;
  });
  // A run ends early only at a key that fills or fails the page, so later keys are not needed.
  const end = outcomes.length < tried.length ? reads.indexOf(tried[outcomes.length]!) : undefined;
  return reads.slice(0, end).filter(({ outcome }) => outcome === undefined);
}

function addressesOf(reads: readonly KeyRead[]): EntityAddress[] {
  return reads.map(({ address }) => address);
}

function take(reads: readonly KeyRead[], outcomes: readonly KeyOutcome[]): void {
  outcomes.forEach((outcome, at) => (reads[at]!.outcome = outcome));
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
  const metadata = { ...plainMetadata, ...requester };
  const unused = { settled: 0, signal: undefined, noteSeen: undefined };
  return new Promise((resolve) => {
    calls.ask({ functionName, key, operation, input, metadata, timeoutMs, ...unused }, (end) => {
      if (end.type === "failed") return resolve(failureOf(end.error));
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
    new LatticeError(code, named, { function: functionName, key, data, reason: message });
  return code === "overloaded" ? withoutStack(build) : build();
}
