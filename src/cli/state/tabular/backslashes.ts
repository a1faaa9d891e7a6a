/**
 * Settles whether lines of JSON went through the text format of PostgreSQL's `COPY`, which doubles
 * every backslash. A line with `"a\\nb"` is valid either way, but means a line break only in such a file.
 *
 * Most lines with a backslash are valid in only one way: `\"` and `\n` in a string never come from `COPY`,
 * and its `\\"` is seldom JSON. Those lines speak for the others, unless they contradict each other.
 */
import { isJson } from "./json-text.ts";
import type { Question } from "./once-settled.ts";
import type { Row } from "./row-converter.ts";
import type { RowFlags } from "./row-flags.ts";

type Style = NonNullable<RowFlags["backslashes"]>;

export class Backslashes implements Question<Row> {
  readonly subject = "backslashes";
  readonly flags = "--backslashes single (psql -At) or --backslashes doubled (COPY)";
  isInDoubt = false;
  readonly #stated: Style | undefined;
  /** The styles that are the only valid one for some line. */
  readonly #proofs = new Set<Style>();

  constructor(stated: Style | undefined) {
    this.#stated = stated;
  }

  add(rows: readonly Row[]): void {
    if (this.#stated !== undefined) return;
    for (const { text } of rows) {
      if (!text.includes("\\")) continue;
      const readings = jsonReadingsOf(text);
      const [style, other] = readings.keys();
      if (other !== undefined) this.isInDoubt = true;
      else if (style !== undefined) this.#proofs.add(style);
    }
  }

  /** Returns the JSON texts that a row may stand for: none if it is invalid, and two if nothing decides. */
  meaningsOf(text: string): readonly string[] {
    const readings = jsonReadingsOf(text);
    const style = this.#stated ?? (readings.size > 1 ? this.#proven : undefined);
    if (style === undefined) return [...new Set(readings.values())];
    return readings.has(style) ? [readings.get(style)!] : [];
  }

  get #proven(): Style | undefined {
    const [style, other] = this.#proofs;
    return other === undefined ? style : undefined;
  }
}

/** The valid JSON that a text stands for, under each style that fits it. */
export function jsonReadingsOf(text: string): ReadonlyMap<Style, string> {
  const readings = new Map<Style, string>();
  if (isJson(text)) readings.set("single", text);
  const copied = withoutCopyEscapes(text);
  if (copied === undefined) return readings;
  if (copied === text ? readings.has("single") : isJson(copied)) readings.set("doubled", copied);
  return readings;
}

/** Of the characters that `COPY` escapes, valid JSON contains only these. */
const escaped: Readonly<Record<string, string>> = { "\\": "\\", n: "\n", r: "\r", t: "\t" };
const copyEscape = /\\([\\nrt])/g;

/** Returns `undefined` if the text has an escape that `COPY` does not write. */
function withoutCopyEscapes(text: string): string | undefined {
  if (text.replaceAll(copyEscape, "").includes("\\")) return undefined;
  return text.replaceAll(copyEscape, (_, sign: string) => escaped[sign]!);
}
