/** The page that summarizes the cluster's health, load and recent events. */
import { bucketFacts } from "../../views/bucket-views.ts";
import { briefNodeRows, connectorRow, releaseRow } from "../../views/rows.ts";
import type { Moment, Overview, Remark } from "../../views/views.ts";
import { counted, rounded, undefinedFunctionText } from "../../views/wording.ts";
import type { PageProps } from "../page.ts";
import { Card } from "../parts/card.tsx";
import { Chart } from "../parts/chart.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { Facts } from "../parts/facts.tsx";
import { Findings } from "../parts/findings.tsx";
import { stateCell } from "../parts/marks.tsx";
import { Moments } from "../parts/moments.tsx";
import { Shown } from "../parts/shown.tsx";
import { Table } from "../parts/table.tsx";
import { TaskNotices } from "../parts/task-marks.tsx";
import { cellText, commandText, timeText } from "../texts.ts";
import { useView } from "../use-polled.ts";

const momentsShown = 5;

export function OverviewPage({ overview, samples }: PageProps) {
  const timeline = useView("timeline");
  return (
    <Shown asked={overview}>
      {(view) => (
        <>
          <p class={`notice summary ${view.healthy ? "good" : "bad"}`} role="status">
            {view.summary}
          </p>
          {view.savedAside?.map((remark) => (
            <Warning key={remark.advice} remark={remark} />
          ))}
          <TaskNotices overview={view} />
          {!view.healthy && (
            <Findings findings={view.troubles.map((each) => ({ ...each, isGood: false }))} />
          )}
          {view.undefinedFunctions.map((each) => (
            <p key={each.name} class="notice warning">
              {undefinedFunctionText(each)}
            </p>
          ))}
          {[view.warnings, view.failingKeys]
            .flatMap((some = []) => some)
            .map((each) => (
              <Warning key={each.what} remark={each} />
            ))}
          {view.deployBuild && <Warning remark={view.deployBuild} />}
          {view.refusedSendCount > 0 && (
            <p class="notice warning">
              <a href="#failures">{counted(view.refusedSendCount, "refused send")}</a> to retry or
              discard
            </p>
          )}
          <Tiles view={view} />
          <div class="columns">
            <Chart
              title="Calls per second"
              samples={samples}
              series={{
                all: ({ callsPerS }) => callsPerS,
                failed: ({ failuresPerS }) => failuresPerS,
              }}
            />
            <Chart
              title="Milliseconds per call"
              samples={samples}
              series={{ p50: ({ p50Ms }) => p50Ms, p99: ({ p99Ms }) => p99Ms }}
            />
          </div>
          <div class="columns">
            <Card title="Nodes">
              <Table label="Nodes" rows={briefNodeRows(view.nodes)} cells={{ state: stateCell }} />
            </Card>
            <Card title="Recent events">
              <Shown asked={timeline}>{(moments) => <Moments moments={lastOf(moments)} />}</Shown>
            </Card>
          </div>
          {view.bucket && (
            <Card title="Continuous backup">
              <Facts facts={bucketFacts(view.bucket)} />
            </Card>
          )}
          {view.connectors && (
            <Card title="Connectors">
              <Table label="Connectors" rows={view.connectors.map(connectorRow)} />
            </Card>
          )}
          {view.releases && (
            <Card title="Releases">
              <Table
                label="Releases"
                by="release"
                rows={view.releases.map((each) => releaseRow(each, timeText))}
                empty="Nothing is deployed yet: the nodes run the code that they were started with."
              />
            </Card>
          )}
          <Elsewhere words={["status"]} path="admin/overview" />
        </>
      )}
    </Shown>
  );
}

function Warning({ remark: { what, advice, command } }: { readonly remark: Remark }) {
  return (
    <p class="notice warning">
      {what}
      <br />
      {advice}
      {command && (
        <>
          : <code>{commandText(command)}</code>
        </>
      )}
    </p>
  );
}

/**
 * Returns the latest timeline events. Omits `primary.ended` events, because the new primary reports
 * the same handover in an event of its own.
 */
function lastOf(moments: readonly Moment[]): readonly Moment[] {
  return moments.filter(({ type }) => type !== "primary.ended").slice(-momentsShown);
}

function Tiles({ view }: { readonly view: Overview }) {
  const figures = {
    "Calls/s": view.callsPerS,
    "Failures/s": view.failuresPerS,
    "p50 ms": view.p50Ms,
    "p99 ms": view.p99Ms,
    "Changes to confirm": view.unconfirmedCommits,
    "Partitions to copy": view.lackingCount,
  };
  return (
    <dl class="tiles">
      {Object.entries(figures).map(([name, figure]) => (
        <div key={name} class="card">
          <dt>{name}</dt>
          <dd>{cellText(rounded(figure))}</dd>
        </div>
      ))}
    </dl>
  );
}
