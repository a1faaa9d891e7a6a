/**
 * The handle that `ctx.get(definition, key)` returns inside a handler or query. It takes fewer
 * options than a client's handle. It has no `watch` method, because a watch would outlive the
 * handler or query that started it.
 */
import { mergeAskOptions, noCallOptions, type AskOptions } from "./call-options.ts";
import type { AnyFunction, FunctionDefinition } from "../function-definition.ts";
import { operationNotFound } from "./handle.ts";
import { lazyObjects } from "./lazy-objects.ts";
import { losesArguments, tooManyArguments } from "./one-input.ts";
import type { Arguments, Result } from "./operation-types.ts";
import type { IfUntyped } from "../untyped.ts";

export type AskHandle<F> =
  F extends FunctionDefinition<infer _S, infer H, infer Q>
    ? AskCalls<H> & AskCalls<Q> & AskMembers<F>
    : IfUntyped<F>;

type AskCalls<M> = {
  readonly [K in keyof M]: (...args: Arguments<M[K]>) => Promise<Result<M[K]>>;
};

/** What every handle of `ctx.get` has besides its function's operations. */
export interface AskMembers<F> {
  /** Returns a handle for the same function and key that adds these options to its calls. */
  with(options: AskOptions): AskHandle<F>;
}

/** The target of a `ctx.get` handle, and the function that makes its calls. */
export interface AskSource {
  readonly functionName: string;
  readonly key: string;
  readonly definition: AnyFunction;
  readonly ask: (operation: string, input: unknown, options: AskOptions) => Promise<unknown>;
}

/**
 * Creates the handle that `ctx.get` returns; an unknown operation throws `not_found` when called.
 */
export function createAskHandle<F>(source: AskSource): AskHandle<F> {
  return makeAskHandle({ source, options: noCallOptions }) as AskHandle<F>;
}

interface AskState {
  readonly source: AskSource;
  readonly options: AskOptions;
}

const makeAskHandle = lazyObjects<AskState>({
  label: ({ source }) => `${source.functionName}/${source.key}`,
  own: {
    with: ({ source, options }) => {
      return (added: AskOptions) =>
        makeAskHandle({ source, options: mergeAskOptions(options, added) });
    },
  },
  method: ({ source, options }, operation) => {
    const { functionName, key, definition } = source;
    const exists =
      Object.hasOwn(definition.handlers, operation) || Object.hasOwn(definition.queries, operation);
    if (exists) {
      return (input, ...extra) => {
        if (!losesArguments(input, extra)) return source.ask(operation, input, options);
        // Thrown, so that the handler fails even if it does not await the call.
        throw tooManyArguments(`${functionName}/${key} ${operation}`);
      };
    }
    return () => {
      const handlers = Object.keys(definition.handlers);
      const queries = Object.keys(definition.queries);
      throw operationNotFound(functionName, operation, { handlers, queries });
    };
  },
});
