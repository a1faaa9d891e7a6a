/**
 * Implements `ctx.get` for one run of a webhook. The webhook's calls are made as top-level calls of
 * the node, so that they can have an idempotency key. Calls nested in a handler cannot have one.
 */
import { callRules, type CallOptions } from "../../definition/calling/call-options.ts";
import { lazyObjects } from "../../definition/calling/lazy-objects.ts";
import { losesArguments, tooManyArguments } from "../../definition/calling/one-input.ts";
import { checkOptions } from "../../definition/checks/options.ts";
import type { AnyFunction } from "../../definition/function-definition.ts";
import type { Webhook } from "../../definition/webhook.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { TurnPromise } from "../../runtime/context/turn-promise.ts";
import type { Turn } from "../../runtime/turns/turn.ts";

/** The untyped handle of a function that is known only by name. */
type Operations = Readonly<Record<string, (input: unknown) => Promise<unknown>>> & {
  with(options: CallOptions): Operations;
};

/** The function and key behind a handle from a webhook's `ctx.get`. */
interface Target {
  readonly functionName: string;
  readonly key: string;
  readonly declared: readonly string[];
  readonly idempotencyKey?: string;
  readonly call: (target: Target, operation: string, input: unknown) => Promise<unknown>;
}

const makeHandle = lazyObjects<Target>({
  label: ({ functionName, key }) => `${functionName}/${key}`,
  own: {
    with: (target) => (options: unknown) => {
      const rules = { idempotencyKey: callRules.idempotencyKey };
      const { idempotencyKey } = checkOptions(".with", options, rules, "{ idempotencyKey }");
      if (typeof idempotencyKey === "string") return makeHandle({ ...target, idempotencyKey });
      // Elsewhere `undefined` means no key. Here, a misspelled field of the event would make
      // retries take effect twice.
      throw new TypeError(".with: idempotencyKey is undefined: pass the id of the event");
    },
  },
  method:
    (target, operation) =>
    (input, ...extra) => {
      const what = `${target.functionName} ${operation}`;
      if (losesArguments(input, extra)) throw tooManyArguments(what);
      if (target.declared.includes(operation)) return target.call(target, operation, input);
      throw new TypeError(`the webhook has not declared ${what}: add it to \`calls\``);
    },
});

export class WebhookCaller {
  readonly #node: LatticeNode;
  readonly #turn: Turn;
  readonly #webhook: Webhook;
  readonly #calls: TurnPromise<unknown>[] = [];
  readonly #ended = new Set<TurnPromise<unknown>>();

  constructor(node: LatticeNode, turn: Turn, webhook: Webhook) {
    this.#node = node;
    this.#turn = turn;
    this.#webhook = webhook;
  }

  readonly get = (target: AnyFunction, key: string): unknown => {
    const functionName = this.#node.registry.nameOf(target);
    const declared = this.#webhook.calls.get(target) ?? [];
    return makeHandle({ functionName, key, declared, call: this.#call });
  };

  /**
   * Waits for the calls that the webhook's `handle` did not await, and rejects if any of them
   * fails. Otherwise the provider would get a 200 despite the failure, and never resend the event.
   */
  async finish(): Promise<void> {
    for (const call of this.#calls) if (!call.isAwaited || !this.#ended.has(call)) await call;
  }

  readonly #call: Target["call"] = ({ functionName, key, idempotencyKey }, operation, input) => {
    const turn = this.#turn;
    turn.checkActive();
    const handle = this.#node.get(functionName, key, {
      isUnconnected: true,
      principal: turn.request.metadata.principal,
      repeatsForMs: this.#webhook.idempotencyKeyMs,
    }) as unknown as Operations;
    const { signal, trace } = turn;
    const called = handle.with({ idempotencyKey, signal, traceparent: trace.traceparent });
    if (!this.#node.registry.isQuery(functionName, operation)) turn.calls.changingCount += 1;
    const { platform } = this.#node.parts.foundation;
    const what = `the call of ${functionName}/${key} ${operation}`;
    const call = new TurnPromise<unknown>({ turn, platform, what }, (resolve, reject) => {
      called[operation]!(input)
        .finally(() => this.#ended.add(call))
        .then(resolve, (error: unknown) => {
          reject(turn.passOn(error));
        });
    });
    this.#calls.push(call);
    return call;
  };
}
