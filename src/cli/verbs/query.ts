/** `latticework query cart items alice bob`: runs one query on several keys. */
import { connected } from "../connected.ts";
import { UsageError } from "../usage-error.ts";
import { inputOf } from "../values.ts";
import type { RunVerb } from "../verb.ts";
import { printResults } from "./print-results.ts";

export const run: RunVerb = async (invocation, terminal) => {
  const [functionName = "", query = "", ...keys] = invocation.words;
  const { input, csv } = invocation.options;
  if (csv === true && terminal.isJson) throw new UsageError("choose --csv or --json");
  const value = typeof input === "string" ? inputOf(input, terminal) : undefined;
  const results: unknown[] = await connected(invocation, (client) =>
    client.queryMany(functionName, keys, query, value as never),
  );
  const items = keys.map((key, at) => ({ key, result: results[at] }));
  printResults(terminal, items, csv === true);
};
