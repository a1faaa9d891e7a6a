/** The orders that retry and discard failed work, with their warnings. */
import {
  discardWarning,
  failedTitle,
  type FailedItem,
  type FailedView,
} from "../views/failed-work.ts";
import { forceWarning, sweepText } from "../views/task-rows.ts";
import type { SweepProgress } from "../views/task-views.ts";
import { printable } from "../views/wording.ts";
import { queryOf } from "./place.ts";
import { pathOf } from "./requests.ts";
import type { Order } from "./use-orders.tsx";

/** Orders by the labels of their buttons. */
export type Offered = Readonly<Record<string, Order<SweepProgress>>>;

export function ordersForItem(
  item: Pick<FailedItem, "key" | "id" | "needsForce"> & { readonly count?: number },
  work: string,
): Offered {
  const { retry, force, discard } = ordersFor(
    printable(`${work} of ${item.key}`),
    (route) => pathOf("admin", route, item.key) + queryOf({ id: item.id }),
    item.count ?? 1,
  );
  return {
    ...(item.needsForce === true ? { "Force retry": force } : { Retry: retry }),
    Discard: discard,
  };
}

/** The orders for all pages of a list. `path` applies the list's filter to a route. */
export function ordersForAll(view: FailedView, path: (route: string) => string): Offered {
  const subject = failedTitle(view);
  const { retry, force, discard } = ordersFor(subject, path, view.count);
  return {
    "Retry all": { ...retry, warning: `Retry ${subject}?\n\nFix the cause first.` },
    ...(view.items.some((item) => item.needsForce === true) && { "Force all": force }),
    "Discard all": discard,
  };
}

function ordersFor(subject: string, path: (route: string) => string, count: number) {
  const retry: Order<SweepProgress> = {
    path: path("retry-failed"),
    done: (progress) =>
      `${sweepText("Retried", progress, "item")}. Work that fails again returns to the list.`,
  };
  const warning = `Force a retry of ${subject}?\n\n${forceWarning}`;
  const discard: Order<SweepProgress> = {
    path: `${path("discard-failed")}&countMax=${count}`,
    warning: `Discard ${subject}?\n\n${discardWarning}`,
    done: (progress) => sweepText("Discarded", progress, "item"),
  };
  return {
    retry,
    force: { ...retry, path: `${retry.path}&force=true&countMax=${count}`, warning },
    discard,
  };
}
