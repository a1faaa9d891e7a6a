/**
 * Parses an array as PostgreSQL prints it, such as `{a,"b c",NULL}` or `{{1,2},{3,4}}`
 * (the manual of PostgreSQL, "Array Input and Output Syntax").
 */
import type { Cell } from "./csv-records.ts";

export type ArrayItem = Cell | null | readonly ArrayItem[];

/** PostgreSQL allows no more dimensions. */
export const depthMax = 6;
/** The bounds that precede an array whose indexes do not begin at 1. */
const bounds = /^(?:\[-?\d+:-?\d+\]){1,6}=/;

/** Returns `undefined` if the text is not such an array. */
export function postgresArrayIn(text: string): readonly ArrayItem[] | undefined {
  const scan = { text, at: bounds.exec(text)?.[0].length ?? 0 };
  const items = take(scan, "{") ? itemsOf(scan, 1) : undefined;
  return scan.at === text.length ? items : undefined;
}

interface Scan {
  readonly text: string;
  at: number;
}

/** Reads from behind an opening brace through the closing one. */
function itemsOf(scan: Scan, depth: number): readonly ArrayItem[] | undefined {
  if (depth > depthMax) return undefined;
  const items: ArrayItem[] = [];
  if (take(scan, "}")) return items;
  do {
    const item = itemOf(scan, depth);
    if (item === undefined) return undefined;
    items.push(item);
  } while (take(scan, ","));
  return take(scan, "}") ? items : undefined;
}

function itemOf(scan: Scan, depth: number): ArrayItem | undefined {
  if (take(scan, "{")) return itemsOf(scan, depth + 1);
  if (take(scan, '"')) return quotedOf(scan);
  const { text, at: start } = scan;
  let end = start;
  while (scan.at < text.length && !'{},"\\'.includes(text[scan.at]!))
    if (!isSpace(text[scan.at++])) end = scan.at;
  const word = text.slice(start, end);
  if (word === "") return undefined;
  return /^null$/i.test(word) ? null : { text: word, isQuoted: false };
}

/** Reads from behind an opening quote through the closing one. */
function quotedOf(scan: Scan): Cell | undefined {
  const { text, at: start } = scan;
  while (scan.at < text.length && text[scan.at] !== '"') scan.at += text[scan.at] === "\\" ? 2 : 1;
  if (scan.at >= text.length) return undefined;
  return { text: text.slice(start, scan.at++).replaceAll(/\\(.)/gs, "$1"), isQuoted: true };
}

/** Skips spaces, and then `sign` if it comes next. */
function take(scan: Scan, sign: string): boolean {
  while (isSpace(scan.text[scan.at])) scan.at += 1;
  if (scan.text[scan.at] !== sign) return false;
  scan.at += 1;
  return true;
}

/** Other spaces, such as the non-breaking one, are data, which PostgreSQL does not quote. */
function isSpace(character: string | undefined): boolean {
  return character !== undefined && " \t\n\r\v\f".includes(character);
}
