/** The words of a command that works with these functions when pasted. */
import type { AnyFunction, Functions } from "latticework";
import { connectorKindOf } from "../../definition/connector.ts";
import { schemaOf } from "../../definition/handler.ts";
import { isMarkedInternal } from "../../definition/internal.ts";

const key = "alice";

/** A call without input if there is an operation that takes none, else a list of all operations. */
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
    ([, run]) => run.length <= 1 && schemaOf(run) === undefined && !isMarkedInternal(run),
  )?.[0];
}
