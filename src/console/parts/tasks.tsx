/** The tasks of a key, each with a button to cancel it. */
import { useState } from "preact/hooks";
import { cancelWarning } from "../../views/failure-rows.ts";
import type { Row } from "../../views/rows.ts";
import type { PendingTaskView } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";
import { pathOf, problemOf, request, type Problem } from "../requests.ts";
import { Failure } from "./shown.tsx";
import { Table } from "./table.tsx";

interface TasksProps {
  /** The name of the entity, as `function/key`. */
  readonly name: string;
  readonly tasks: readonly PendingTaskView[];
  /** One table row per task, in the order of `tasks`. */
  readonly rows: readonly Row[];
  readonly mayOperate: boolean;
}

export function Tasks({ name, tasks, rows, mayOperate }: TasksProps) {
  const [outcome, setOutcome] = useState<string | Problem>("");
  const cancel = (id: string): void => {
    if (!confirm(cancelWarning(id, name))) return;
    setOutcome("");
    const path = `${pathOf("admin", "cancel", name)}?task=${encodeURIComponent(id)}`;
    request(path, { method: "POST" }).then(
      () => setOutcome(`Canceled task ${printable(id)}.`),
      (error: unknown) => setOutcome(problemOf(error)),
    );
  };
  const action = (label: string, index: number) => {
    const { id } = tasks[index]!;
    return (
      <button aria-label={`${label} task ${printable(id)}`} onClick={() => cancel(id)}>
        {label}
      </button>
    );
  };
  // The button comes first: a long error would push it out of sight.
  const shown = mayOperate ? rows.map((row) => ({ action: "Cancel", ...row })) : rows;
  return (
    <>
      <Table label="Tasks" rows={shown} by="id" cells={{ action }} />
      {typeof outcome !== "string" && <Failure problem={outcome} />}
      {typeof outcome === "string" && outcome !== "" && (
        <p class="notice good" role="status">
          {outcome}
        </p>
      )}
    </>
  );
}
