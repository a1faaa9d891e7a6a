/** The page that counts and lists the cluster's tasks. */
import { tasksNotes } from "../../views/task-rows.ts";
import {
  taskStatuses,
  type ListedTaskView,
  type TaskKindView,
  type TasksView,
} from "../../views/task-views.ts";
import { counted, printable } from "../../views/wording.ts";
import type { PageProps } from "../page.ts";
import { Card } from "../parts/card.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { Notes } from "../parts/notes.tsx";
import { Shown } from "../parts/shown.tsx";
import {
  countOf,
  ErrorText,
  kindText,
  OrderButtons,
  StatusBadge,
  tones,
} from "../parts/task-marks.tsx";
import { WorkFilter } from "../parts/work-filter.tsx";
import { linkTo, type Choices } from "../place.ts";
import { ordersForTask } from "../task-orders.ts";
import { cellText, timeText } from "../texts.ts";
import { useOrders, type Orders } from "../use-orders.tsx";
import { usePolled } from "../use-polled.ts";
import { commandOf, filteredPath } from "../work-filter.ts";
import { TaskPage } from "./task.tsx";

const pageLength = 25;

export function TasksPage(props: PageProps) {
  return props.choices.id === undefined ? (
    <AllTasks {...props} />
  ) : (
    <TaskPage key={location.hash} {...props} />
  );
}

function AllTasks({ choices: given, functions, overview, visitor }: PageProps) {
  // A key means nothing without its function.
  const choices = given.function === undefined ? { ...given, key: "" } : given;
  const { status = "", after = "" } = choices;
  const path = filteredPath("tasks", choices, { status, after, limit: `${pageLength}` });
  const orders = useOrders();
  const shared = { choices, orders: visitor.mayOperate ? orders : undefined };
  return (
    <>
      {overview.value && <Totals kinds={overview.value.tasks ?? []} />}
      <WorkFilter page="tasks" choices={choices} functions={functions} />
      <div class="stack outcome">{orders.outcome}</div>
      <Shown asked={usePolled<TasksView>(path)}>
        {(view) => (
          <>
            {view.kinds.length > 0 && (
              <Card title="By kind">
                <ul class="entries" aria-label="Kinds of tasks">
                  {view.kinds.map((kind) => (
                    <Kind key={kindText(kind)} kind={kind} view={view} {...shared} />
                  ))}
                </ul>
              </Card>
            )}
            <List view={view} {...shared} />
          </>
        )}
      </Shown>
      <Elsewhere words={commandOf("tasks", choices)} path={path} />
    </>
  );
}

/** The counts of the whole cluster, whatever the filter says. */
function Totals({ kinds }: { readonly kinds: readonly TaskKindView[] }) {
  return (
    <div class="tiles">
      {taskStatuses.map((status) => (
        <a key={status} class="card" href={linkTo("tasks", { status })}>
          <span class={`dot quiet ${tones[status]}`}>{status}</span>
          <strong>{cellText(countOf(kinds, status))}</strong>
        </a>
      ))}
    </div>
  );
}

interface ListProps {
  readonly view: TasksView;
  readonly choices: Choices;
  /** Absent if the visitor may not operate. */
  readonly orders: Orders | undefined;
}

function Kind({ kind, view, choices, orders }: ListProps & { readonly kind: TaskKindView }) {
  const title = kindText(kind);
  const filter = { ...choices, function: kind.function, name: kind.name, after: "" };
  return (
    <li>
      <div class="links">
        <strong>{title}</strong>
        {taskStatuses
          .filter((status) => kind[status] > 0)
          .map((status) => (
            <a
              key={status}
              class={`badge ${tones[status]}`}
              href={linkTo("tasks", { ...filter, status })}
            >
              {cellText(kind[status])} {status}
            </a>
          ))}
      </div>
      {orders && kind.failed > 0 && (
        <a href={linkTo("failures", { ...filter, kind: "task", status: "", age: "" })}>
          Retry or discard
        </a>
      )}
      {view.errors
        .filter((error) => kindText(error) === title)
        .map((error, index) => (
          <p key={index} class="reason">
            <strong>{cellText(error.count)} ×</strong> <ErrorText error={error} />
          </p>
        ))}
    </li>
  );
}

function List({ view, choices, orders }: ListProps) {
  const pageAfter = (after: string): string => linkTo("tasks", { ...choices, after });
  return (
    <Card title={view.count === 0 ? "No tasks match" : counted(view.count, "task")}>
      <p class="links">
        <span class="quiet">
          {view.count > 1 && "Oldest first. "}Tasks that succeeded or were canceled are not kept.
        </span>
        {choices.after !== undefined && <a href={pageAfter("")}>First page</a>}
        {view.next !== undefined && <a href={pageAfter(view.next)}>Next page</a>}
      </p>
      <ul class="entries tasks" aria-label="Tasks">
        {view.tasks.map((task) => (
          <Entry key={`${task.function}/${task.key}/${task.token}`} task={task} orders={orders} />
        ))}
      </ul>
      <Notes notes={tasksNotes(view)} />
    </Card>
  );
}

function Entry({ task, orders }: Pick<ListProps, "orders"> & { readonly task: ListedTaskView }) {
  const { key, step = "", attempt = 1, wakeAt, error } = task;
  const title = printable(`${task.function}/${key} ${task.name}`);
  return (
    <li>
      <StatusBadge status={task.status} />
      <div>
        <a class="clipped" href={linkTo("tasks", { function: task.function, key, id: task.token })}>
          {title}
        </a>
        <p class="clipped quiet">
          {timeText(task.startedAt)} · {printable(task.id)}
        </p>
      </div>
      <div>
        <p class="clipped">
          <strong>{printable(step)}</strong>
          {attempt > 1 && `, attempt ${attempt}`}
          {wakeAt !== undefined && ` until ${timeText(wakeAt)}`}
        </p>
        {error && (
          <p class="clipped">
            <ErrorText error={error} label={`task ${task.name}, step ${step}`} />
          </p>
        )}
      </div>
      {orders && task.status !== "failed" && (
        <OrderButtons subject={title} offered={ordersForTask(task)} orders={orders} />
      )}
    </li>
  );
}
