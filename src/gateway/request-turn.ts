/**
 * Runs the code of a webhook or a route like a handler without state, so that the usual deadline, limits,
 * watchdog, metrics, traces and usage apply. The request and its answer never leave this process.
 */
import { answersRequests } from "../definition/routes.ts";
import { plainMetadataWith } from "../model/call-metadata.ts";
import { noBytes, noop } from "../model/empty.ts";
import { LatticeError } from "../model/error.ts";
import { readTraceparent } from "../model/traceparent.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import { TurnContext } from "../runtime/context/turn-context.ts";
import type { TurnOperation } from "../runtime/operations.ts";
import type { RegisteredFunction, RegisteredOperation } from "../runtime/registry/registry.ts";
import { ownTurn, type PlainValues } from "../runtime/turns/turn-request.ts";

export const webhookOperation = "(webhook)";
export const routeOperation = "(route)";

export interface RequestRun<T> {
  readonly functionName: string;
  readonly operation: typeof webhookOperation | typeof routeOperation;
  readonly principal: string;
  readonly traceparent: string;
  /** The request's body, if it has been read. It counts as the call's input. */
  readonly body?: Uint8Array;
  /** Runs users' code. It gets the definition that is current when the turn begins. */
  readonly run: (definition: RegisteredFunction["definition"], context: TurnContext) => Promise<T>;
  /** Returns how many bytes of the answer count as the call's result. */
  readonly bytesOf?: (answer: T) => number;
}

/** Passes a run to its turn in place of an input, and keeps its answer. */
class Job<T> implements PlainValues {
  resultBytes = 0;
  answer: T | undefined = undefined;
  readonly #run: RequestRun<T>;

  constructor(run: RequestRun<T>) {
    this.#run = run;
  }

  /** The turn decodes an input unless this returns one. */
  copyInput(): boolean {
    return true;
  }

  readonly takeResult = noop;

  async run({ definition }: RegisteredFunction, context: TurnContext): Promise<void> {
    this.answer = await this.#run.run(definition, context);
    this.resultBytes = this.#run.bytesOf?.(this.answer) ?? 0;
  }
}

/** Lets a node run requests. Call it once. */
export function acceptRequestRuns(node: LatticeNode): void {
  for (const name of [webhookOperation, routeOperation])
    node.parts.hooks.operations.add(name, turnOperation(node, name));
}

/** @throws LatticeError with which the turn has failed */
export function runRequest<T>({ parts, isClosing }: LatticeNode, run: RequestRun<T>): Promise<T> {
  const { functionName, operation, principal, traceparent, body = noBytes } = run;
  const job = new Job(run);
  return new Promise((resolve, reject) => {
    if (isClosing) throw new LatticeError("unavailable", "this node is leaving: try again");
    const request = ownTurn({
      // The runtime needs a key for every turn, although these store nothing.
      address: parts.addresses.of(functionName, operation.slice(1, -1)),
      operation,
      input: body,
      metadata: plainMetadataWith({ principal, trace: readTraceparent(traceparent) ?? "" }),
      arrivedAt: parts.foundation.platform.clock.now(),
      deadlineAt: Infinity,
      settle: (outcome) => {
        if (outcome.type === "ok") resolve(job.answer!);
        else if (outcome.type === "failed") reject(outcome.error);
        else reject(new LatticeError("unavailable", "this node cannot answer now: try again"));
      },
    });
    parts.turns.submit(Object.assign(request, { plain: job }));
  });
}

function turnOperation(node: LatticeNode, name: string): TurnOperation {
  const operations = new WeakMap<RegisteredFunction, RegisteredOperation>();
  const operationOf = (registered: RegisteredFunction): RegisteredOperation => ({
    function: registered,
    name,
    schema: undefined,
    quickRuns: 0,
    isQuery: false,
    isInternal: false,
    isForClients: false,
    mayCreate: false,
    run: (context) => {
      const { plain } = TurnContext.turnOf(context as TurnContext).request;
      return plain instanceof Job && plain.run(registered, context as TurnContext);
    },
  });
  return {
    runsOn: "turn",
    resolve: ({ address: { functionName } }) => {
      const registered = node.registry.find(functionName);
      // The functions may have been reloaded while the request waited.
      if (!answersRequests(registered.definition))
        throw new LatticeError("not_found", `${functionName} was removed`);
      return operations.getOrInsertComputed(registered, operationOf);
    },
  };
}
