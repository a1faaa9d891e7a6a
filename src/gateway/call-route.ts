/**
 * The route `/fn/{function}/{key}/{handler}`, which calls a handler with JSON input. A query may
 * also be called with `GET`, passing its input as `?input=`.
 */
import type { CallOptions } from "../definition/calling/call-options.ts";
import type { Reply } from "../definition/calling/reply.ts";
import { limits } from "../model/limits.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import { bodyText } from "../transport/http-body.ts";
import type { HttpAnswer } from "../transport/http.ts";
import { demand, type AdmittedRequest } from "./authorization.ts";
import { callOptionsOf } from "./call-headers.ts";
import { inputOf, inputOfQuery, textAnswer } from "./json.ts";
import { checkMethod } from "./router.ts";
import { refuseIfStale } from "./stale-request.ts";

/** The untyped handle of a function that is known only by name. */
type Operations = Readonly<
  Record<string, (input?: unknown) => Promise<Reply<string | undefined>>>
> & {
  with(options: CallOptions): Operations;
};

/** Calls the handler or query that an HTTP request names, and returns the HTTP response. */
export async function answerCall(node: LatticeNode, request: AdmittedRequest): Promise<HttpAnswer> {
  const [functionName = "", key = "", operation = ""] = request.path;
  node.registry.checkForClients(functionName, operation);
  const { isQuery } = node.registry.operation(functionName, operation);
  if (isQuery) checkMethod(request, "GET", "POST");
  else checkMethod(request, "POST");
  demand(request, node.registry.permissionFor(functionName, operation), functionName, key);
  const { http, principal } = request;
  const input =
    http.method === "POST"
      ? inputOf(bodyText(await http.readBody(limits.clientPayloadBytesMax)))
      : inputOfQuery(request.query);
  const handle = node.get(functionName, key, {
    isUnconnected: true,
    principal: principal.id,
    wantsJson: true,
  }) as unknown as Operations;
  const options = callOptionsOf(http.headers);
  const called = options === undefined ? handle : handle.with(options);
  if (options !== undefined) refuseIfStale(node.parts.foundation.platform, http, options);
  const { value, degraded } = await called[operation]!(input);
  return textAnswer(value, degraded);
}
