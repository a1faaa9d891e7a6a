/** The orders that retry, discard and cancel tasks, with their warnings. */
import { cancelWarning } from "../views/failure-rows.ts";
import { forceWarning, tasksProgressText } from "../views/task-rows.ts";
import type { ListedTaskView, TaskKindView, TasksProgress } from "../views/task-views.ts";
import { counted, printable } from "../views/wording.ts";
import type { Choices } from "./place.ts";
import { pathOf } from "./requests.ts";
import { tasksPath } from "./task-filter.ts";
import type { Order } from "./use-orders.tsx";

/** Orders by the labels of their buttons. */
export type TaskOrders = Readonly<Record<string, Order<TasksProgress>>>;

const discardWarning = "A discarded task cannot be retried, and its steps are not undone.";

export function ordersForTask(task: ListedTaskView): TaskOrders {
  const entity = `${task.function}/${task.key}`;
  const subject = printable(`task ${task.id} of ${entity}`);
  if (task.status !== "failed")
    return {
      Cancel: {
        path: `${pathOf("admin", "cancel", entity)}?task=${encodeURIComponent(task.id)}`,
        warning: cancelWarning("task", task.id, entity),
        done: `Canceled ${subject}.`,
      },
    };
  const path = (route: string): string =>
    `${pathOf("admin", route, entity)}?id=${encodeURIComponent(task.token)}`;
  const retry = { path: path("retry-tasks"), done: `Retried ${subject}.` };
  return {
    ...(task.needsForce === true ? { "Force retry": forced(retry, subject) } : { Retry: retry }),
    Discard: {
      path: path("discard-tasks"),
      warning: `Discard ${subject}?\n\n${discardWarning}`,
      done: `Discarded ${subject}.`,
    },
  };
}

/** The orders for the failed tasks that match a filter, which must name their kind. */
export function ordersForKind(
  kind: TaskKindView,
  filter: Choices,
  offersForce: boolean,
): TaskOrders {
  const subject = printable(
    `${counted(kind.failed, "failed task")} of ${kind.function}.${kind.name}`,
  );
  const path = (route: string): string => tasksPath(route, filter, { all: "true" });
  const retry: Order<TasksProgress> = {
    path: path("retry-tasks"),
    warning: `Retry ${subject}?\n\nFix the cause first. Finished steps do not run again.`,
    done: (progress) => tasksProgressText("Retried", progress),
  };
  return {
    "Retry all": retry,
    ...(offersForce && { "Force all": forced(retry, subject) }),
    "Discard all": {
      path: path("discard-tasks"),
      warning: `Discard ${subject}?\n\n${discardWarning}`,
      done: (progress) => tasksProgressText("Discarded", progress),
    },
  };
}

function forced(retry: Order<TasksProgress>, subject: string): Order<TasksProgress> {
  const warning = `Force a retry of ${subject}?\n\n${forceWarning}`;
  return { ...retry, path: `${retry.path}&force=true`, warning };
}
