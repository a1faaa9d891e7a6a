/** The page that shows the cluster's usage statistics, counted since the nodes started. */
import { usageNotes, usageRow } from "../../views/rows.ts";
import type { UsageView } from "../../views/views.ts";
import { Card } from "../parts/card.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { Notes } from "../parts/notes.tsx";
import { Shown } from "../parts/shown.tsx";
import { Table } from "../parts/table.tsx";
import { seldomMs, usePolled } from "../use-polled.ts";

const rowsShown = 200;

export function UsagePage() {
  return (
    <Shown asked={usePolled<UsageView>("admin/usage", seldomMs)}>
      {(view) => (
        <>
          <Card title="Since the nodes started">
            <Table
              label="Usage"
              rows={view.rows.slice(0, rowsShown).map(usageRow)}
              empty="No usage has been counted yet."
            />
            <Notes
              notes={[
                ...(view.rows.length > rowsShown ? [`only the top ${rowsShown} are shown`] : []),
                ...usageNotes(view),
              ]}
            />
          </Card>
          <Elsewhere words={["usage"]} path="admin/usage" />
        </>
      )}
    </Shown>
  );
}
