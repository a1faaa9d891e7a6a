/** `GET /fn/{function}?prefix=&after=&limit=`: one page of its keys, as `client.keys` lists them. */
import { mergeCallOptions, noCallOptions } from "../definition/calling/call-options.ts";
import { limits } from "../model/limits.ts";
import { searchOperation } from "../model/readings.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import type { HttpAnswer } from "../transport/http.ts";
import type { KeysView } from "../views/views.ts";
import { demand, type AdmittedRequest } from "./admission.ts";
import { callOptionsOf } from "./call-headers.ts";
import { jsonAnswer } from "./json.ts";
import { checkMethod } from "./router.ts";

const limitDefault = 100;

/** @throws LatticeError `permission_denied` without the grant `list`, and as a search does */
export async function answerKeys(node: LatticeNode, request: AdmittedRequest): Promise<HttpAnswer> {
  checkMethod(request, "GET");
  const [functionName = ""] = request.path;
  const given = Object.fromEntries(new URLSearchParams(request.query));
  demand(request, "list", functionName, given["prefix"]);
  const { timeoutMs } = mergeCallOptions(noCallOptions, callOptionsOf(request.http.headers) ?? {});
  const options = { ...given, limit: Number(given["limit"] ?? limitDefault) };
  const { items, hasMore } = await node.parts.requests.ask<{ items: string[]; hasMore: boolean }>(
    node.identity.id,
    {
      operation: searchOperation,
      functionName,
      input: { type: "keys", where: {}, options },
      timeoutMs: timeoutMs ?? limits.deadlineMsDefault,
      isWanted: () => true,
    },
  );
  return jsonAnswer({ keys: items, hasMore } satisfies KeysView);
}
