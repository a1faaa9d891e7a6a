/**
 * Settles what a number such as 1.234 or 1,234 means, from all the rows of a file:
 *
 * 1. A column has a mark if the numbers that fit only that mark outnumber both the doubtful and the
 *    whole ones, and none fits only the other. For the point, which programs write, a tie is enough.
 * 2. One number that fits only the point is enough if the file looks like a program's output: neither
 *    semicolons nor tabs separate its cells, and no number in it may have a decimal comma.
 *
 * Any other such number is refused.
 */
import { readingsOf, type DecimalMark } from "./cells.ts";
import type { Column } from "./columns.ts";
import type { CsvRecord, Header } from "./csv-records.ts";
import type { Question } from "./once-settled.ts";

/** What the numbers of one column show. */
interface Tally {
  wholeCount: number;
  doubtfulCount: number;
  /** How many numbers fit only one mark, by that mark. */
  readonly only: Record<DecimalMark, number>;
}

export class DecimalMarks implements Question<CsvRecord> {
  readonly subject = "numbers";
  readonly flags = "--decimal . or --decimal ,";
  readonly #columns: readonly Column[];
  /** The tallies of the columns of numbers, by their position. */
  readonly #tallies = new Map<number, Tally>();
  #mayHaveCommas: boolean;

  constructor(columns: readonly Column[], { delimiter }: Header) {
    this.#columns = columns;
    // Spreadsheets with a decimal comma separate cells with semicolons or tabs.
    this.#mayHaveCommas = delimiter === ";" || delimiter === "\t";
    for (const [at, { field }] of columns.entries())
      if (field?.type === "number")
        this.#tallies.set(at, { wholeCount: 0, doubtfulCount: 0, only: { ".": 0, ",": 0 } });
  }

  /** Whether any number so far can be read in two ways. */
  get isInDoubt(): boolean {
    return [...this.#tallies.values()].some(({ doubtfulCount }) => doubtfulCount > 0);
  }

  add(records: readonly CsvRecord[]): void {
    for (const { cells } of records) {
      if (cells.length !== this.#columns.length) continue;
      for (const [at, tally] of this.#tallies) this.#count(cells[at]!.text.trim(), tally);
    }
  }

  /** The mark of a column's doubtful numbers. It is final once all rows have been added. */
  likelyMarkOf(at: number): DecimalMark | undefined {
    const tally = this.#tallies.get(at);
    if (tally === undefined) return undefined;
    const { wholeCount, doubtfulCount, only } = tally;
    const others = Math.max(wholeCount, doubtfulCount);
    if (only[","] > others && only["."] === 0) return ",";
    if (only["."] === 0 || only[","] > 0) return undefined;
    return only["."] >= others || !this.#mayHaveCommas ? "." : undefined;
  }

  #count(text: string, tally: Tally): void {
    const readings = readingsOf(text);
    if (readings.size === 0) return;
    if (readings.size === 1) tally.only[readings.has(".") ? "." : ","] += 1;
    else if (readings.get(".") === readings.get(",")) tally.wholeCount += 1;
    else tally.doubtfulCount += 1;
    if (readings.has(",") && (text.includes(",") || !readings.has("."))) this.#mayHaveCommas = true;
  }
}
