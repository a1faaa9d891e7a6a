import { isRecord } from "../../definition/checks/options.ts";
import { UsageError } from "../usage-error.ts";
import { inputOf } from "../values.ts";

/**
 * Parses the conditions of a search or a range, which the nodes validate further.
 * @throws UsageError unless they are a JSON object
 */
export function conditionsOf(word = "{}", example = '{"amount":{"gte":100}}'): never {
  const where = inputOf(word);
  if (isRecord(where)) return where as never;
  throw new UsageError(`write conditions as JSON, such as '${example}'; got ${word}`);
}
