/**
 * Returns a page of a table's rows. Row keys in the parameters are JSON.
 *
 *   GET /fn/{function}/{key}/{table}:rows?gt=&gte=&lt=&lte=&prefix=&descending=&after=&limit=
 */
import { mergeCallOptions, noCallOptions } from "../definition/calling/call-options.ts";
import type { Reply } from "../definition/calling/reply.ts";
import { quote } from "../definition/checks/known-names.ts";
import { invalid } from "../definition/checks/options.ts";
import { checkStateReader } from "../runtime/clients/state-access.ts";
import { checkTable } from "../features/rows/read-rows.ts";
import { limits } from "../model/limits.ts";
import { rowsOperation } from "../model/readings.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import type { HttpAnswer } from "../transport/http.ts";
import type { AdmittedRequest } from "./authorization.ts";
import { callOptionsOf } from "./call-headers.ts";
import { inputOf, replyAnswer } from "./json.ts";
import { checkMethod } from "./router.ts";

const suffix = ":rows";

/** Whether a request under `/fn` asks for rows. No handler's name contains a colon. */
export function isOfRows({ path }: AdmittedRequest): boolean {
  return path[2]?.endsWith(suffix) === true;
}

export async function answerRows(node: LatticeNode, request: AdmittedRequest): Promise<HttpAnswer> {
  checkMethod(request, "GET");
  const [functionName = "", key = "", last = ""] = request.path;
  checkStateReader(node.registry, { functionName, key }, request.principal);
  const table = checkTable(node.registry.find(functionName), last.slice(0, -suffix.length));
  const texts = [...new URLSearchParams(request.query)];
  const range = Object.fromEntries(texts.map(([name, text]) => [name, parameterOf(name, text)]));
  const given = mergeCallOptions(noCallOptions, callOptionsOf(request.http.headers) ?? {});
  const page = await node.reader.call({
    functionName,
    key,
    operation: rowsOperation,
    input: { table, range },
    options: { ...given, timeoutMs: given.timeoutMs ?? limits.deadlineMsDefault, reply: "full" },
  });
  return replyAnswer(page as Reply<unknown>);
}

function parameterOf(name: string, text: string): unknown {
  if (name === "descending" && text === "") return true;
  // JSON has no Infinity. A page still ends at its own limits, and says so in `hasMore`.
  if (name === "limit" && text === "Infinity") return Number.MAX_SAFE_INTEGER;
  try {
    return inputOf(text);
  } catch {
    throw invalid("rows", `write ${quote(name)} as JSON, such as 7, "ann" or [7,"ann"]`);
  }
}
