/** Formats the slowest recent calls as tables for the command line and the console. */
import { hidden, notReportedNotes } from "./failure-rows.ts";
import type { Row, TimeText } from "./rows.ts";
import type { SlowCallView, SlowView } from "./slow-views.ts";
import { printable } from "./wording.ts";

export const noSlowCalls = "No slow calls in the last 10 minutes.";

/** The view's lists with their headings. Empty lists are left out. */
export function slowLists({ running, queued, copies }: SlowView) {
  return [
    { title: "Longest running", calls: running },
    { title: "Longest queued", calls: queued },
    { title: "Longest waiting for copies", calls: copies },
  ].filter(({ calls }) => calls.length > 0);
}

export function slowCallRow(call: SlowCallView, timeText: TimeText): Row {
  return {
    ended: timeText(call.at),
    node: call.node,
    key: printable(`${call.function}/${call.key ?? hidden}`),
    handler: call.isTimeShared ? `${call.handler} *` : call.handler,
    "queued ms": call.queuedMs,
    "running ms": call.runningMs,
    "copies ms": call.copiesMs,
    outcome: call.outcome,
  };
}

/** The footnotes that say what the lists leave out or cannot tell. */
export function slowNotes(view: SlowView): readonly string[] {
  const calls = [...view.running, ...view.queued, ...view.copies];
  const shared =
    "* The running time covers several calls, which are usually too quick to time alone.";
  const grants = "To see keys, you need the list or operate grant.";
  return [
    ...(calls.some(({ isTimeShared }) => isTimeShared) ? [shared] : []),
    ...(calls.some(({ key }) => key === undefined) ? [grants] : []),
    ...notReportedNotes(view.notReported),
  ];
}
