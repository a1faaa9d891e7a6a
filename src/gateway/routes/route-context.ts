/** The `ctx` of one request to a route. */
import type { HandleCall, HandleCallee, HandleWatch } from "../../definition/calling/handle.ts";
import type { Watch } from "../../definition/calling/watch.ts";
import type { Log } from "../../definition/contexts.ts";
import type { NodeClient } from "../../definition/node-client.ts";
import type { RouteContext } from "../../definition/routes.ts";
import { LatticeError } from "../../model/error.ts";
import { checkPrincipal, type Principal } from "../../model/principal.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { calleesOf, clientOf, type Interceptor } from "../../node/node-client.ts";
import { isBuiltIn } from "../../runtime/clients/access.ts";
import { TurnContext } from "../../runtime/context/turn-context.ts";
import { turnLogger } from "../../runtime/turns/turn-log.ts";
import type { Turn } from "../../runtime/turns/turn.ts";
import type { Sender } from "../../transport/node/fetch-exchange.ts";
import { isTrustedPage, type AllowedOrigins } from "../../transport/origins.ts";
import { atExpiry, credentialsOf, passedOn } from "../authorization.ts";
import { RouteLogin } from "./route-login.ts";
import { checkCall, permittedWatch } from "./user-grants.ts";
import { watchUntil } from "./watch-until.ts";

export interface Arrival {
  readonly request: Request;
  readonly sender: Sender;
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
    remoteAddress: arrival.sender.remoteAddress,
    log: visit.log,
  });
}

/** The functions that end a request's watches, and whether its response is over. */
interface OpenWatches {
  readonly ends: Set<() => void>;
  isOver: boolean;
}

class Visit {
  readonly #node: LatticeNode;
  readonly #turn: Turn;
  readonly #arrival: Arrival;
  /** The users whom `authenticate` has admitted, by id. */
  #logins: Map<string, RouteLogin> | undefined;
  #watches: OpenWatches | undefined;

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
    const { origins, sender } = this.#arrival;
    const { host } = new URL(request.url);
    const headers: Record<string, string> = { host, ...Object.fromEntries(request.headers) };
    if (isOfForeignPage(headers, origins)) delete headers["cookie"];
    const credentials = credentialsOf({ headers, remoteAddress: sender.remoteAddress });
    try {
      const principal = await access.admit(credentials);
      const logins = (this.#logins ??= new Map<string, RouteLogin>());
      if (logins.has(principal.id) && logins.get(principal.id)!.failure === undefined)
        return principal;
      const login = new RouteLogin(this.#node, credentials, principal);
      logins.set(principal.id, login);
      void sender.over.then(() => login.stop());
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
      if (user !== undefined) checkCall(this.#node, call, this.#standing(user));
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      return Promise.reject(error);
    }
    if (this.#turn.traceIdIfAny === "" || call.options.traceparent !== undefined)
      return perform(call);
    const { traceparent } = this.#turn.trace;
    return perform({ ...call, options: { ...call.options, traceparent } });
  }

  /** A watch ends with the response. A user's also ends with the login, as it does on a connection. */
  #watch(watch: HandleWatch, perform: HandleCallee["watch"], user?: Principal): Watch<unknown> {
    const values = perform(user ? permittedWatch(this.#node, watch, this.#standing(user)) : watch);
    return watchUntil(values, (end) => {
      const login = user && this.#logins?.get(user.id);
      const expiry = user && atExpiry(this.#node, user, end);
      const open = this.#openWatches();
      if (open.isOver) end();
      else if (login?.failure !== undefined) end(login.failure);
      for (const ends of [open.ends, login?.watches]) ends?.add(end);
      return () => {
        for (const ends of [open.ends, login?.watches]) ends?.delete(end);
        expiry?.cancel();
      };
    });
  }

  #openWatches(): OpenWatches {
    if (this.#watches !== undefined) return this.#watches;
    const open: OpenWatches = { ends: new Set(), isOver: false };
    this.#watches = open;
    void this.#arrival.sender.over.then(() => {
      open.isOver = true;
      for (const end of open.ends) end();
    });
    return open;
  }

  /** @throws LatticeError if the user's login has ended */
  #standing(user: Principal): Principal {
    const failure = this.#logins?.get(user.id)?.failure;
    if (failure !== undefined) throw failure;
    return user;
  }
}

/** Browsers send no `Origin` for an image or a script, but say that another site has asked for it. */
function isOfForeignPage(
  headers: Readonly<Record<string, string>>,
  allowed: AllowedOrigins,
): boolean {
  if ("origin" in headers) return !isTrustedPage(headers, allowed);
  const isEmbedded =
    headers["sec-fetch-site"] === "cross-site" && headers["sec-fetch-dest"] !== "document";
  return isEmbedded && !allowed.has(URL.parse(headers["referer"] ?? "")?.origin ?? "");
}
