/** The orders that an operator can give for one task. */
import { taskIdPrefix } from "../views/failed-work.ts";
import { cancelWarning } from "../views/failure-rows.ts";
import type { ListedTaskView } from "../views/task-views.ts";
import { printable } from "../views/wording.ts";
import { ordersForItem, type Offered } from "./failed-orders.ts";
import { pathOf } from "./requests.ts";

export function ordersForTask(task: ListedTaskView): Offered {
  const key = `${task.function}/${task.key}`;
  if (task.status === "failed")
    return ordersForItem({ ...task, key, id: taskIdPrefix + task.token }, `task ${task.id}`);
  return {
    Cancel: {
      path: `${pathOf("admin", "cancel", key)}?task=${encodeURIComponent(task.id)}`,
      warning: cancelWarning("task", task.id, key),
      done: printable(`Canceled task ${task.id} of ${key}.`),
    },
  };
}
