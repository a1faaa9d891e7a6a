/** Converts the inputs and results of calls from and to JSON. */
import type { Reply } from "../definition/calling/reply.ts";
import { checkJsonNumbers } from "../codec/json-numbers.ts";
import { valueFromJson, valueToJson } from "../codec/value-json.ts";
import { LatticeError } from "../model/error.ts";
import { checkValue } from "../model/value-check.ts";
import type { Value } from "../model/value.ts";
import type { HttpAnswer } from "../transport/http.ts";

/** Returns a value as a JSON response, or 204 for `undefined`, which JSON cannot express. */
export function jsonAnswer(value: unknown): HttpAnswer {
  return replyAnswer({ value, degraded: false });
}

/** The header that marks an answer which was given without a majority of the key's owners. */
export const degradedHeader = "lattice-degraded";

/** Answers with a call's result, and says whether it was served degraded. */
export function replyAnswer({
  value,
  degraded,
}: Pick<Reply<unknown>, "value" | "degraded">): HttpAnswer {
  const json = value === undefined ? undefined : JSON.stringify(valueToJson(value as Value));
  return textAnswer(json, degraded);
}

/** Answers like `replyAnswer`, with a result that is JSON text already. */
export function textAnswer(json: string | undefined, degraded: boolean): HttpAnswer {
  const headers = json === undefined ? {} : jsonHeaders;
  return {
    status: json === undefined ? 204 : 200,
    headers: degraded ? { ...headers, [degradedHeader]: "true" } : headers,
    body: json ?? "",
  };
}

const jsonHeaders = Object.freeze({ "content-type": "application/json" });
/** Matches the start of `"$bytes"` in JSON text, however it is spelled. */
const mayHaveBytes = /"(\$|\\u0024)/;

/**
 * Parses a call's JSON input. An empty text gives `undefined`.
 * @throws LatticeError `invalid_argument`
 */
export function inputOf(text: string): Value | undefined {
  if (text === "") return undefined;
  let json: unknown;
  try {
    // A body that comes from a file may begin with a byte-order mark.
    json = JSON.parse(text.startsWith("\uFEFF") ? text.slice(1) : text);
  } catch (error) {
    const why = error instanceof Error ? error.message : String(error);
    throw new LatticeError("invalid_argument", `the input is not JSON: ${why}`, { cause: error });
  }
  checkJsonNumbers(text);
  return mayHaveBytes.test(text) ? valueFromJson(json, "input") : checkValue(json, "input");
}

/**
 * Parses the JSON in the `?input=` parameter of a `GET` request.
 * @throws LatticeError `invalid_argument`, also for any other parameter, so that mistakes are not
 *   silently ignored
 */
export function inputOfQuery(query: string): Value | undefined {
  if (query === "") return undefined;
  const parameters = new URLSearchParams(query);
  const other = [...parameters.keys()].find((name) => name !== "input");
  if (other === undefined) return inputOf(parameters.get("input") ?? "");
  const message = `there is no parameter ${other.slice(0, 128)}: write the input as JSON, ?input={…}`;
  throw new LatticeError("invalid_argument", message);
}
