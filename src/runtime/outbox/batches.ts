/** Carries batches of sends to the nodes that run them, and serves those that arrive. */
import type { Addresses } from "../calls/addresses.ts";
import { emptyReply } from "../calls/newest-read.ts";
import type { NodeCallRequest } from "../calls/node-call-request.ts";
import type { NodeCaller } from "../calls/node-caller.ts";
import type { InternalOperation } from "../operations.ts";
import type { Registry } from "../registry/registry.ts";
import {
  batchOperation,
  decodeAnswer,
  decodeBatch,
  encodeAnswer,
  encodeBatch,
  type BatchAnswer,
  type BatchedCall,
} from "./batch-messages.ts";
import { BatchRun, type BatchServices } from "./batch-run.ts";

export interface BatchOptions extends BatchServices {
  readonly registry: Registry;
  readonly addresses: Addresses;
  readonly caller: NodeCaller;
  /** Adds the calls of a batch that has arrived to the node's count of served calls. */
  readonly countServed: (count: number) => void;
}

/**
 * Makes one attempt to deliver a batch. A failure of the batch as a whole ends none of its calls.
 * @param first the request that would deliver the first call alone
 */
export function sendBatch(
  options: BatchOptions,
  first: NodeCallRequest,
  calls: readonly BatchedCall[],
  done: (answer: BatchAnswer) => void,
): void {
  const { functionName, key, metadata, timeoutMs, numbers, isRetry: retry } = first;
  if (calls.every(({ operation }) => options.registry.runsAnywhere(functionName, operation))) {
    const address = options.addresses.of(functionName, key);
    const batch = { address, calls, metadata, settled: numbers.settled, retry, timeoutMs };
    new BatchRun(options, batch, done).start();
    return;
  }
  const request = {
    ...first,
    operation: batchOperation,
    input: encodeBatch(calls),
    isTriedOnce: true,
  };
  options.caller.call(request, (end) => {
    if (end.type === "ok") done(decodeAnswer(end.value));
    else done({ ends: [], runCount: end.error.indeterminate ? calls.length : 0 });
  });
}

export function serveBatches(options: BatchOptions): InternalOperation {
  return {
    runsOn: "key",
    serve: ({ id, input, metadata, settled, retry, timeoutMs }, address, origin) => {
      const batch = { address, calls: decodeBatch(input), metadata, settled, retry, timeoutMs };
      const run = new BatchRun(options, batch, (answer) => {
        const { self } = options.caller;
        if (origin.node !== self) options.countServed(answer.ends.length);
        origin.done(id);
        origin.answer(Object.assign(emptyReply(id, self), { value: encodeAnswer(answer) }));
      });
      run.start();
      return run.isOver ? undefined : run;
    },
  };
}
