/** The small parts that the views of tasks share. */
import { hidden, withoutLabel } from "../../views/failure-rows.ts";
import { sum } from "../../views/sum.ts";
import { uncountedNotes } from "../../views/task-rows.ts";
import type { StepView, TaskErrorView, TaskKindView, TaskStatus } from "../../views/task-views.ts";
import type { Overview } from "../../views/views.ts";
import { counted, printable, type Tone } from "../../views/wording.ts";
import type { Offered } from "../failed-orders.ts";
import { linkTo } from "../place.ts";
import type { Orders } from "../use-orders.tsx";
import { Notes } from "./notes.tsx";

export const tones: Readonly<Record<TaskStatus | StepView["state"], Tone | "idle">> = {
  failed: "bad",
  stuck: "warning",
  retrying: "warning",
  running: "plain",
  waiting: "idle",
  sleeping: "idle",
  done: "good",
};

export function StatusBadge({ status }: { readonly status: keyof typeof tones }) {
  return <span class={`badge ${tones[status]}`}>{status}</span>;
}

interface ErrorTextProps {
  readonly error: TaskErrorView;
  /** A prefix of the message to omit, because the page already names the task and step. */
  readonly label?: string;
}

export function ErrorText({ error, label = "" }: ErrorTextProps) {
  return (
    <>
      <code class="quiet">{error.code}</code>{" "}
      {printable(withoutLabel(error.message ?? hidden, label))}
    </>
  );
}

/** One notice for all failed tasks, and one for all stuck ones. */
export function TaskNotices({ overview }: { readonly overview: Overview }) {
  const { tasks: kinds = [], tasksNotReported } = overview;
  const notice = (status: TaskStatus, advice: string, link: string) => {
    const affected = kinds.filter((kind) => kind[status] > 0);
    if (affected.length === 0) return null;
    return (
      <p class={`notice ${tones[status]}`}>
        <a href={link}>
          <strong>{counted(countOf(kinds, status), `${status} task`)}</strong>
        </a>{" "}
        {advice}: {affected.map(kindText).join(", ")}
      </p>
    );
  };
  return (
    <>
      {notice("failed", "to retry or discard", linkTo("failures", { kind: "task" }))}
      {notice("stuck", "that cannot go on", linkTo("tasks", { status: "stuck" }))}
      <Notes notes={uncountedNotes(tasksNotReported)} />
    </>
  );
}

interface OrderButtonsProps {
  /** What the buttons act on, for screen readers. */
  readonly subject: string;
  readonly offered: Offered;
  readonly orders: Orders;
}

export function OrderButtons({ subject, offered, orders }: OrderButtonsProps) {
  return (
    <span class="buttons">
      {Object.entries(offered).map(([label, order]) => (
        <button
          key={label}
          aria-label={`${label} ${subject}`}
          disabled={orders.isBusy}
          onClick={() => void orders.give(order)}
        >
          {label}
        </button>
      ))}
    </span>
  );
}

export function kindText(kind: Pick<TaskKindView, "function" | "name">): string {
  return printable(`${kind.function}.${kind.name}`);
}

export function countOf(kinds: readonly TaskKindView[], status: TaskStatus): number {
  return sum(kinds, (kind) => kind[status]);
}
