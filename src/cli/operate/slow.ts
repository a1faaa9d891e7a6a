/** `latticework slow`: the slowest recent calls, and where they spent their time. */
import { noSlowCalls, slowCallRow, slowLists, slowNotes } from "../../views/slow-rows.ts";
import { givenNode } from "../given-node.ts";
import { tableOf } from "../table.ts";
import { timeText } from "../time-text.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const operator = await Operator.reach(invocation);
  const view = await operator.view("slow", ...invocation.words);
  const tables = slowLists(view).map(
    ({ title, calls }) => `${title}\n${tableOf(calls.map((call) => slowCallRow(call, timeText)))}`,
  );
  terminal.result(view, () => tables.join("\n\n") || noSlowCalls);
  for (const note of slowNotes(view)) terminal.comment(note);
  terminal.next(["top", ...invocation.words, ...givenNode(invocation)]);
};
