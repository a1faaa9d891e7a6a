/** What is wrong or doubtful about a cell, in a form that can be counted for its whole column. */
import { quote } from "../../../definition/checks/known-names.ts";
import type { Remark } from "../write-lines.ts";

export interface CellRemark {
  /** The cell's text. */
  readonly text: string;
  /** Continues a sentence whose subject is the cell. For an empty cell, it is the whole sentence. */
  readonly finding: string;
  /** What the user can do. It is the same for all such cells, and `NAME` stands for their column. */
  readonly advice?: string | undefined;
}

/** Thrown for a cell that cannot be imported. */
export class CellError extends Error implements CellRemark {
  override readonly name = "CellError";
  readonly text: string;
  readonly finding: string;
  readonly advice: string | undefined;

  constructor(text: string, finding: string, advice?: string) {
    super(sentenceOf({ text, finding, advice }));
    this.text = text;
    this.finding = finding;
    this.advice = advice;
  }
}

/** Names the column of a remark. The cells of one column that need the same advice share a topic. */
export function inColumn({ text, finding, advice }: CellRemark, name: string, at: number): Remark {
  // Flags find a column without the spaces in its name, so that a shell needs no quotes for it.
  const word = /^[\p{L}\p{N}_. -]+$/u.test(name) ? name.replaceAll(" ", "") : "NAME";
  const sentence = sentenceOf({ text, finding, advice: advice?.replaceAll("NAME", word) });
  return {
    message: `column ${at + 1} (${quote(name)}): ${sentence}`,
    topic: `${at} ${advice ?? finding}`,
  };
}

function sentenceOf({ text, finding, advice }: CellRemark): string {
  return [text === "" ? finding : `${quote(text)} ${finding}`, advice ?? []].flat().join(": ");
}
