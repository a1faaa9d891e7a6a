/** Builds an example command for the user's functions, ready to paste into a shell. */
import type { AnyFunction, Functions } from "latticework";
import { connectorKindOf } from "../../definition/connector.ts";
import { schemaOf, unwrapped } from "../../definition/handler.ts";
import { isMarkedInternal } from "../../definition/internal.ts";

const key = "alice";

/**
 * Returns the arguments of an example command: a `call` of an operation that needs no input, or
 * `functions` if there is no such operation.
 */
export function exampleCall(functions: Functions): readonly string[] {
  for (const [name, definition] of Object.entries(functions)) {
    // A connector's keys are not the user's to choose.
    if (connectorKindOf(definition) !== undefined) continue;
    const operation = withoutInput(definition);
    if (operation !== undefined) return ["call", `${name}/${key}`, operation];
  }
  return ["functions"];
}

/** The first handler or query that can be called without input, if any. */
function withoutInput({ handlers, queries }: AnyFunction): string | undefined {
  return Object.entries({ ...handlers, ...queries }).find(
    ([, run]) =>
      (unwrapped(run) as typeof run).length <= 1 &&
      schemaOf(run) === undefined &&
      !isMarkedInternal(run),
  )?.[0];
}
