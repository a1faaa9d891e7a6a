/**
 * `latticework state diff cart/alice`: compares the replicas of a key and shows any differences.
 */
import { copyDifferenceRows, copyRow } from "../../views/rows.ts";
import { givenNode } from "../given-node.ts";
import { Operator } from "../operate/operator.ts";
import { tablesOf } from "../table.ts";
import { targetOf } from "../target.ts";
import { timeText } from "../time-text.ts";
import type { RunVerb } from "../verb.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const { functionName, key } = targetOf(invocation.words[0]);
  const copies = await (await Operator.reach(invocation)).view("copies", functionName, key);
  const rows = copies.map((copy) => copyRow(copy, timeText));
  terminal.result(copies, () => tablesOf(rows, copyDifferenceRows(copies)));
  terminal.next(["watch", `${functionName}/${key}`, ...givenNode(invocation)]);
};
