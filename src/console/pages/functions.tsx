/** The page that shows each function's load, latency and busiest keys. */
import { functionRow, keyRow } from "../../views/rows.ts";
import type { PageProps } from "../page.ts";
import { Card } from "../parts/card.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { HandlerFailures } from "../parts/handler-failures.tsx";
import { Shown } from "../parts/shown.tsx";
import { Table } from "../parts/table.tsx";
import { linkTo } from "../place.ts";
import { useView } from "../use-polled.ts";

export function FunctionsPage({ choices }: PageProps) {
  return (
    <Shown asked={useView("top")}>
      {(loads) => {
        // Sort by total calls, not by rate, so that rows do not jump from second to second.
        const functions = loads.toSorted((a, b) => b.calls - a.calls);
        const chosen = functions.find(({ name }) => name === choices.function) ?? functions[0];
        return (
          <>
            <Card title="All functions">
              <Table
                label="Functions"
                by="function"
                rows={functions.map(functionRow)}
                empty="This cluster has no functions."
                cells={{
                  function: (name) => (
                    <a
                      href={linkTo("functions", { function: name })}
                      aria-current={name === chosen?.name}
                    >
                      {name}
                    </a>
                  ),
                }}
              />
            </Card>
            {chosen && (
              <Card title={`Busiest keys of ${chosen.name}`}>
                <a class="corner" href={linkTo("playground", { function: chosen.name })}>
                  Call it
                </a>
                <Table
                  label="Busiest keys"
                  by="key"
                  rows={chosen.keys.map(keyRow)}
                  empty="No calls yet to keys that you can list."
                  cells={{
                    key: (key) => (
                      <a href={linkTo("state", { function: chosen.name, key })}>{key}</a>
                    ),
                  }}
                />
              </Card>
            )}
            <Elsewhere
              words={choices.function === undefined ? ["top"] : ["top", choices.function]}
              path="admin/top"
            />
            {chosen && <HandlerFailures name={chosen.name} />}
          </>
        );
      }}
    </Shown>
  );
}
