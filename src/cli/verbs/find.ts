/** `latticework find order '{"customer":"ann"}'`: the keys whose indexed values meet the conditions. */
import { leftOutText, unindexedText } from "../../views/left-out-text.ts";
import { matchRow } from "../../views/rows.ts";
import type { MatchView } from "../../views/views.ts";
import { connected } from "../connected.ts";
import { csvLines, csvOf } from "../csv.ts";
import { givenNode } from "../given-node.ts";
import { tableOf } from "../table.ts";
import { UsageError } from "../usage-error.ts";
import type { RunVerb } from "../verb.ts";
import { conditionsOf } from "./conditions.ts";

/** The most rows in one printed table. Rows are buffered to work out the column widths. */
const rowsMax = 1_000;

export const run: RunVerb = async (invocation, terminal) => {
  const [functionName = "", conditions] = invocation.words;
  const where = conditionsOf(conditions);
  const { order, descending, prefix, limit, csv } = invocation.options;
  if (csv === true && terminal.isJson) throw new UsageError("choose --csv or --json");
  const options = {
    order,
    descending,
    prefix,
    limit: limit === undefined ? undefined : Number(limit),
  };
  const textOf = csv === true ? csvFormatter() : (some: Batch) => tableOf(some.map(matchRow));
  await connected(invocation, async (client) => {
    let first: string | undefined;
    let flawed: MatchView | undefined;
    const matches: MatchView[] = [];
    const flush = (): void => {
      const some = matches.splice(0);
      if (terminal.isJson) for (const match of some) terminal.result(match, () => "");
      else if (some.length > 0) terminal.result(some, () => textOf(some));
    };
    const found = client.find(functionName, where, options as never);
    for await (const match of found) {
      first ??= match.key;
      if (match.unindexed !== undefined) flawed ??= match;
      if (matches.push(match) === rowsMax) flush();
    }
    flush();
    if (csv === true && first === undefined) terminal.result([], () => csvOf(["key"], []));
    if (flawed !== undefined) terminal.comment(unindexedText(flawed));
    const { leftOut } = found;
    if (leftOut !== undefined) terminal.caveat({ leftOut }, leftOutText(leftOut));
    if (first !== undefined)
      terminal.next(["state", "get", `${functionName}/${first}`, ...givenNode(invocation)]);
    else if (leftOut === undefined) terminal.comment("no key meets these conditions");
  });
};

type Batch = readonly MatchView[];

/** Returns a function that formats one batch after another, the first with a header. */
function csvFormatter(): (batch: Batch) => string {
  let columns: readonly string[] | undefined;
  return (batch) => {
    const rows = batch.map(({ key, values: { key: indexed, ...values } }) => ({
      key,
      ...(indexed !== undefined && { "key (indexed)": indexed }),
      ...values,
    }));
    if (columns !== undefined) return csvLines(columns, rows);
    columns = [...new Set(rows.flatMap(Object.keys))];
    return csvOf(columns, rows, rows.length === rowsMax);
  };
}
