/** `latticework failures`: the refusals and errors of each handler, with the latest messages. */
import {
  failureRow,
  handlerRow,
  hiddenNotes,
  latestFailures,
  notReportedNotes,
} from "../../views/failure-rows.ts";
import { taskRemarks, uncountedNotes } from "../../views/task-rows.ts";
import { givenNode } from "../given-node.ts";
import { tablesOf } from "../table.ts";
import { timeText } from "../time-text.ts";
import type { RunVerb } from "../verb.ts";
import { warnOf } from "./advice-text.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const operator = await Operator.reach(invocation);
  const view = await operator.view("failures", ...invocation.words);
  const latest = latestFailures(view).map((failure) => failureRow(failure, timeText));
  terminal.result(view, () => tablesOf(view.handlers.map(handlerRow), latest) || "No failed calls");
  for (const note of [...hiddenNotes(latest), ...notReportedNotes(view.notReported)]) {
    terminal.comment(note);
  }
  warnOf(taskRemarks(view.tasks, ["failed", "stuck"]), invocation, terminal);
  for (const note of uncountedNotes(view.tasksNotReported)) terminal.comment(note);
  const worst = invocation.words.length === 0 ? view.handlers[0] : undefined;
  const next = worst === undefined ? ["failed"] : ["failures", worst.function];
  terminal.next([...next, ...givenNode(invocation)]);
};
