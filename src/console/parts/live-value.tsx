/** Shows a watched value beside the log of its changes. */
import { useState } from "preact/hooks";
import { changeRow } from "../../views/rows.ts";
import { timeText } from "../texts.ts";
import type { Live } from "../use-live.ts";
import { Card } from "./card.tsx";
import { Table } from "./table.tsx";
import { Tree } from "./tree.tsx";

export function LiveValue({ title, live }: { readonly title: string; readonly live: Live }) {
  const [held, setHeld] = useState<Live>();
  const { state, changes, log } = held ?? live;
  return (
    <div class="columns">
      <Card title={title}>
        <button class="corner" onClick={() => setHeld(held ? undefined : live)}>
          {held ? "Resume" : "Pause"}
        </button>
        <Tree value={state} changed={changes.map(({ path }) => path)} />
      </Card>
      <Card title="Changes">
        <Table
          label="Changes"
          rows={log.map((change) => ({ seen: timeText(change.at), ...changeRow(change) }))}
          empty="No changes since you started watching."
          cells={{ before: (text) => <del>{text}</del>, after: (text) => <ins>{text}</ins> }}
        />
      </Card>
    </div>
  );
}
