/** A table of a key's tasks, timers or sends, each with a button that ends it. */
import { useState } from "preact/hooks";
import type { Row } from "../../views/rows.ts";
import { problemOf, request, type Problem } from "../requests.ts";
import { Failure } from "./shown.tsx";
import { Table } from "./table.tsx";

export interface Action {
  /** What the button acts on, such as "task answer-7". */
  readonly subject: string;
  /** The consequence, which the operator must confirm. */
  readonly warning: string;
  /** The path to post to. */
  readonly path: string;
}

interface ActionTableProps {
  readonly label: string;
  readonly rows: readonly Row[];
  /** The column that identifies a row. */
  readonly by: string;
  readonly verb: "Cancel" | "Discard";
  /** One action per row, in the order of `rows`. */
  readonly actions: readonly Action[];
  readonly mayOperate: boolean;
}

export function ActionTable({ label, rows, by, verb, actions, mayOperate }: ActionTableProps) {
  const [outcome, setOutcome] = useState<string | Problem>("");
  const perform = ({ subject, warning, path }: Action): void => {
    if (!confirm(warning)) return;
    setOutcome("");
    request(path, { method: "POST" }).then(
      () => setOutcome(`${verb}ed ${subject}.`),
      (error: unknown) => setOutcome(problemOf(error)),
    );
  };
  const button = (_: string, index: number) => {
    const action = actions[index]!;
    return (
      <button aria-label={`${verb} ${action.subject}`} onClick={() => perform(action)}>
        {verb}
      </button>
    );
  };
  // The button comes first: a long error would push it out of sight.
  const shown = mayOperate ? rows.map((row) => ({ action: verb, ...row })) : rows;
  return (
    <>
      <Table label={label} rows={shown} by={by} cells={{ action: button }} />
      {typeof outcome !== "string" && <Failure problem={outcome} />}
      {typeof outcome === "string" && outcome !== "" && (
        <p class="notice good" role="status">
          {outcome}
        </p>
      )}
    </>
  );
}
