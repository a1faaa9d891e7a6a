/**
 * Formats a log entry for people: one line, followed by the stack traces of the entry and of any
 * errors in it.
 */
import { fileURLToPath } from "node:url";
import { isRecord } from "../../definition/checks/options.ts";
import { printable } from "../../views/wording.ts";
import { packageFolder } from "../own-package.ts";

type Fields = Readonly<Record<string, unknown>>;

/** Our frames name `dist`, or with source maps `src`, by URL or by path. */
const ownFolders = ["dist/", "src/"]
  .map((name) => new URL(name, packageFolder))
  .flatMap((url) => [url.href, fileURLToPath(url)]);
const isOwnFrame = (line: string): boolean => ownFolders.some((folder) => line.includes(folder));
const frameOfNode = /[( ]node:|\(<anonymous>\)$/;

/**
 * Formats a log entry as a line of `words` and fields, followed by any errors and stack traces.
 * @param fields the result of `readableFields`
 */
export function logText(words: readonly string[], fields: Fields): string {
  const frames = Array.isArray(fields["stack"]) ? fields["stack"] : [];
  const entries = Object.entries(fields).filter(([, value]) => value !== frames);
  const plain = entries.filter(([, value]) => !isError(value));
  const errors = entries.flatMap(([, value]) => (isError(value) ? errorLines(value, "") : []));
  const below = [...frames.map((frame) => `  at ${String(frame)}`), ...errors];
  const lines = [[...words, ...pairsOf(plain)].join("  "), ...below.map((line) => `  ${line}`)];
  return lines.map((line) => `  ${printable(line)}`).join("\n");
}

function isError(value: unknown): value is Fields {
  return isRecord(value) && typeof value["stack"] === "string";
}

function errorLines(
  { type, message, stack, cause, errors, ...others }: Fields,
  lead: string,
): string[] {
  const inner = [cause, errors].flat().filter((each) => each !== undefined);
  const heading = [
    `${lead}${String(type)}: ${String(message)}`,
    ...pairsOf(Object.entries(others)),
  ];
  return [
    ...heading.join("  ").split("\n"),
    ...framesOf(String(stack)).map((line) => `  ${line.trim()}`),
    ...inner.flatMap((each) =>
      isError(each) ? errorLines(each, "caused by ") : `caused by ${JSON.stringify(each)}`,
    ),
  ];
}

/**
 * The stack frames of the user's code and the libraries it called, or all frames if no user code is
 * involved.
 */
function framesOf(stack: string): readonly string[] {
  const frames = stack.split("\n").filter((line) => /^\s+at /.test(line));
  const others = frames.filter((line) => !isOwnFrame(line) && !frameOfNode.test(line));
  const users = others.slice(0, others.findLastIndex((line) => !line.includes("node_modules")) + 1);
  return users.length > 0 ? users : frames;
}

export function pairsOf(entries: readonly (readonly [string, unknown])[]): string[] {
  return entries.map(([name, value]) => `${name}=${JSON.stringify(value)}`);
}
