import { isRecord } from "../../definition/checks/options.ts";
import { UsageError } from "../usage-error.ts";
import { inputOf } from "../values.ts";

/** The conditions of a search, which the nodes check further. @throws UsageError */
export function conditionsOf(word = "{}"): never {
  const where = inputOf(word);
  if (isRecord(where)) return where as never;
  throw new UsageError(`write conditions as JSON, such as '{"amount":{"gte":100}}'; got ${word}`);
}
