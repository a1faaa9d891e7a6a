/** A button that redelivers all refused sends, and shows the progress. */
import { progressText } from "../../views/failure-rows.ts";
import type { ResolveProgress } from "../../views/views.ts";
import { pathOf } from "../requests.ts";
import { useOrders } from "../use-orders.tsx";

interface RedeliverAllProps {
  /** The function whose sends are redelivered, or "" for all. */
  readonly sender: string;
  readonly count: number;
}

export function RedeliverAll({ sender, count }: RedeliverAllProps) {
  const { give, isBusy, outcome } = useOrders();
  const begin = (): void =>
    void give({
      path: `${pathOf("admin", "redeliver", sender)}?all=true`,
      warning: "Send all of these calls again? Fix the cause first.",
      done: (progress: ResolveProgress) => progressText("Redelivered", progress),
    });
  return (
    <>
      <p class="links">
        {count > 1 && (
          <button disabled={isBusy} onClick={begin}>
            Redeliver all
          </button>
        )}
      </p>
      {outcome}
    </>
  );
}
