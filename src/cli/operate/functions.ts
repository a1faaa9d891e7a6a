/** `latticework functions`: lists the cluster's functions and their operations. */
import type { FunctionSummary } from "latticework/node";
import { givenNode } from "../given-node.ts";
import { tableOf } from "../table.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const operator = await Operator.reach(invocation);
  const functions = await operator.get<readonly FunctionSummary[]>("functions");
  terminal.result(functions, () => tableOf(functions.map(rowOf)));
  const [first] = functions;
  const verb = first?.isStateless === true ? "where" : "watch";
  if (first !== undefined) terminal.next([verb, `${first.name}/alice`, ...givenNode(invocation)]);
};

function rowOf({ name, fields, handlers, queries, internal }: FunctionSummary) {
  return {
    function: name,
    handlers: handlers.join(", "),
    queries: queries.join(", "),
    internal: internal.join(", "),
    state: fields.join(", "),
  };
}
