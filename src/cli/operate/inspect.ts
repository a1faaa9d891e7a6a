/** `latticework inspect cart/alice`: the expiry, tasks, timers and sends of a key. */
import {
  expiryText,
  hiddenNotes,
  listTitle,
  notInspectedText,
  pendingSendRow,
  refusedSendRow,
  taskRow,
  timerRow,
  unfinishedText,
} from "../../views/failure-rows.ts";
import { migrationFailureText } from "../../views/left-out-text.ts";
import { counted } from "../../views/wording.ts";
import { givenNode } from "../given-node.ts";
import { tablesOf } from "../table.ts";
import { targetOf } from "../target.ts";
import { timeText } from "../time-text.ts";
import type { RunVerb } from "../verb.ts";
import { Operator } from "./operator.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const { functionName, key } = targetOf(invocation.words[0]);
  const name = `${functionName}/${key}`;
  const operator = await Operator.reach(invocation);
  const view = await operator.view("inspect", name);
  const { work } = view;
  if (work === undefined) {
    terminal.result(view, () => notInspectedText(view));
    terminal.next(["status", ...givenNode(invocation)]);
    return;
  }
  const { tasks, timers, sends, refused } = work;
  const lists = [
    ["task", tasks.length, tasks.map((task) => taskRow(task, timeText))],
    ["timer", work.timerCount, timers.map((timer) => timerRow(timer, timeText))],
    ["pending send", work.sendCount, sends.map((send) => pendingSendRow(send, timeText))],
    ["refused send", work.refusedCount, refused.map((send) => refusedSendRow(send, timeText))],
  ] as const;
  const sections = lists.map(([noun, count, rows]) =>
    `${listTitle(noun, count, rows.length)}\n${tablesOf(rows)}`.trimEnd(),
  );
  if (work.waitingEventCount !== undefined) {
    sections.push(`${counted(work.waitingEventCount, "event")} waiting behind the pending sends`);
  }
  if (work.isUnfinished) sections.unshift(unfinishedText);
  terminal.result(view, () => [expiryText(work, timeText), ...sections].join("\n\n"));
  for (const note of hiddenNotes(lists.flatMap(([, , rows]) => rows))) terminal.comment(note);
  const { migrationFailure } = view;
  if (migrationFailure)
    terminal.caveat({ migrationFailure }, migrationFailureText(migrationFailure));
  const next = refused[0]
    ? ["failed", name, "--id", refused[0].id, "--retry"]
    : ["state", "get", name];
  terminal.next([...next, ...givenNode(invocation)]);
};
