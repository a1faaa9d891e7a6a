/** `latticework state rows chat/lobby messages`: prints a table's rows, one per line. */
import { rowsOperation } from "../../model/readings.ts";
import type { RowsView } from "../../views/views.ts";
import { printable } from "../../views/wording.ts";
import { connected } from "../connected.ts";
import { operationOf } from "../operation-of.ts";
import { targetOf } from "../target.ts";
import { inputOf, jsonOf } from "../values.ts";
import type { RunVerb } from "../verb.ts";
import { conditionsOf } from "../verbs/conditions.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [target, table, conditions] = invocation.words;
  const { functionName, key } = targetOf(target);
  const { descending, limit: word = "Infinity" } = invocation.options;
  const limit = word === "Infinity" ? Number.MAX_SAFE_INTEGER : inputOf(String(word));
  const given: object = conditionsOf(conditions, '{"gte":100}');
  let range = { descending, limit, after: undefined as unknown, ...given };
  await connected(invocation, async (client) => {
    const read = operationOf(client.get(functionName, key), rowsOperation);
    for (;;) {
      const { rows, hasMore } = (await read({ table, range })) as RowsView;
      for (const row of rows) terminal.result(jsonOf(row), () => row.map(cellOf).join("\t"));
      if (rows.length === 0) terminal.comment("no matching rows");
      range = { ...range, limit: Number(range.limit) - rows.length, after: rows.at(-1)?.[0] };
      if (!hasMore || range.limit === 0) return;
    }
  });
};

function cellOf(value: unknown): string {
  return printable(JSON.stringify(jsonOf(value)));
}
