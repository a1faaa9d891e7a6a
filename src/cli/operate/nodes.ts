/** `latticework nodes`: shows each node's metrics, and the round-trip times between nodes. */
import { nodeRow, roundTripRows, storageRows } from "../../views/rows.ts";
import { givenNode } from "../given-node.ts";
import { tablesOf } from "../table.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const view = await (await Operator.reach(invocation)).view("nodes");
  terminal.result(view, () =>
    tablesOf(view.nodes.map(nodeRow), storageRows(view.nodes), roundTripRows(view)),
  );
  terminal.next(["ring", ...givenNode(invocation)]);
};
