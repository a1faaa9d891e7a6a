/** The page that lists the slowest recent calls, and where they spent their time. */
import { noSlowCalls, slowCallRow, slowLists, slowNotes } from "../../views/slow-rows.ts";
import type { SlowCallView, SlowView } from "../../views/slow-views.ts";
import { Card } from "../parts/card.tsx";
import { Elsewhere } from "../parts/elsewhere.tsx";
import { Notes } from "../parts/notes.tsx";
import { Shown } from "../parts/shown.tsx";
import { Table } from "../parts/table.tsx";
import { linkTo } from "../place.ts";
import { timeText } from "../texts.ts";
import { useView } from "../use-polled.ts";

export function SlowPage() {
  return (
    <>
      <Shown asked={useView("slow")}>{(view) => <SlowCalls view={view} />}</Shown>
      <Elsewhere words={["slow"]} path="admin/slow" />
    </>
  );
}

function SlowCalls({ view }: { readonly view: SlowView }) {
  const lists = slowLists(view);
  return (
    <>
      <p class="quiet">
        {lists.length === 0 ? noSlowCalls : "The slowest calls of the last 10 minutes."}
      </p>
      {lists.map(({ title, calls }) => (
        <Card key={title} title={title}>
          <Table
            label={title}
            rows={calls.map((call) => slowCallRow(call, timeText))}
            cells={{ key: (text, index) => keyCell(text, calls[index]!) }}
          />
        </Card>
      ))}
      <Notes notes={slowNotes(view)} />
    </>
  );
}

function keyCell(text: string, { function: name, key }: SlowCallView) {
  return key === undefined ? text : <a href={linkTo("state", { function: name, key })}>{text}</a>;
}
