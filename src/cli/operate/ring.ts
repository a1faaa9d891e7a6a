/** `latticework ring`: each node's share of the partitions, and the busiest ones. */
import { arcRows, hotPartitionRows } from "../../views/rows.ts";
import { givenNode } from "../given-node.ts";
import { tablesOf } from "../table.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const view = await (await Operator.reach(invocation)).view("ring");
  terminal.result(view, () => tablesOf(arcRows(view), hotPartitionRows(view)));
  terminal.next(["top", ...givenNode(invocation)]);
};
