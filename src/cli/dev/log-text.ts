/** A log entry as a person reads it: one line, followed by the stack of each error in it. */
import { isRecord } from "../../definition/options.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Frames of Node.js and of this package, which say nothing about the user's code. */
const ownFolder = new URL("../..", import.meta.url);
const foreignFrame = /[( ]node:|\(<anonymous>\)$|[\\/]node_modules[\\/]jiti[\\/]/;

/** @param fields as `readableFields` returns them */
export function logText(words: readonly string[], fields: Fields): string {
  const entries = Object.entries(fields);
  const plain = entries.filter(([, value]) => !isError(value));
  const errors = entries.flatMap(([, value]) => (isError(value) ? errorLines(value, "") : []));
  const lines = [[...words, ...pairsOf(plain)].join("  "), ...errors.map((line) => `  ${line}`)];
  return lines.map((line) => `  ${withoutControls(line)}`).join("\n");
}

function isError(value: unknown): value is Fields {
  return isRecord(value) && typeof value["stack"] === "string";
}

function errorLines(
  { type, message, stack, cause, errors, ...others }: Fields,
  lead: string,
): string[] {
  const frames = String(stack)
    .split("\n")
    .filter((line) => /^\s+at /.test(line));
  const users = frames.filter((line) => !foreignFrame.test(line) && !line.includes(ownFolder.href));
  const inner = [cause, errors].flat().filter((each) => each !== undefined);
  const heading = [
    `${lead}${String(type)}: ${String(message)}`,
    ...pairsOf(Object.entries(others)),
  ];
  return [
    ...heading.join("  ").split("\n"),
    ...(users.length > 0 ? users : frames).map((line) => `  ${line.trim()}`),
    ...inner.flatMap((each) =>
      isError(each) ? errorLines(each, "caused by ") : `caused by ${JSON.stringify(each)}`,
    ),
  ];
}

function pairsOf(entries: readonly (readonly [string, unknown])[]): string[] {
  return entries.map(([name, value]) => `${name}=${JSON.stringify(value)}`);
}

/** Keys and messages may come from callers, who must not steer the terminal. */
function withoutControls(line: string): string {
  return line.replaceAll(/\p{Cc}/gu, (character) => {
    return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
  });
}
