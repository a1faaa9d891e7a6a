/** `latticework refused`: the calls of `ctx.send` that their targets refused, oldest first. */
import { hiddenNotes, listTitle, refusedNotes, refusedSendRow } from "../../views/failure-rows.ts";
import { givenNode } from "../given-node.ts";
import { tablesOf } from "../table.ts";
import { timeText } from "../time-text.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";
import { readRefused } from "./refused-pages.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const limit = Number(invocation.options["limit"]);
  if (!Number.isInteger(limit) || limit < 1) {
    throw new UsageError("--limit takes a whole number, 1 or more");
  }
  const operator = await Operator.reach(invocation);
  const view = await readRefused(operator, invocation.words[0] ?? "", limit);
  const rows = view.sends.map((send) => refusedSendRow(send, timeText));
  const title = listTitle("refused send", view.count, rows.length || view.count);
  terminal.result(view, () => `${title}\n${tablesOf(rows)}`.trimEnd());
  if (view.next !== undefined) terminal.comment("For more, raise --limit or name a sender.");
  for (const note of [...hiddenNotes(rows), ...refusedNotes(view)]) terminal.comment(note);
  const [first] = view.sends;
  const next = first === undefined ? ["failures"] : ["redeliver", first.sender, first.id];
  terminal.next([...next, ...givenNode(invocation)]);
};
