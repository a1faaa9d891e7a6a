/** The `ctx` of one request to a route. */
import type { HandleCall, HandleCallee, HandleWatch } from "../../definition/calling/handle.ts";
import type { Watch } from "../../definition/calling/watch.ts";
import type { Log } from "../../definition/contexts.ts";
import type { NodeClient } from "../../definition/node-client.ts";
import type { RouteContext } from "../../definition/routes.ts";
import { noop } from "../../model/empty.ts";
import { LatticeError } from "../../model/error.ts";
import { checkPrincipal, type Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { calleesOf, clientOf, type Interceptor } from "../../node/node-client.ts";
import { isBuiltIn, type Credentials } from "../../runtime/clients/access.ts";
import { TurnContext } from "../../runtime/context/turn-context.ts";
import { turnLogger } from "../../runtime/turns/turn-log.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import { isTrustedPage, type AllowedOrigins } from "../../transport/origins.ts";
import { credentialsOf, endWithLogin, passedOn } from "../authorization.ts";
import { checkCall, permittedWatch } from "./user-grants.ts";
import { watchUntil } from "./watch-until.ts";

export interface Arrival {
  readonly request: Request;
  readonly remoteAddress: string;
  readonly origins: AllowedOrigins;
}

export function routeContextOf(
  node: LatticeNode,
  context: TurnContext,
  arrival: Arrival,
): RouteContext {
  const visit = new Visit(node, TurnContext.turnOf(context), arrival);
  return Object.assign(visit.clientAs(undefined), {
    authenticate: (request: Request) => visit.authenticate(request),
    as: (principal: Principal) => {
      if (principal !== passedOn && !isBuiltIn(principal)) checkPrincipal(principal);
      return visit.clientAs(principal);
    },
    remoteAddress: arrival.remoteAddress,
    log: visit.log,
  });
}

class Visit {
  readonly #node: LatticeNode;
  readonly #turn: Turn;
  readonly #arrival: Arrival;
  /** The credentials behind each id that `authenticate` has returned. */
  #logins: Map<string, { credentials: Credentials; principal: Principal }> | undefined;

  constructor(node: LatticeNode, turn: Turn, arrival: Arrival) {
    this.#node = node;
    this.#turn = turn;
    this.#arrival = arrival;
  }

  /** Its logger is made only when it is used, because that needs the ids of a trace. */
  get log(): Log {
    const at =
      (level: keyof Log): Log[keyof Log] =>
      (...line) => {
        const { logger } = this.#node.parts.foundation.platform;
        turnLogger(this.#turn, logger, this.#turn.trace.traceId)[level](...line);
      };
    return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
  }

  async authenticate(request: Request): Promise<Principal | undefined> {
    const { access } = this.#node;
    if (access.isOpen) return passedOn;
    const { origins, remoteAddress } = this.#arrival;
    const { host } = new URL(request.url);
    const headers: Record<string, string> = { host, ...Object.fromEntries(request.headers) };
    if ("origin" in headers && !isTrustedPage(headers, origins)) delete headers["cookie"];
    const credentials = credentialsOf({ headers, remoteAddress });
    try {
      const principal = await access.admit(credentials);
      (this.#logins ??= new Map()).set(principal.id, { credentials, principal });
      return principal;
    } catch (error) {
      if (error instanceof LatticeError && error.code === "unauthenticated") return undefined;
      throw error;
    }
  }

  clientAs(principal: Principal | undefined): NodeClient {
    const interceptor: Interceptor = {
      principal,
      call: (call, perform) => this.#call(call, perform, principal),
      watch: (watch, perform) => this.#watch(watch, perform, principal),
    };
    return clientOf(calleesOf(this.#node, interceptor));
  }

  #call(call: HandleCall, perform: HandleCallee["call"], user?: Principal): Promise<unknown> {
    try {
      if (user !== undefined) checkCall(this.#node, call, user);
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      return Promise.reject(error);
    }
    if (this.#turn.traceIdIfAny === "" || call.options.traceparent !== undefined)
      return perform(call);
    const { traceparent } = this.#turn.trace;
    return perform({ ...call, options: { ...call.options, traceparent } });
  }

  /** A watch ends when the client leaves. A user's also ends with the login, as it does on a connection. */
  #watch(watch: HandleWatch, perform: HandleCallee["watch"], user?: Principal): Watch<unknown> {
    const values = perform(user === undefined ? watch : permittedWatch(this.#node, watch, user));
    return watchUntil(values, (end) => {
      const { signal } = this.#arrival.request;
      const left = (): void => end();
      if (signal.aborted) left();
      signal.addEventListener("abort", left);
      const stopLogin = user === undefined ? noop : this.#endWithLogin(user, end);
      return () => {
        signal.removeEventListener("abort", left);
        stopLogin();
      };
    });
  }

  #endWithLogin(user: Principal, end: (error: LatticeError) => void): () => void {
    const { credentials, principal = user } = this.#logins?.get(user.id) ?? {};
    return endWithLogin(this.#node, credentials, principal, end);
  }
}
