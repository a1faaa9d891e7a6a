/** Runs one query on keys anywhere in the cluster, with one request for each of their primaries. */
import { plainMetadata } from "../../../model/call-metadata.ts";
import { LatticeError } from "../../../model/error.ts";
import type { NodeId } from "../../../model/ids.ts";
import { limits } from "../../../model/limits.ts";
import type { Value } from "../../../model/value.ts";
import type { Runtime } from "../../../runtime/feature.ts";
import type { NodeRequest } from "../../../runtime/operations.ts";
import { plainBytes, resultOf } from "../../../runtime/turns/plain-result.ts";
import { copyOf } from "../../../state/drafts/copies.ts";
import {
  batchOperation,
  failureOf,
  queriesAtOnce,
  type Batch,
  type KeyFailure,
  type KeyOutcome,
} from "./batch.ts";

export interface Results {
  readonly items: { readonly key: string; readonly result?: Value }[];
  /** How many of the keys, from the first on, the items cover. The others did not fit. */
  keyCount: number;
}

type Outcomes = Map<string, KeyOutcome>;

/** What an item adds to a page besides its key and result. */
const itemBytes = 16;

/**
 * Returns as many results as fit into a page, and at least one.
 * @throws LatticeError the failure of the first key that has one
 */
export async function gatherResults(
  runtime: Runtime,
  request: NodeRequest<Batch>,
): Promise<Results> {
  const { keys, where } = request.input;
  const outcomes: Outcomes = new Map();
  const asked = [...keysByPrimary(runtime, request)].map(async ([node, own]) => {
    const answer = await askNode(runtime, request, node, own);
    answer.forEach((outcome, at) => outcomes.set(own[at]!, outcome));
  });
  await Promise.all(asked);
  // A page is retried as a whole instead, because a single call cannot check its conditions.
  if (where === undefined) await callUnserved(runtime, request, outcomes);
  return resultsOf(request.functionName, keys, outcomes);
}

function keysByPrimary(
  { routes, addresses }: Runtime,
  { functionName, input }: NodeRequest<Batch>,
): Map<NodeId, string[]> {
  const byNode = new Map<NodeId, string[]>();
  for (const key of new Set(input.keys)) {
    const node = routes.primaryOf(addresses.of(functionName, key).partition);
    const keys = byNode.get(node);
    if (keys === undefined) byNode.set(node, [key]);
    else keys.push(key);
  }
  return byNode;
}

async function askNode(
  { requests, routes, addresses, self }: Runtime,
  request: NodeRequest<Batch>,
  node: NodeId,
  keys: readonly string[],
): Promise<readonly KeyOutcome[]> {
  const { functionName, timeoutMs, input } = request;
  const leads = (key: string): boolean =>
    routes.primaryOf(addresses.of(functionName, key).partition) === node;
  const isWanted = (): boolean => request.isWanted() && (node === self || keys.some(leads));
  try {
    if (node === "") throw new LatticeError("unavailable", "its partition has no primary");
    return await requests.ask(
      node,
      batchOperation,
      { ...input, keys },
      { functionName, timeoutMs, isWanted },
    );
  } catch (error) {
    // The request was valid here, so the node is out of reach or runs other code during a deploy.
    const failure = failureOf(new LatticeError("unavailable", (error as LatticeError).message));
    return keys.map(() => failure);
  }
}

/**
 * Makes ordinary calls for the first keys that their node could not serve. Calls follow a key that
 * has moved, and know what to do in a split. The remaining keys are left to the next request.
 */
async function callUnserved(
  runtime: Runtime,
  request: NodeRequest<Batch>,
  outcomes: Outcomes,
): Promise<void> {
  const unserved = request.input.keys.filter((key) => {
    const outcome = outcomes.get(key);
    return outcome?.type === "failed" && outcome.retryable && outcomes.delete(key);
  });
  if (unserved.length === 0 || !request.isWanted()) return;
  const calls = unserved
    .slice(0, queriesAtOnce)
    .map(async (key) => outcomes.set(key, await call(runtime, request, key)));
  await Promise.all(calls);
}

function call({ calls }: Runtime, request: NodeRequest<Batch>, key: string): Promise<KeyOutcome> {
  const { functionName, timeoutMs } = request;
  const { query: operation, input, requester } = request.input;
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

function resultsOf(functionName: string, keys: readonly string[], outcomes: Outcomes): Results {
  const results: Results = { items: [], keyCount: 0 };
  const taken = new Set<KeyOutcome>();
  let bytes = 0;
  for (const key of keys) {
    const outcome = outcomes.get(key);
    if (outcome === undefined) break;
    if (outcome.type === "failed") throw errorOf(functionName, key, outcome);
    if (outcome.type === "ok") {
      const { result } = outcome;
      bytes += key.length + outcome.bytes + itemBytes;
      if (bytes > limits.clientPayloadBytesMax && taken.size > 0) break;
      results.items.push(
        result === undefined
          ? { key }
          : { key, result: taken.has(outcome) ? copyOf(result) : result },
      );
      taken.add(outcome);
    }
    results.keyCount += 1;
  }
  return results;
}

function errorOf(
  functionName: string,
  key: string,
  { code, message, data }: KeyFailure,
): LatticeError {
  const name = `${functionName}/${key}`;
  const named = message.startsWith(name) ? message : `${name}: ${message}`;
  return new LatticeError(code, named, { function: functionName, key, data });
}
