/** `latticework total order --by customer --sum amount`: counts keys, and adds up an indexed value. */
import { totalRows } from "../../views/rows.ts";
import { connected } from "../connected.ts";
import { csvOf } from "../csv.ts";
import { tableOf } from "../table.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { conditionsOf } from "./conditions.ts";
import { tellOmissions } from "./omissions.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [functionName = "", conditions] = invocation.words;
  const { by, sum, prefix = "", partial, csv } = invocation.options;
  if (csv === true && terminal.isJson) throw new UsageError("choose --csv or --json");
  const options = { where: conditionsOf(conditions), by, sum, prefix, partial };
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
    tellOmissions(terminal, total);
  });
};
