/** A table of a key's tasks, timers or sends, each with a button that ends it. */
import { useOrders } from "../use-orders.tsx";
import { Table, type TableProps } from "./table.tsx";

export interface Action {
  /** What the button acts on, such as "task answer-7". */
  readonly subject: string;
  /** The consequence, which the operator must confirm. */
  readonly warning: string;
  /** The path to post to. */
  readonly path: string;
}

interface ActionTableProps extends TableProps {
  readonly verb: "Cancel" | "Discard";
  /** One action per row, in the order of `rows`. */
  readonly actions: readonly Action[];
  readonly mayOperate: boolean;
}

export function ActionTable({
  rows,
  cells,
  verb,
  actions,
  mayOperate,
  ...table
}: ActionTableProps) {
  const { give, outcome } = useOrders();
  const button = (_: string, index: number) => {
    const action = actions[index]!;
    return (
      <button
        aria-label={`${verb} ${action.subject}`}
        onClick={() => void give({ ...action, done: `${verb}ed ${action.subject}.` })}
      >
        {verb}
      </button>
    );
  };
  // The button comes first: a long error would push it out of sight.
  const shown = mayOperate ? rows.map((row) => ({ action: verb, ...row })) : rows;
  return (
    <>
      <Table {...table} rows={shown} cells={{ ...cells, action: button }} />
      {outcome}
    </>
  );
}
