/** The page that shows how partitions and load are spread over the nodes, and where a key lives. */
import { arcRows, hotPartitionRows } from "../../views/rows.ts";
import type { PageProps } from "../page.ts";
import { Card } from "../parts/card.tsx";
import { Choice, ChoiceForm } from "../parts/choice.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { legendCell } from "../parts/marks.tsx";
import { RingPicture, type KeyPlace } from "../parts/ring-picture.tsx";
import { Shown } from "../parts/shown.tsx";
import { Table } from "../parts/table.tsx";
import { linkTo } from "../place.ts";
import { pathOf } from "../requests.ts";
import { timeText } from "../texts.ts";
import { usePolled, useView } from "../use-polled.ts";

export function RingPage({ choices, functions }: PageProps) {
  const names = functions.filter(({ isStateless }) => !isStateless).map(({ name }) => name);
  const { function: name = names[0] ?? "", key = "" } = choices;
  const place = usePolled<KeyPlace>(key === "" ? undefined : pathOf("admin", "where", name, key));
  return (
    <Shown asked={useView("ring")}>
      {(ring) => (
        <>
          <div class="columns">
            <Card title="Partitions by primary">
              <RingPicture ring={ring} place={place.value} />
              <p class="quiet">
                Each arc is a node. Each outer bar shows the calls to one partition.
                {ring.movedSince !== undefined &&
                  ` Inner ticks mark partitions that have moved since the last join, leave or crash, at ${timeText(ring.movedSince)}.`}
                {place.value &&
                  " The solid line points to the key's primary, and dashed lines to its copies."}
              </p>
            </Card>
            <div class="stack">
              <Card title="Shares">
                <Table label="Shares" rows={arcRows(ring)} cells={{ node: legendCell }} />
              </Card>
              <Card title="Find a key">
                <ChoiceForm page="ring" action="Find">
                  <Choice label="Function" name="function" value={name} options={names} />
                  <Choice label="Key" name="key" value={key} />
                </ChoiceForm>
                {key !== "" && (
                  <Shown asked={place}>
                    {({ partition, primary, owners }) => (
                      <p role="status">
                        <a href={linkTo("state", { function: name, key })}>
                          {name}/{key}
                        </a>{" "}
                        → partition {partition} → primary <strong>{primary || "none"}</strong> →
                        copies: {owners.filter((owner) => owner !== primary).join(", ") || "none"}
                      </p>
                    )}
                  </Shown>
                )}
              </Card>
              <Card title="Busiest partitions">
                <Table
                  label="Busiest partitions"
                  rows={hotPartitionRows(ring)}
                  empty="No calls at the moment."
                />
              </Card>
            </div>
          </div>
          <Elsewhere words={["ring"]} path="admin/ring" />
        </>
      )}
    </Shown>
  );
}
