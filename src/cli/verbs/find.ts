/** `latticework find order '{"customer":"ann"}'`: the keys whose indexed values meet the conditions. */
import { unindexedText } from "../../views/left-out-text.ts";
import { flatValue, matchRow } from "../../views/rows.ts";
import type { KeyResultView, MatchView, OmissionsView, ResultsView } from "../../views/views.ts";
import { counted } from "../../views/wording.ts";
import { connected } from "../connected.ts";
import { csvLines, csvOf } from "../csv.ts";
import { givenNode } from "../given-node.ts";
import { tableOf } from "../table.ts";
import type { Terminal } from "../terminal.ts";
import { UsageError } from "../usage-error.ts";
import { inputOf } from "../values.ts";
import type { RunVerb } from "../verb.ts";
import { conditionsOf } from "./conditions.ts";
import { tellOmissions } from "./omissions.ts";
import { printResults } from "./print-results.ts";

/** The most rows in one printed table. Rows are buffered to work out the column widths. */
const rowsMax = 1_000;

export const run: RunVerb = async (invocation, terminal) => {
  const [functionName = "", conditions] = invocation.words;
  const where = conditionsOf(conditions);
  const { order, descending, limit, offset, count, query, input, csv } = invocation.options;
  const { prefix = "", partial } = invocation.options;
  const isCsv = csv === true;
  if (isCsv && terminal.isJson) throw new UsageError("choose --csv or --json");
  if (input !== undefined && query === undefined) throw new UsageError("--input needs --query");
  const options = {
    order,
    descending,
    prefix,
    partial,
    limit: numberOf(limit),
    offset: numberOf(offset),
  };
  const read = { query, input: typeof input === "string" ? inputOf(input, terminal) : undefined };
  await connected(invocation, async (client) => {
    const find = (more = {}) => client.find(functionName, where, { ...options, ...more } as never);
    const pageOf: PageOf = async (size, cursor) =>
      find({ limit: size }).page({ ...read, cursor } as never);
    const { first, ...omissions } = await (query === undefined
      ? printMatches(terminal, find(), isCsv)
      : printPages(terminal, pageOf, { isCsv, limit: options.limit ?? Infinity }));
    if (isCsv && first === undefined) terminal.result([], () => csvOf(["key"], []));
    if (count === true) {
      const total = await client.total(functionName, { where, prefix, partial } as never);
      terminal.caveat({ count: total.count }, `${counted(total.count, "key")} in all`);
    }
    const isPart = tellOmissions(terminal, omissions);
    if (first !== undefined)
      terminal.next(["state", "get", `${functionName}/${first}`, ...givenNode(invocation)]);
    else if (!isPart)
      terminal.comment(`no ${offset === undefined ? "" : "further "}key meets these conditions`);
  });
};

type PageOf = (size: number, cursor: string | undefined) => Promise<ResultsView>;

interface Printed {
  /** The first key that was printed. */
  first?: string | undefined;
  leftOut?: OmissionsView["leftOut"];
  missing?: OmissionsView["missing"];
}

async function printMatches(
  terminal: Terminal,
  found: AsyncIterable<MatchView> & OmissionsView,
  isCsv: boolean,
): Promise<Printed> {
  const textOf = isCsv ? csvFormatter() : (some: Batch) => tableOf(some.map(matchRow));
  let first: string | undefined;
  let flawed: MatchView | undefined;
  const matches: MatchView[] = [];
  const flush = (): void => {
    const some = matches.splice(0);
    if (terminal.isJson) for (const match of some) terminal.result(match, () => "");
    else if (some.length > 0) terminal.result(some, () => textOf(some));
  };
  for await (const match of found) {
    first ??= match.key;
    if (match.unindexed !== undefined) flawed ??= match;
    if (matches.push(match) === rowsMax) flush();
  }
  flush();
  if (flawed !== undefined) terminal.comment(unindexedText(flawed));
  return { first, leftOut: found.leftOut, missing: found.missing };
}

/** Prints a query's results. CSV waits for the last page, because any result may add a column. */
async function printPages(
  terminal: Terminal,
  pageOf: PageOf,
  { isCsv, limit }: { readonly isCsv: boolean; readonly limit: number },
): Promise<Printed> {
  const printed: Printed = {};
  const waiting: KeyResultView[] = [];
  let wantedCount = limit;
  let cursor: string | undefined;
  do {
    const page = await pageOf(Math.min(wantedCount, rowsMax), cursor);
    printed.first ??= page.items[0]?.key;
    printed.leftOut ??= page.leftOut;
    printed.missing ??= page.missing;
    wantedCount -= page.items.length;
    cursor = page.cursor;
    if (isCsv) waiting.push(...page.items);
    else printResults(terminal, page.items, false);
  } while (cursor !== undefined && wantedCount > 0);
  printResults(terminal, waiting, isCsv);
  return printed;
}

function numberOf(flag: unknown): number | undefined {
  return flag === undefined ? undefined : Number(flag);
}

type Batch = readonly MatchView[];

/** Returns a function that formats one batch after another, the first with a header. */
function csvFormatter(): (batch: Batch) => string {
  let columns: readonly string[] | undefined;
  return (batch) => {
    const rows = batch.map(({ key, values: { key: indexed, ...values } }) => ({
      key,
      ...(indexed !== undefined && { "key (indexed)": flatValue(indexed) }),
      ...Object.fromEntries(Object.entries(values).map(([name, each]) => [name, flatValue(each)])),
    }));
    if (columns !== undefined) return csvLines(columns, rows);
    columns = [...new Set(rows.flatMap(Object.keys))];
    return csvOf(columns, rows, rows.length === rowsMax);
  };
}
