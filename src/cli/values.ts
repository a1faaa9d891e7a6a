/** Parses call inputs from the command line, and formats results for display. */
import type { Value } from "latticework";
import { checkJsonNumbers } from "../codec/json-numbers.ts";
import { valueFromJson, valueToJson, type JsonValue } from "../codec/value-json.ts";
import { quoted } from "../views/wording.ts";
import type { Terminal } from "./terminal.ts";
import { UsageError } from "./usage-error.ts";

/**
 * Parses an argument as JSON, or else takes it as a string, so that `tea` needs no quotes.
 * @param terminal gets a warning if the argument looks like JSON with a mistake
 * @throws UsageError for a number that would lose precision
 */
export function inputOf(word: string, terminal?: Pick<Terminal, "comment">): Value {
  let json: unknown;
  try {
    // `"$(cat input.json)"` passes a byte-order mark on.
    json = JSON.parse(word.replace(/^\uFEFF/, ""));
  } catch {
    if (/^\s*[[{]/.test(word))
      terminal?.comment("The input is not valid JSON, so it is sent as a string.");
    return word;
  }
  try {
    checkJsonNumbers(word);
  } catch (error) {
    const inShell = typeof json === "number" ? ` (in a shell: ${quoted(`"${word}"`)})` : "";
    throw new UsageError(`${(error as Error).message}${inShell}`);
  }
  return valueFromJson(json, "input");
}

/** Converts a value to JSON, with `null` for `undefined`. */
export function jsonOf(value: unknown): JsonValue {
  return value === undefined ? null : valueToJson(value as Value);
}

/** Formats a value as JSON: on one line if it is short, and otherwise indented. */
export function textOf(value: unknown): string {
  return jsonText(jsonOf(value));
}

/** Like `textOf`, for a value that is already in its JSON form. */
export function jsonText(json: unknown): string {
  const lineMax = 100;
  const line = JSON.stringify(json);
  return line.length <= lineMax ? line : JSON.stringify(json, undefined, 2);
}
