/**
 * `npm run bench -- --functions FILE`: a user's own functions on one node. Measured is every handler
 * and query that can be called without an input, which is all that a bench knows of them.
 */
import { FunctionsFile } from "../../src/cli/functions-file.ts";
import { operationOf } from "../../src/cli/operation-of.ts";
import { schemaOf } from "../../src/definition/handler.ts";
import { isMarkedInternal } from "../../src/definition/internal.ts";
import { connect } from "../../src/entry/client.ts";
import type { Functions } from "../../src/entry/main.ts";
import { closed, type Load } from "../lib/load.ts";
import { startNode } from "../lib/start-node.ts";
import type { Caller, Subject } from "../lib/subject.ts";

export interface OwnLoads {
  readonly title: string;
  /** Of every operation, one call at a time and 64. */
  readonly loads: readonly Load[];
}

/** @throws Error that says why there is nothing to measure in the file */
export async function ownLoads(file: string): Promise<OwnLoads> {
  const { functions } = await new FunctionsFile(file).load();
  const { callable, leftOut } = operationsOf(functions);
  if (callable.length === 0) {
    throw new Error(
      `${file} has no handler or query that can be called without an input; ` +
        'give one a default, such as add(ctx, item = "tea")',
    );
  }
  const without =
    leftOut.length === 0 ? "" : `; left out, for want of an input: ${leftOut.join(", ")}`;
  return {
    title: `${file} on 1 node${without}`,
    loads: callable.flatMap((operation) => [closed(1, { operation }), closed(64, { operation })]),
  };
}

export function ownFunctions(file: string): Subject {
  return {
    async serve() {
      const { functions } = await new FunctionsFile(file).load();
      const node = await startNode({ functions, listen: { port: 0 }, logger: "warn" });
      return node.address;
    },
    async connect(nodes) {
      const client = await connect<Functions>({ nodes });
      const { functions } = await new FunctionsFile(file).load();
      const { callable } = operationsOf(functions);
      const of = (operation: string): Caller => {
        const [functionName = "", name = ""] = operation.split(".");
        return { call: (key) => operationOf(client.get(functionName, key), name)() };
      };
      return { ...of(callable[0]!), of };
    },
  };
}

/** Each as `cart.total`. */
function operationsOf(functions: Functions) {
  const callable: string[] = [];
  const leftOut: string[] = [];
  for (const [functionName, { handlers, queries }] of Object.entries(functions)) {
    for (const [name, operation] of Object.entries({ ...handlers, ...queries })) {
      // A parameter with a default does not count in `length`, nor does any that follows it.
      const needsNothing = operation.length <= 1 && schemaOf(operation) === undefined;
      const isPublic = !isMarkedInternal(operation);
      (needsNothing && isPublic ? callable : leftOut).push(`${functionName}.${name}`);
    }
  }
  return { callable, leftOut };
}
