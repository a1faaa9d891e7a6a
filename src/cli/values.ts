/** Inputs and results as people and shells write them. */
import type { Value } from "latticework";
import { checkJsonNumbers } from "../codec/json-numbers.ts";
import { valueFromJson, valueToJson, type JsonValue } from "../codec/value-json.ts";
import { quoted } from "../views/wording.ts";
import { UsageError } from "./usage-error.ts";

/**
 * JSON, or the word itself: `tea` needs no quotes within quotes.
 * @throws UsageError for a number that would arrive as another
 */
export function inputOf(word: string): Value {
  let json: unknown;
  try {
    // `"$(cat input.json)"` passes a byte-order mark on.
    json = JSON.parse(word.replace(/^\uFEFF/, ""));
  } catch {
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

/** `undefined` has no JSON; `null` comes nearest. */
export function jsonOf(value: unknown): JsonValue {
  return value === undefined ? null : valueToJson(value as Value);
}

/** Short values stay on one line. */
export function textOf(value: unknown): string {
  const lineMax = 100;
  const json = jsonOf(value);
  const line = JSON.stringify(json);
  return line.length <= lineMax ? line : JSON.stringify(json, undefined, 2);
}
