import { momentRow } from "../../views/rows.ts";
import type { Moment } from "../../views/views.ts";
import { meaningOf } from "../../views/wording.ts";
import { timeText } from "../texts.ts";
import { Table } from "./table.tsx";

/** Shows timeline events as a table, newest first. */
export function Moments({ moments }: { readonly moments: readonly Moment[] }) {
  const newest = moments.toReversed();
  return (
    <Table
      label="Events"
      rows={newest.map((moment) => momentRow(moment, timeText))}
      empty="No events yet."
      cells={{
        what: (text, index) => (
          <span class={`dot prose ${meaningOf(newest[index]!).tone}`}>{text}</span>
        ),
      }}
    />
  );
}
