/** The refusals and errors of each handler, with the latest messages. */
import {
  failureRow,
  handlerRow,
  hiddenNotes,
  latestFailures,
  notReportedNotes,
} from "../../views/failure-rows.ts";
import type { FailuresView } from "../../views/views.ts";
import { linkTo } from "../place.ts";
import { pathOf } from "../requests.ts";
import { timeText } from "../texts.ts";
import { useView } from "../use-polled.ts";
import { Card } from "./card.tsx";
import { Elsewhere } from "./elsewhere.tsx";
import { Notes } from "./notes.tsx";
import { Shown } from "./shown.tsx";
import { Table } from "./table.tsx";

/** Shows the failed calls of the function `name`, or of all functions if `name` is "". */
export function HandlerFailures({ name }: { readonly name: string }) {
  const words = name === "" ? [] : [name];
  return (
    <>
      <Card title={name === "" ? "Refusals and errors" : `Refusals and errors of ${name}`}>
        <Shown asked={useView("failures", ...words)}>{(view) => <Handlers view={view} />}</Shown>
      </Card>
      <Elsewhere words={["failures", ...words]} path={pathOf("admin", "failures", ...words)} />
    </>
  );
}

function Handlers({ view }: { readonly view: FailuresView }) {
  const latest = latestFailures(view);
  const rows = latest.map((failure) => failureRow(failure, timeText));
  return (
    <>
      <Table
        label="Failed calls by handler"
        rows={view.handlers.map(handlerRow)}
        empty="None since the nodes started."
        cells={{ function: (name) => <a href={linkTo("failures", { function: name })}>{name}</a> }}
      />
      {latest.length > 0 && (
        <>
          <h3 class="subtitle">Latest messages</h3>
          <ul class="scroll entries" aria-label="Latest messages" tabIndex={0}>
            {latest.map(({ kind, code, node, handler, function: name, key }, index) => {
              const { time, key: entity, message } = rows[index]!;
              return (
                <li key={index}>
                  <div>
                    {key === undefined ? (
                      entity
                    ) : (
                      <a href={linkTo("state", { function: name, key })}>{entity}</a>
                    )}{" "}
                    {handler}: {message}
                    <p class="links quiet">
                      <span class={kind === "error" ? "badge bad" : "badge warning"}>{kind}</span>
                      <span>{time}</span>
                      <code>{code}</code>
                      <span>on {node}</span>
                    </p>
                  </div>
                </li>
              );
            })}
          </ul>
        </>
      )}
      <Notes notes={[...hiddenNotes(rows), ...notReportedNotes(view.notReported)]} />
    </>
  );
}
