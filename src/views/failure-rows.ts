/** Formats failures and pending work as rows and sentences for the command line and the console. */
import type { Row, TimeText } from "./rows.ts";
import type {
  FailuresView,
  FailureView,
  HandlerView,
  InspectionView,
  PendingTaskView,
  PendingWork,
  RefusedSendView,
  RefusedView,
  SendView,
  TimerView,
} from "./views.ts";
import { counted, durationText, printable } from "./wording.ts";

/** The placeholder for a value that the reader is not allowed to see. */
export const hidden = "(hidden)";

export function handlerRow({ function: name, handler, refusals, errors }: HandlerView): Row {
  return { function: name, handler, refusals, errors };
}

/** A failure with the handler that it belongs to. */
export interface LatestFailure extends FailureView {
  readonly function: string;
  readonly handler: string;
}

/** The recent failures of all handlers, newest first. */
export function latestFailures({ handlers }: FailuresView): readonly LatestFailure[] {
  return handlers
    .flatMap(({ function: name, handler, latest }) =>
      latest.map((failure) => ({ ...failure, function: name, handler })),
    )
    .sort((a, b) => b.at - a.at);
}

export function failureRow(failure: LatestFailure, timeText: TimeText): Row {
  const { at, node, kind, code, handler, message = hidden, thrown } = failure;
  const key = `${failure.function}/${failure.key ?? hidden}`;
  return {
    time: timeText(at),
    node,
    key: printable(key),
    handler,
    kind,
    code,
    message: printable(thrown ?? withoutLabel(message, `${key} ${handler}`)),
  };
}

/** Describes a refused send: "account/ann → account/bob deposit was refused: closed". */
export function refusalText(send: RefusedSendView): string {
  const call = `${send.sender} → ${targetText(send)} ${send.operation}`;
  return printable(`${call} was refused: ${reasonText(send) || send.code}`);
}

export function refusedSendRow(send: RefusedSendView, timeText: TimeText): Row {
  return {
    refused: timeText(send.at),
    sender: printable(send.sender),
    id: send.id,
    ...callCells(send),
    code: send.code,
    reason: send.message === undefined ? hidden : printable(reasonText(send)),
  };
}

export function pendingSendRow(send: SendView, timeText: TimeText): Row {
  return { sent: timeText(send.at), id: send.id, ...callCells(send) };
}

export function timerRow(timer: TimerView, timeText: TimeText): Row {
  const { id, operation, at, whileConnected, input = hidden } = timer;
  return {
    timer: printable(id),
    handler: operation,
    due: whileConnected ? "after its client disconnects" : timeText(at),
    every: repetitionText(timer),
    input: printable(input),
  };
}

function repetitionText({ everyMs, cron, timeZone }: TimerView): string {
  if (cron !== undefined) return printable(`${cron} (${timeZone})`);
  return everyMs === undefined ? "" : periodText(everyMs);
}

export function taskRow(task: PendingTaskView, timeText: TimeText): Row {
  const { id, name, startedAt, status, step = "", attempt = "", lastError, wakeAt } = task;
  const label = `task ${name}, step ${step}`;
  const error =
    lastError && `${lastError.code}: ${withoutLabel(lastError.message ?? hidden, label)}`;
  return {
    id: printable(id),
    task: printable(name),
    started: timeText(startedAt),
    status,
    step: printable(step),
    attempt,
    until: wakeAt === undefined ? "" : timeText(wakeAt),
    "last error": printable(error ?? ""),
  };
}

/** The warning that an operator must confirm before a task is canceled. */
export function cancelWarning(kind: "task" | "timer", id: string, key: string): string {
  if (kind === "timer") return printable(`Timer ${id} of ${key} will not fire again.`);
  return printable(`Task ${id} of ${key} will stop. Steps that it has run are not undone.`);
}

export function expiryText({ expireAt }: PendingWork, timeText: TimeText): string {
  return expireAt === undefined ? "No expiry is set." : `Expires at ${timeText(expireAt)}.`;
}

export const unfinishedAdvice =
  "repeat the import or the rewind, resume the restore, or remove the key with latticework state delete";

export const unfinishedText = `This key is only partly written, and refuses calls. If the writing was interrupted, ${unfinishedAdvice}.`;

/** A list's heading, such as "3 timers", "No timers" or "300 timers, the first 100 shown". */
export function listTitle(noun: string, count: number, shownCount: number): string {
  if (count === 0) return `No ${noun}s`;
  const all = counted(count, noun);
  return shownCount < count ? `${all}, the first ${shownCount} shown` : all;
}

/** A footnote on the nodes or partitions that a list does not cover. Empty if it covers all. */
export function uncoveredNotes(
  view: Pick<RefusedView, "notReported" | "missingPartitions">,
): readonly string[] {
  const { notReported, missingPartitions } = view;
  if (missingPartitions === 0 || notReported.length > 0) return notReportedNotes(notReported);
  return [
    `Not reported: ${counted(missingPartitions, "partition")} without a primary or a majority.`,
  ];
}

/** A footnote that names the nodes that did not report. Empty if there are none. */
export function notReportedNotes(nodes: readonly string[]): readonly string[] {
  if (nodes.length === 0) return [];
  return [`${nodes.join(", ")}: not reported (no answer).`];
}

/** The message that explains why a key's pending work could not be reported. */
export function notInspectedText({ node }: InspectionView): string {
  return node === "" ? "Not reported: this key has no primary." : notReportedNotes([node])[0]!;
}

/** A footnote on the grants needed to see hidden cells. Empty if `rows` hide nothing. */
export function hiddenNotes(rows: readonly Row[]): readonly string[] {
  const isHiding = rows.some((row) =>
    Object.values(row).some((cell) => String(cell).endsWith(hidden)),
  );
  const note =
    "To see keys, you need the list or operate grant; for messages, operate or both list and watch; " +
    "for inputs, watch; for the errors of tasks, operate. The watch grant applies only to functions with watchState.";
  return isHiding ? [note] : [];
}

function callCells(send: SendView): Row {
  const { operation, input = hidden } = send;
  return { target: printable(targetText(send)), handler: operation, input: printable(input) };
}

function targetText({ target }: SendView): string {
  return target.includes("/") ? target : `${target}/${hidden}`;
}

function reasonText({ message = "", target, operation }: RefusedSendView): string {
  return withoutLabel(message, `${target} ${operation}`);
}

/** Strips a leading `label: ` from a message, because the row already shows the key and handler. */
export function withoutLabel(message: string, label: string): string {
  return message.startsWith(`${label}: `) ? message.slice(label.length + 2) : message;
}

/** Formats a timer's period exactly. `durationText` alone would show 150 s as "2 min". */
function periodText(ms: number): string {
  const units = [86_400_000, 3_600_000, 60_000];
  const unitMs = units.find((length) => ms >= 2 * length) ?? 1_000;
  return ms % unitMs === 0 ? durationText(ms) : `${ms / 1_000} s`;
}
