/** The card that shows a key's pending work: its expiry, tasks, timers and outgoing calls. */
import {
  cancelWarning,
  expiryText,
  hiddenNotes,
  listTitle,
  notInspectedText,
  pendingSendRow,
  refusedSendRow,
  taskRow,
  timerRow,
  unfinishedText,
} from "../../views/failure-rows.ts";
import type { PendingWork } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";
import { linkTo } from "../place.ts";
import { pathOf } from "../requests.ts";
import { timeText } from "../texts.ts";
import { useView } from "../use-polled.ts";
import { ActionTable, type Action } from "./action-table.tsx";
import { Card } from "./card.tsx";
import { Elsewhere } from "./elsewhere.tsx";
import { Notes } from "./notes.tsx";
import { Shown } from "./shown.tsx";
import { Table } from "./table.tsx";

interface PendingWorkProps {
  readonly target: { readonly function: string; readonly key: string };
  readonly mayOperate: boolean;
}

export function PendingWorkCard({ target: { function: name, key }, mayOperate }: PendingWorkProps) {
  return (
    <>
      <Card title="Expiry, tasks, timers and sends">
        <Shown asked={useView("inspect", `${name}/${key}`)}>
          {(view) =>
            view.work === undefined ? (
              <Notes notes={[notInspectedText(view)]} />
            ) : (
              <Lists target={{ function: name, key }} work={view.work} mayOperate={mayOperate} />
            )
          }
        </Shown>
      </Card>
      <Elsewhere
        words={["inspect", `${name}/${key}`]}
        path={pathOf("admin", "inspect", name, key)}
      />
    </>
  );
}

function Lists({ target, work, mayOperate }: PendingWorkProps & { readonly work: PendingWork }) {
  const name = `${target.function}/${target.key}`;
  const { tasks: views } = work;
  const tasks = views.map((task) => taskRow(task, timeText));
  const timers = work.timers.map((timer) => timerRow(timer, timeText));
  const sends = work.sends.map((send) => pendingSendRow(send, timeText));
  const refused = work.refused.map((send) => refusedSendRow(send, timeText));
  return (
    <>
      {work.isUnfinished && <p>{unfinishedText}</p>}
      <p>{expiryText(work, timeText)}</p>
      <h3 class="subtitle">{listTitle("task", tasks.length, tasks.length)}</h3>
      <ActionTable
        label="Tasks"
        rows={tasks}
        cells={{
          id: (text, index) => (
            <a href={linkTo("tasks", { ...target, id: views[index]!.id })}>{text}</a>
          ),
        }}
        by="id"
        verb="Cancel"
        actions={views.map(({ id }) => cancel("task", id, name))}
        mayOperate={mayOperate}
      />
      <h3 class="subtitle">{listTitle("timer", work.timerCount, timers.length)}</h3>
      <ActionTable
        label="Timers"
        rows={timers}
        by="timer"
        verb="Cancel"
        actions={work.timers.map(({ id }) => cancel("timer", id, name))}
        mayOperate={mayOperate}
      />
      <h3 class="subtitle">{listTitle("pending send", work.sendCount, sends.length)}</h3>
      <ActionTable
        label="Pending sends"
        rows={sends}
        by="id"
        verb="Discard"
        actions={work.sends.map(({ id }) => discard(id, name))}
        mayOperate={mayOperate}
      />
      <h3 class="subtitle">{listTitle("refused send", work.refusedCount, refused.length)}</h3>
      <Table label="Refused sends" rows={refused} by="id" />
      <p class="links">
        <a href={linkTo("failures", target)}>Failed work of this key</a>
      </p>
      <Notes notes={hiddenNotes([...tasks, ...timers, ...sends, ...refused])} />
    </>
  );
}

function cancel(kind: "task" | "timer", id: string, name: string): Action {
  return {
    subject: `${kind} ${printable(id)}`,
    warning: cancelWarning(kind, id, name),
    path: `${pathOf("admin", "cancel", name)}?${kind}=${encodeURIComponent(id)}`,
  };
}

function discard(id: string, name: string): Action {
  return {
    subject: `send ${id}`,
    warning: printable(`Send ${id} of ${name} will not be tried again.`),
    path: `${pathOf("admin", "discard", name)}?id=${id}`,
  };
}
