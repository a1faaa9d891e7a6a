/** `latticework usage usage.ndjson`: who has used what, and what that costs. */
import { usageNotes, usageRow, type Row } from "../../views/rows.ts";
import { sum } from "../../views/sum.ts";
import { counted, printable, rounded } from "../../views/wording.ts";
import { csvOf } from "../csv.ts";
import { exitCodes } from "../exit-codes.ts";
import { Operator } from "../operate/operator.ts";
import { linesOf } from "../state/text-lines.ts";
import { tableOf } from "../table.ts";
import type { Terminal } from "../terminal.ts";
import { timeOfFlag } from "../time-flag.ts";
import { UsageError } from "../usage-error.ts";
import type { Invocation, RunVerb } from "../verb.ts";
import { Ledger, noAmounts, type Dimension, type Entry } from "./ledger.ts";
import { costOf, readPrices } from "./prices.ts";

interface UsageFlags {
  readonly by?: readonly string[];
  readonly from?: string;
  readonly to?: string;
  readonly prices?: string;
  readonly csv?: boolean;
}

type Line = Entry & { readonly cost?: number };

const dimensions: readonly Dimension[] = ["function", "principal"];
const problemsShown = 5;
const decimals = 6;

export const run: RunVerb = async (invocation, terminal) => {
  const flags = invocation.options as UsageFlags;
  if (invocation.words.length === 0) return showLive(invocation, terminal);
  if (flags.csv === true && terminal.isJson) throw new UsageError("choose --csv or --json");
  const by = dimensionsOf(flags.by ?? dimensions);
  const prices = flags.prices === undefined ? undefined : readPrices(flags.prices);
  const period = {
    from: timeOf("--from", flags.from) ?? -Infinity,
    to: timeOf("--to", flags.to) ?? Infinity,
  };
  const ledger = new Ledger(by, period);
  const unreadable = await read(invocation.words, ledger, terminal);
  const rows = ledger.entries.map((entry): Line => ({
    ...entry,
    cpuMs: exact(entry.cpuMs),
    byteHours: exact(entry.byteHours),
    ...(prices && { cost: exact(costOf(entry, prices)) }),
  }));
  const total = prices && {
    cost: exact(sum(rows, ({ cost = 0 }) => cost)),
    currency: prices.currency,
  };
  terminal.result({ rows, ...total, repeats: ledger.repeatCount, unreadable }, () => {
    const columns = [...by, ...Object.keys(noAmounts()), ...(prices ? ["cost"] : [])];
    if (flags.csv === true) return csvOf(columns, rows as unknown as Row[]);
    if (rows.length === 0) return "  no usage in this period";
    const costWidth = total?.cost.toFixed(decimals).length ?? 0;
    return tableOf(rows.map((row) => rowOf(row, costWidth)));
  });
  if (total) terminal.comment(`  total ${total.cost} ${total.currency ?? ""}`.trimEnd());
  if (unreadable === 0) return exitCodes.ok;
  terminal.comment(`${counted(unreadable, "line")} left out`);
  return exitCodes.failed;
};

/**
 * Adds the files' events to the ledger, and returns the number of lines that are not usage events.
 */
async function read(files: readonly string[], ledger: Ledger, terminal: Terminal): Promise<number> {
  let count = 0;
  for (const file of files) {
    terminal.progress(`reading ${file} …`);
    // A crash may cut a line in the middle of a character, which must cost only that line.
    for await (const { first, texts } of linesOf(file, { isLenient: true })) {
      for (const [at, text] of texts.entries()) {
        if (text.trim() === "" || ledger.add(text) || ++count > problemsShown) continue;
        terminal.comment(
          `${terminal.paint("red", "✖")} ${file}, line ${first + at}: no usage event`,
        );
      }
    }
  }
  return count;
}

async function showLive(invocation: Invocation, terminal: Terminal): Promise<void> {
  const flag = ["by", "from", "to", "prices", "csv"].find((name) => name in invocation.options);
  if (flag !== undefined)
    throw new UsageError(`--${flag} needs the files that --usage-file writes`);
  const view = await (await Operator.reach(invocation)).view("usage");
  terminal.result(view, () =>
    view.rows.length === 0 ? "  no usage has been counted yet" : tableOf(view.rows.map(usageRow)),
  );
  for (const note of usageNotes(view)) terminal.comment(`${terminal.paint("yellow", "●")} ${note}`);
}

function rowOf(
  { function: functionName, principal, cost, ...amounts }: Line,
  costWidth: number,
): Row {
  return {
    ...(functionName !== undefined && { function: printable(functionName) }),
    ...(principal !== undefined && { principal: printable(principal) }),
    calls: amounts.calls,
    failures: amounts.failures,
    "cpu s": rounded(amounts.cpuMs / 1_000),
    "in MB": rounded(amounts.bytesIn / 1e6),
    "out MB": rounded(amounts.bytesOut / 1e6),
    "stored MB·h": rounded(amounts.byteHours / 1e6),
    // As text, because a table would round a small cost to 0.
    ...(cost !== undefined && { cost: cost.toFixed(decimals).padStart(costWidth) }),
  };
}

function dimensionsOf(names: readonly string[]): readonly Dimension[] {
  const wanted = dimensions.filter((dimension) => names.includes(dimension));
  if (wanted.length === new Set(names).size) return wanted;
  throw new UsageError(`--by takes function, principal or both; got '${names.join(",")}'`);
}

/** Reads a time, or a month or day, which begins at midnight UTC. */
function timeOf(flag: string, text: string | undefined): number | undefined {
  if (text === undefined) return undefined;
  const time = text.replace(/^\d{4}-\d\d$/, "$&-01").replace(/^\d{4}-\d\d-\d\d$/, "$&T00:00Z");
  return timeOfFlag(flag, time, '2026-12, 2026-12-24, "2026-12-24 18:00" (local) or "7d ago"');
}

/** Rounds away the error of floating-point sums. */
function exact(figure: number): number {
  return Number(figure.toFixed(decimals));
}
