/** `latticework total order --by customer --sum amount`: counts keys, and adds up an indexed value. */
import { leftOutText } from "../../views/left-out-text.ts";
import { totalRows } from "../../views/rows.ts";
import { connected } from "../connected.ts";
import { csvOf } from "../csv.ts";
import { tableOf } from "../table.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { conditionsOf } from "./conditions.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [functionName = "", conditions] = invocation.words;
  const { by, sum, prefix, csv } = invocation.options;
  if (csv === true && terminal.isJson) throw new UsageError("choose --csv or --json");
  const options = { where: conditionsOf(conditions), by, sum, prefix };
  await connected(invocation, async (client) => {
    const total = await client.total(functionName, options as never);
    terminal.result(total, () => {
      if (csv !== true) return tableOf(totalRows(total, sum !== undefined));
      const figures = sum === undefined ? ["count"] : ["count", "sum"];
      if (by === undefined) return csvOf(figures, [{ count: total.count, sum: total.sum }]);
      // A row for all groups would double the sum of a column.
      const rows = total.groups.map((each) => ({ ...each, group: each.value }));
      return csvOf(["group", ...figures], rows);
    });
    const { leftOut } = total;
    if (leftOut !== undefined) terminal.caveat({ leftOut }, leftOutText(leftOut));
  });
};
