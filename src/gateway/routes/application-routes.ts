/** Answers the requests that are not the node's own with the handler of `defineRoutes`. */
import { routesOf } from "../../definition/routes.ts";
import { noop } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import { limits } from "../../model/limits.ts";
import { shown } from "../../model/shown.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { RefusalLog } from "../../runtime/links/refusal-log.ts";
import type { Sender } from "../../transport/node/fetch-exchange.ts";
import { AllowedOrigins } from "../../transport/origins.ts";
import { secondsUntilRetry } from "../problem.ts";
import { routeOperation, runRequest, type RequestRun } from "../request-turn.ts";
import { isResponse, withoutTransferHeaders } from "../responses.ts";
import { routeContextOf } from "./route-context.ts";

/** Anybody can keep a request open, so routes get only a part of the calls that a node can hold. */
const openMax = limits.callsPerNodeMax / 2;

export class ApplicationRoutes {
  readonly #node: LatticeNode;
  readonly #origins: AllowedOrigins;
  /** Anybody can make a route late, by a slow upload, so this log is limited. */
  readonly #lateRoutes: RefusalLog;
  #openCount = 0;

  constructor(node: LatticeNode) {
    this.#node = node;
    this.#origins = new AllowedOrigins(node.parts.settings.allowedOrigins);
    const { clock, logger } = node.parts.foundation.platform;
    this.#lateRoutes = new RefusalLog(clock, logger);
  }

  /** Runs the handler for a request. Never rejects, and tells the sender no details of a failure. */
  async answer(request: Request, sender: Sender): Promise<Response> {
    const node = this.#node;
    const functionName = node.registry.routesName;
    if (functionName === undefined || node.registry.isProvisional || this.#openCount >= openMax)
      return unavailable();
    let thrown: unknown;
    let isAwaited = true;
    const run: RequestRun<Response>["run"] = async (definition, context) => {
      const ctx = routeContextOf(node, context, { request, sender, origins: this.#origins });
      try {
        const response = checked(await routesOf(definition)!(request, ctx));
        if (!isAwaited) response.body?.cancel().catch(noop);
        return response;
      } catch (error) {
        // Reading a body fails once its sender has left, which is no fault of the route.
        if (request.signal.aborted && error === request.signal.reason) return failure(400);
        throw (thrown = error);
      }
    };
    const traceparent = request.headers.get("traceparent") ?? "";
    this.#openCount += 1;
    try {
      const operation = routeOperation;
      return await runRequest(node, { functionName, operation, principal: "", traceparent, run });
    } catch (error) {
      isAwaited = false;
      if (thrown !== undefined) return ofThrown(thrown);
      return this.#ofTurnFailure(error as LatticeError, functionName);
    } finally {
      this.#openCount -= 1;
    }
  }

  /** Answers for a route that has missed its deadline, or that the node could not run to its end. */
  #ofTurnFailure(error: LatticeError, functionName: string): Response {
    if (error.code !== "deadline_exceeded") return unavailable(error);
    this.#lateRoutes.warn("a route has missed its deadline", "", { function: functionName });
    return failure(504);
  }
}

function checked(result: unknown): Response {
  if (!isResponse(result))
    throw new TypeError(`the route returned ${shown(result)}: return a Response`);
  if (result.bodyUsed || result.body?.locked === true)
    throw new TypeError("the route returned a Response that has been read");
  // Only a response that `fetch` has made has a URL.
  if (result.url === "") return result;
  const { body, status, statusText, headers } = result;
  return new Response(body, { status, statusText, headers: withoutTransferHeaders(headers) });
}

function ofThrown(thrown: unknown): Response {
  return thrown instanceof LatticeError && thrown.retryable ? unavailable(thrown) : failure(500);
}

export function unavailable(error?: LatticeError): Response {
  return failure(503, { "retry-after": secondsUntilRetry(error ?? {}) });
}

const texts = {
  400: "Bad Request",
  500: "Internal Server Error",
  503: "Service Unavailable",
  504: "Gateway Timeout",
};

function failure(status: keyof typeof texts, headers: Record<string, string> = {}): Response {
  return new Response(`${texts[status]}\n`, { status, headers });
}
