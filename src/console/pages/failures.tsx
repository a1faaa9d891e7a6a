/** The page that lists failed work to retry or discard, quarantined calls, and the errors of handlers. */
import {
  failedNotes,
  failedRow,
  failedTitle,
  taskIdPrefix,
  type FailedItem,
  type FailedView,
} from "../../views/failed-work.ts";
import { hiddenNotes } from "../../views/failure-rows.ts";
import { ordersForAll, ordersForItem } from "../failed-orders.ts";
import type { PageProps } from "../page.ts";
import { Card } from "../parts/card.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { HandlerFailures } from "../parts/handler-failures.tsx";
import { Notes } from "../parts/notes.tsx";
import { QuarantinedCalls } from "../parts/quarantined-calls.tsx";
import { Shown } from "../parts/shown.tsx";
import { OrderButtons } from "../parts/task-marks.tsx";
import { WorkFilter } from "../parts/work-filter.tsx";
import { choicesOfKey, linkTo, linkToKey, type Choices } from "../place.ts";
import { timeText } from "../texts.ts";
import { useOrders, type Orders } from "../use-orders.tsx";
import { usePolled } from "../use-polled.ts";
import { commandOf, filteredPath } from "../work-filter.ts";

const pageLength = 25;
const notKept =
  "Not kept: calls of clients, repeating timers, timers that call ctx.fail, and messages that a source skips.";

export function FailuresPage({ choices, functions, visitor }: PageProps) {
  const { function: name = "", after = "" } = choices;
  const path = filteredPath("failed", choices, { after, limit: `${pageLength}` });
  const orders = useOrders();
  return (
    <>
      <WorkFilter page="failures" choices={choices} functions={functions} />
      <div class="stack outcome">{orders.outcome}</div>
      <Card title="Failed work">
        <Shown asked={usePolled<FailedView>(path)}>
          {(view) => (
            <List view={view} choices={choices} orders={visitor.mayOperate ? orders : undefined} />
          )}
        </Shown>
      </Card>
      <Elsewhere words={commandOf("failed", choices)} path={path} />
      {name === "" && <QuarantinedCalls mayOperate={visitor.mayOperate} />}
      <HandlerFailures name={name} />
    </>
  );
}

interface ListProps {
  readonly view: FailedView;
  readonly choices: Choices;
  /** Absent if the visitor may not operate. */
  readonly orders: Orders | undefined;
}

function List({ view, choices, orders }: ListProps) {
  const pageAfter = (after: string): string => linkTo("failures", { ...choices, after });
  const offered = ordersForAll(view, (route) => filteredPath(route, choices, { all: "true" }));
  const rows = view.items.map((item) => failedRow(item, timeText));
  return (
    <>
      <p class="links">
        <span>{failedTitle(view)}</span>
        {choices.after !== undefined && <a href={pageAfter("")}>First page</a>}
        {view.next !== undefined && <a href={pageAfter(view.next)}>Next page</a>}
        {orders && view.count > 0 && (
          <OrderButtons subject="that match" offered={offered} orders={orders} />
        )}
      </p>
      <ul class="entries tasks" aria-label="Failed work">
        {view.items.map((item) => (
          <Entry key={`${item.key} ${item.id}`} item={item} orders={orders} />
        ))}
      </ul>
      <Notes notes={[...hiddenNotes(rows), ...failedNotes(view), notKept]} />
    </>
  );
}

function Entry({ item, orders }: Pick<ListProps, "orders"> & { readonly item: FailedItem }) {
  const { kind, key, failed, work, reason } = failedRow(item, timeText);
  const link = linkToWork(item);
  return (
    <li>
      <span class="badge bad">{kind}</span>
      <div>
        <a class="clipped" href={linkToKey(item.key)}>
          {key}
        </a>
        <p class="clipped quiet">{failed}</p>
      </div>
      <div>
        {link === undefined ? <strong>{work}</strong> : <a href={link}>{work}</a>}
        <p>{reason}</p>
      </div>
      {orders && (
        <OrderButtons
          subject={`${key} ${work}`}
          offered={ordersForItem(item, work)}
          orders={orders}
        />
      )}
    </li>
  );
}

/** The link to a task's steps, or to the key that a call went to. */
function linkToWork({ kind, key, id, target = "" }: FailedItem): string | undefined {
  if (kind === "task")
    return linkTo("tasks", { ...choicesOfKey(key), id: id.slice(taskIdPrefix.length) });
  return target.includes("/") ? linkToKey(target) : undefined;
}
