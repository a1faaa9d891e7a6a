/** `latticework total order --by customer --sum amount`: counts keys, and adds up an indexed value. */
import { totalRows } from "../../views/rows.ts";
import { connected } from "../connected.ts";
import { tableOf } from "../table.ts";
import type { RunVerb } from "../verb.ts";
import { conditionsOf } from "./conditions.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [functionName = "", conditions] = invocation.words;
  const { by, sum, prefix } = invocation.options;
  const options = { where: conditionsOf(conditions), by, sum, prefix };
  await connected(invocation, async (client) => {
    const total = await client.total(functionName, options as never);
    terminal.result(total, () => tableOf(totalRows(total, sum !== undefined)));
  });
};
