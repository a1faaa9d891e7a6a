/**
 * The page that lists failed calls, calls sent with `ctx.send` that their target refused, and calls
 * quarantined for blocking a node.
 */
import { hiddenNotes, listTitle, refusedNotes, refusedSendRow } from "../../views/failure-rows.ts";
import type { RefusedView } from "../../views/views.ts";
import type { PageProps } from "../page.ts";
import { Card } from "../parts/card.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { HandlerFailures } from "../parts/handler-failures.tsx";
import { Notes } from "../parts/notes.tsx";
import { QuarantinedCalls } from "../parts/quarantined-calls.tsx";
import { RedeliverAll } from "../parts/redeliver-all.tsx";
import { RefusedSends } from "../parts/refused-sends.tsx";
import { Shown } from "../parts/shown.tsx";
import { TaskNotices } from "../parts/task-marks.tsx";
import { linkTo, queryOf } from "../place.ts";
import { pathOf } from "../requests.ts";
import { timeText } from "../texts.ts";
import { usePolled } from "../use-polled.ts";

export function FailuresPage({ choices, overview, visitor }: PageProps) {
  const { function: name = "", after = "" } = choices;
  const words = name === "" ? [] : [name];
  const path = pathOf("admin", "refused", ...words) + queryOf({ after });
  const pageAfter = (place: string): string => linkTo("failures", { function: name, after: place });
  return (
    <>
      <p class="links">{name !== "" && <a href="#failures">All functions</a>}</p>
      {overview.value && <TaskNotices overview={overview.value} />}
      <Card title={name === "" ? "Refused sends" : `Refused sends from ${name}`}>
        <Shown asked={usePolled<RefusedView>(path)}>
          {(view) => (
            <>
              <p class="links">
                <span class="quiet">
                  {listTitle("refused send", view.count, view.count)}
                  {view.sends.length > 1 ? ", oldest first." : "."}
                </span>
                {after !== "" && <a href={pageAfter("")}>First page</a>}
                {view.next !== undefined && <a href={pageAfter(view.next)}>Next page</a>}
              </p>
              <RefusedSends sends={view.sends} mayOperate={visitor.mayOperate} />
              {visitor.mayOperate && <RedeliverAll sender={name} count={view.count} />}
              <Notes
                notes={[
                  ...hiddenNotes(view.sends.map((send) => refusedSendRow(send, timeText))),
                  ...refusedNotes(view),
                ]}
              />
            </>
          )}
        </Shown>
      </Card>
      <Elsewhere words={["refused", ...words]} path={path} />
      {name === "" && <QuarantinedCalls mayOperate={visitor.mayOperate} />}
      <HandlerFailures name={name} />
    </>
  );
}
