/**
 * `GET /fn/{function}/{key}` returns a key's state, or streams its changes or those of a query's
 * result. An event's id is a hash of its content, so a reader that reconnects to any node is not
 * sent what it already has.
 */
import {
  callRules,
  mergeCallOptions,
  noCallOptions,
  type CallOptions,
} from "../definition/calling/call-options.ts";
import type { Reply } from "../definition/calling/reply.ts";
import type { Watch } from "../definition/calling/watch.ts";
import { checkOption } from "../definition/checks/options.ts";
import { LatticeError } from "../model/error.ts";
import { limits } from "../model/limits.ts";
import { SharedWatches } from "../features/watch/shared-watches.ts";
import type { LatticeNode } from "../node/lattice-node.ts";
import type { Platform } from "../platform/platform.ts";
import { checkStateReader } from "../runtime/clients/state-access.ts";
import type { HttpAnswer } from "../transport/http.ts";
import { credentialsOf, demand, endWithLogin, type AdmittedRequest } from "./authorization.ts";
import { callOptionsOf, numberOr } from "./call-headers.ts";
import { eventOf, EventStream, refusedId, streamHeaders, takeLastEventId } from "./event-stream.ts";
import { inputOfQuery, replyAnswer } from "./json.ts";
import { checkMethod } from "./router.ts";

/** The methods of a function's handle that are needed to watch it. */
interface Watchable {
  with(options: CallOptions): Watchable;
  watch(query?: string, input?: unknown): Watch<unknown>;
}

const rateParameter = "maxUpdatesPerSecond";

export class WatchRoute {
  readonly #platform: Pick<Platform, "timers">;
  readonly #watches = new SharedWatches(eventOf);

  constructor(platform: Pick<Platform, "timers">) {
    this.#platform = platform;
  }

  /** Streams a key's state, or a query's result, as server-sent events. */
  follow(node: LatticeNode, request: AdmittedRequest): HttpAnswer {
    const { path, query, http, principal } = request;
    const [, , operation] = path;
    const handle = watchableOf(node, request);
    const parameters = new URLSearchParams(query);
    const options = rateOf(parameters, checkWatchOptions(request));
    parameters.delete(rateParameter);
    const seenId = takeLastEventId(http, parameters);
    const input = operation === undefined ? undefined : inputOfQuery(parameters.toString());
    if (seenId === refusedId) return { status: 204, headers: {}, body: "" };
    const stream = new EventStream(this.#platform.timers, seenId);
    // A query's result may depend on the principal.
    const name = JSON.stringify([
      path,
      parameters.toString(),
      options,
      operation === undefined ? "" : principal.id,
    ]);
    const watch = (): Watch<unknown> =>
      handle.with({ ...options, awaitWatches: false }).watch(operation, input);
    const subscription = this.#watches.follow(name, watch, stream);
    const endLogin = endWithLogin(node, credentialsOf(http), principal, (error) =>
      stream.end(error),
    );
    stream.onEnd = () => {
      endLogin();
      subscription.leave();
    };
    return { status: 200, headers: streamHeaders, body: stream };
  }

  /** Answers with a key's current state. */
  async state(node: LatticeNode, request: AdmittedRequest): Promise<HttpAnswer> {
    checkMethod(request, "GET");
    watchableOf(node, request);
    const [functionName = "", key = ""] = request.path;
    const { timeoutMs = limits.deadlineMsDefault, readFrom } = checkWatchOptions(request);
    const late = new AbortController();
    const timer = this.#platform.timers.after(timeoutMs, () => {
      late.abort();
    });
    const states = node.reader.watch({
      functionName,
      key,
      query: undefined,
      input: undefined,
      principal: request.principal.id,
      saysDegraded: true,
      options: { signal: late.signal, readFrom },
    });
    try {
      for await (const state of states) return replyAnswer(state as Reply<unknown>);
    } catch (error) {
      if (!late.signal.aborted) throw error;
      throw new LatticeError("deadline_exceeded", "no node returned the key's state in time");
    } finally {
      timer.cancel();
    }
    throw new LatticeError("unavailable", "this node is leaving");
  }
}

/**
 * Returns the handle of the key that a request wants to watch.
 * @throws LatticeError if the watch is invalid or not permitted
 */
function watchableOf(node: LatticeNode, request: AdmittedRequest): Watchable {
  const { registry } = node;
  const [functionName = "", key = "", operation] = request.path;
  if (registry.find(functionName).isStateless && operation === undefined) {
    throw new LatticeError("invalid_argument", `${functionName} has no state`);
  }
  if (operation === undefined) checkStateReader(registry, { functionName, key }, request.principal);
  else {
    registry.checkForClients(functionName, operation);
    if (!registry.operation(functionName, operation).isQuery) {
      throw new LatticeError(
        "invalid_argument",
        `${operation} is a handler: only queries can be followed`,
      );
    }
    demand(request, "watch", functionName, key);
  }
  return node.get(functionName, key, { principal: request.principal.id });
}

/**
 * Reads a watch's `maxUpdatesPerSecond`. It can be given as a header, like any call option, or as a
 * query parameter, since an `EventSource` cannot set headers.
 * @throws LatticeError `invalid_argument`
 */
function rateOf(parameters: URLSearchParams, headers: CallOptions): CallOptions {
  const text = parameters.get(rateParameter);
  const given = text === null ? headers.maxUpdatesPerSecond : numberOr(text);
  return {
    maxUpdatesPerSecond: checkOption("watch", rateParameter, given, callRules[rateParameter]),
  };
}

/**
 * Returns a watch's options, and refuses consistency guarantees that a watch cannot give. A watch
 * shows the primary's state, and follows its function's `whenSplit`.
 * @throws LatticeError `invalid_argument`
 */
function checkWatchOptions({ http }: AdmittedRequest): CallOptions {
  const options = mergeCallOptions(noCallOptions, callOptionsOf(http.headers) ?? {});
  const { readFrom = "primary", whenSplit } = options;
  if ((readFrom === "primary" || readFrom === "any") && whenSplit !== "refuse") return options;
  const header =
    whenSplit === "refuse"
      ? "Lattice-When-Split: refuse"
      : `Lattice-Read-From: ${String(readFrom)}`;
  throw new LatticeError(
    "invalid_argument",
    `${header} does not apply to a whole state or an event stream: call a query instead, ` +
      "GET /fn/{function}/{key}/{query}",
  );
}
