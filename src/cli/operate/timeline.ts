/** `latticework timeline`: what has happened to the nodes lately. */
import { momentRow } from "../../views/rows.ts";
import { givenNode } from "../given-node.ts";
import { tableOf } from "../table.ts";
import { timeText } from "../time-text.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const moments = await (await Operator.reach(invocation)).view("timeline");
  terminal.result(moments, () => tableOf(moments.map((moment) => momentRow(moment, timeText))));
  terminal.next(["events", ...givenNode(invocation)]);
};
