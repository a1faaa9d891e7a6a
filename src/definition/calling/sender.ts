/**
 * A sender is the object that `ctx.send(definition, key)` returns. It has a method for each of the
 * target's handlers. The methods return nothing, because each call is stored in the sending
 * handler's commit and delivered afterwards.
 */
import { LatticeError } from "../../model/error.ts";
import type { AnyFunction, FunctionDefinition } from "../function-definition.ts";
import { operationNotFound } from "./handle.ts";
import { lazyObjects } from "./lazy-objects.ts";
import { losesArguments, tooManyArguments } from "./one-input.ts";
import type { Arguments } from "./operation-types.ts";
import type { IfUntyped } from "../untyped.ts";

export type Sender<F> =
  F extends FunctionDefinition<infer _S, infer H, infer _Q>
    ? { readonly [K in keyof H]: (...args: Arguments<H[K]>) => void }
    : IfUntyped<F>;

/** The target of a `ctx.send`, and the function that queues its calls. */
export interface SenderSource {
  readonly functionName: string;
  readonly key: string;
  readonly definition: AnyFunction;
  readonly send: (operation: string, input: unknown) => void;
}

/**
 * Creates the object that `ctx.send` returns, backed by `source`. Calling a method that is not one
 * of the target's handlers throws `not_found`.
 */
export function createSender<F>(source: SenderSource): Sender<F> {
  return makeSender(source) as Sender<F>;
}

const makeSender = lazyObjects<SenderSource>({
  label: ({ functionName, key }) => `send ${functionName}/${key}`,
  own: {},
  method: (source, operation) => {
    const { functionName, key, definition } = source;
    if (Object.hasOwn(definition.handlers, operation)) {
      return (input, ...extra) => {
        if (losesArguments(input, extra))
          throw tooManyArguments(`${functionName}/${key} ${operation}`);
        source.send(operation, input);
      };
    }
    return () => {
      if (Object.hasOwn(definition.queries, operation)) {
        const problem = `${operation} is a query of ${functionName}, and only handlers take sends: use ctx.get`;
        throw new LatticeError("not_found", problem, { function: functionName });
      }
      const handlers = Object.keys(definition.handlers);
      throw operationNotFound(functionName, operation, { handlers, queries: [] });
    };
  },
});
