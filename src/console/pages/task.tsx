/** The page of one task: its status, its input, and its steps on a timeline. */
import type { TaskDetailView } from "../../views/task-views.ts";
import { printable } from "../../views/wording.ts";
import type { PageProps } from "../page.ts";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { Recorded } from "../parts/recorded.tsx";
import { Shown } from "../parts/shown.tsx";
import { StepTimeline } from "../parts/step-timeline.tsx";
import { ErrorText, kindText, OrderButtons, StatusBadge } from "../parts/task-marks.tsx";
import { Facts } from "../parts/facts.tsx";
import { linkTo, linkToKey, queryOf } from "../place.ts";
import { pathOf } from "../requests.ts";
import { ordersForTask } from "../task-orders.ts";
import { timeText } from "../texts.ts";
import { useOrders, type Orders } from "../use-orders.tsx";
import { usePolled } from "../use-polled.ts";

export function TaskPage({ choices, visitor }: PageProps) {
  const { function: name = "", key = "", id = "" } = choices;
  const entity = `${name}/${key}`;
  const path = pathOf("admin", "task", entity) + queryOf({ id });
  const asked = usePolled<TaskDetailView>(path);
  const orders = useOrders();
  return (
    <>
      <p class="links">
        <a href="#tasks">All tasks</a>
        <a href={linkTo("tasks", { function: name, key })}>Tasks of this key</a>
        <a href={linkToKey(entity)}>State of this key</a>
      </p>
      {orders.outcome}
      {asked.problem?.code === "not_found" ? (
        <p class="notice plain" role="status">
          This task is no longer kept: it has ended, or was discarded.
        </p>
      ) : (
        <Shown asked={asked}>
          {(task) => (
            <>
              <Summary task={task} orders={visitor.mayOperate ? orders : undefined} />
              <StepTimeline task={task} />
            </>
          )}
        </Shown>
      )}
      <Elsewhere words={["tasks", entity, `--id=${id}`]} path={path} />
    </>
  );
}

function Summary({
  task,
  orders,
}: {
  readonly task: TaskDetailView;
  readonly orders: Orders | undefined;
}) {
  const { status, failedAt, wakeAt, error } = task;
  return (
    <section class="card">
      <div class="links">
        <h2>{kindText(task)}</h2>
        <StatusBadge status={status} />
        {orders && (
          <OrderButtons subject="this task" offered={ordersForTask(task)} orders={orders} />
        )}
      </div>
      <Facts
        facts={{
          Key: task.key,
          Id: task.id,
          Step: task.step,
          Started: timeText(task.startedAt),
          Failed: failedAt && timeText(failedAt),
          Wakes: wakeAt && timeText(wakeAt),
          Retries: task.retryCount === 0 ? "" : task.retryCount,
          "On end": task.onEnd,
        }}
      />
      {error && (
        <p class={status === "failed" ? "notice bad" : "notice warning"}>
          <ErrorText error={error} />
        </p>
      )}
      {task.warning && (
        <p class="notice warning">A retry must be forced: {printable(task.warning)}.</p>
      )}
      <Recorded title="Input" text={task.input} />
    </section>
  );
}
