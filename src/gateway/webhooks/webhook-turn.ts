/**
 * Runs the code of a webhook like a handler without state, so that the usual deadline, limits,
 * watchdog, metrics, traces and usage apply. The request and its answer never leave this process.
 */
import { webhookOf } from "../../definition/webhook.ts";
import { plainMetadataWith } from "../../model/call-metadata.ts";
import { noop } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import { readTraceparent } from "../../model/traceparent.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { TurnContext } from "../../runtime/context/turn-context.ts";
import type { TurnOperation } from "../../runtime/operations.ts";
import type { RegisteredFunction, RegisteredOperation } from "../../runtime/registry/registry.ts";
import { ownTurn, type PlainValues } from "../../runtime/turns/turn-request.ts";
import type { HttpAnswer } from "../../transport/http.ts";

const operation = "(webhook)";

export interface WebhookRun {
  readonly functionName: string;
  readonly principal: string;
  readonly traceparent: string;
  /** The request's body, which counts as the call's input. */
  readonly body: Uint8Array;
  /** Runs users' code. It gets the definition that is current when the turn begins. */
  readonly run: (
    definition: RegisteredFunction["definition"],
    context: TurnContext,
  ) => Promise<HttpAnswer>;
}

/** Passes a run to its turn in place of an input, and keeps its answer. */
class Job implements PlainValues {
  resultBytes = 0;
  answer: HttpAnswer | undefined = undefined;
  readonly #run: WebhookRun;

  constructor(run: WebhookRun) {
    this.#run = run;
  }

  /** The turn decodes an input unless this returns one. */
  copyInput(): boolean {
    return true;
  }

  readonly takeResult = noop;

  async run({ definition }: RegisteredFunction, context: TurnContext): Promise<void> {
    this.answer = await this.#run.run(definition, context);
    this.resultBytes = (this.answer.body as Uint8Array | string).length;
  }
}

/** Lets a node run webhooks. Call it once. */
export function acceptWebhookTurns(node: LatticeNode): void {
  node.parts.hooks.operations.add(operation, turnOperation(node));
}

/** @throws LatticeError with which the turn has failed */
export function runInTurn({ parts, isClosing }: LatticeNode, run: WebhookRun): Promise<HttpAnswer> {
  const { functionName, principal, traceparent, body } = run;
  const job = new Job(run);
  return new Promise((resolve, reject) => {
    if (isClosing) throw new LatticeError("unavailable", "this node is leaving: try again");
    const request = ownTurn({
      // The runtime needs a key for every turn, although these store nothing.
      address: parts.addresses.of(functionName, "webhook"),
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

function turnOperation(node: LatticeNode): TurnOperation {
  const operations = new WeakMap<RegisteredFunction, RegisteredOperation>();
  const operationOf = (registered: RegisteredFunction): RegisteredOperation => ({
    function: registered,
    name: operation,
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
      if (webhookOf(registered.definition) === undefined)
        throw new LatticeError("not_found", `${functionName} was removed`);
      return operations.getOrInsertComputed(registered, operationOf);
    },
  };
}
