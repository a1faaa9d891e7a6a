/** The list of failed work, and its words for the command line and the console. */
import { hidden, uncoveredNotes } from "./failure-rows.ts";
import type { Row, TimeText } from "./rows.ts";
import { counted, printable } from "./wording.ts";

export const failedKinds = ["send", "event", "timer", "task", "message"] as const;

/** What the id of a task begins with. Its token or its own id follows. */
export const taskIdPrefix = "task:";
/** The id of the messages that a sink's key has set aside. They are handled together. */
export const messagesId = "messages";

/** One page of the failed work that matches a filter. The counts cover all pages. */
export interface FailedView {
  readonly count: number;
  /** The parts of `count`. The calls are sends, events and timers. */
  readonly counts: { readonly calls: number; readonly tasks: number; readonly messages: number };
  /** How much of `count` is omitted because the requester may not list its keys. */
  readonly hiddenCount: number;
  /** Calls and then tasks, each oldest first, and then messages by key. */
  readonly items: readonly FailedItem[];
  /** The cursor to pass as `after` for the next page. Absent on the last page. */
  readonly next?: string | undefined;
  readonly missingPartitions: number;
  readonly notReported: readonly string[];
  /** The sinks of which some keys could not be read. */
  readonly unreadSinks: readonly string[];
  /** How many keys of sinks cannot publish their queue, but have set nothing aside. */
  readonly stalledCount: number;
  /** The functions that have keys but no code. If one was a sink, its messages cannot be read. */
  readonly removedFunctions: readonly string[];
  /** Whether sinks were passed over, because the filter asks for a name or an age. */
  readonly skipsSinks: boolean;
}

/** A failed call or task, or a key's messages. Details that the requester may not see are absent. */
export interface FailedItem {
  readonly kind: (typeof failedKinds)[number];
  /** The key that keeps the item, as `function/key`. For a send or an event, that is the sender. */
  readonly key: string;
  /** Identifies the item within its key. */
  readonly id: string;
  /** The number of messages, and 1 for every other kind. */
  readonly count: number;
  /** When the work failed. A sink does not record that. */
  readonly at?: number | undefined;
  /** The name of the handler or task. */
  readonly name?: string;
  /** The recipient of a call, or only its function if the requester may not list the key. */
  readonly target?: string;
  readonly input?: string | undefined;
  readonly step?: string | undefined;
  readonly code?: string | undefined;
  readonly message?: string | undefined;
  /** Whether a retry could do harm, so that it must be forced. */
  readonly needsForce?: boolean | undefined;
}

export const discardWarning = "Discarded work cannot be retried, and nothing is undone.";

/** Sums up a list, as in "3 failed calls, 1 failed task". */
export function failedTitle({ counts }: Pick<FailedView, "counts">): string {
  const parts = [
    [counts.calls, "failed call"],
    [counts.tasks, "failed task"],
    [counts.messages, "set-aside message"],
  ] as const;
  const texts = parts.flatMap(([count, noun]) => (count > 0 ? counted(count, noun) : []));
  return texts.join(", ") || "No failed work found";
}

export function failedRow(item: FailedItem, timeText: TimeText) {
  const { kind, key, id, at, code, message = hidden } = item;
  return {
    failed: at === undefined ? "" : timeText(at),
    kind,
    key: printable(key),
    id,
    work: printable(workText(item)),
    reason: printable(code === undefined ? message : `${code}: ${message}`),
  } satisfies Row;
}

function workText(item: FailedItem): string {
  const { kind, count, name = "", target = "", input = "", step, needsForce } = item;
  if (kind === "message") return counted(count, "message");
  const work = `${kind === "timer" ? "" : target} ${name} ${input}`.trim();
  return [work, step && `step ${step}`, needsForce && "needs force"].filter(Boolean).join(", ");
}

/** The footnotes on the parts of the cluster that a list does not cover. */
export function gapNotes(view: FailedView): readonly string[] {
  return [...uncoveredNotes(view), ...unreadNotes(view.unreadSinks)];
}

export function unreadNotes(sinks: readonly string[]): readonly string[] {
  return sinks.map(
    (name) =>
      `Not reported: the sink ${name}, whose keys did not all answer in time. Name a key to ask only that one.`,
  );
}

/** The footnotes on all that a list leaves out. */
export function failedNotes(view: FailedView): readonly string[] {
  const { hiddenCount, counts, skipsSinks, stalledCount, removedFunctions } = view;
  const notes = [
    hiddenCount > 0 &&
      `Not shown: ${counted(hiddenCount, "item")} of keys that you are not allowed to list.`,
    skipsSinks && "Not included: the messages of sinks, which have no name or age.",
    stalledCount > 0 &&
      `Not included: the queued messages of ${counted(stalledCount, "sink key")} that cannot publish. latticework status says what to do.`,
    removedFunctions.length > 0 &&
      `No longer defined: ${removedFunctions.join(", ")}. A removed sink's messages are listed once you define it again.`,
    view.items.some(({ kind, code }) => kind !== "task" && code === "handler_error") &&
      "latticework failures shows what the handlers threw most recently.",
    counts.messages > 0 &&
      "A key's messages are retried or discarded together. latticework tail KEY shows why they were rejected.",
  ];
  return [...notes.filter((note) => note !== false), ...gapNotes(view)];
}
