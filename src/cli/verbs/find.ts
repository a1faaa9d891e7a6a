/** `latticework find order '{"customer":"ann"}'`: the keys whose indexed values meet the conditions. */
import { matchRow } from "../../views/rows.ts";
import type { MatchView } from "../../views/views.ts";
import { connected } from "../connected.ts";
import { givenNode } from "../given-node.ts";
import { tableOf } from "../table.ts";
import type { RunVerb } from "../verb.ts";
import { conditionsOf } from "./conditions.ts";

/** The most rows in one printed table. Rows are buffered to work out the column widths. */
const rowsMax = 1_000;

export const run: RunVerb = async (invocation, terminal) => {
  const [functionName = "", conditions] = invocation.words;
  const where = conditionsOf(conditions);
  const { order, descending, prefix, limit } = invocation.options;
  const options = {
    order,
    descending,
    prefix,
    limit: limit === undefined ? undefined : Number(limit),
  };
  await connected(invocation, async (client) => {
    let first: string | undefined;
    const matches: MatchView[] = [];
    const flush = (): void => {
      const some = matches.splice(0);
      if (terminal.isJson) for (const match of some) terminal.result(match, () => "");
      else if (some.length > 0) terminal.result(some, () => tableOf(some.map(matchRow)));
    };
    for await (const match of client.find(functionName, where, options as never)) {
      first ??= match.key;
      if (matches.push(match) === rowsMax) flush();
    }
    flush();
    if (first === undefined) terminal.comment("no key meets these conditions");
    else terminal.next(["state", "get", `${functionName}/${first}`, ...givenNode(invocation)]);
  });
};
