/** The `ctx` of one request to a route. */
import {
  mayWrite,
  type HandleCall,
  type HandleCallee,
  type HandleWatch,
} from "../../definition/calling/handle.ts";
import type { Watch } from "../../definition/calling/watch.ts";
import type { Log } from "../../definition/contexts.ts";
import type { RouteContext } from "../../definition/routes.ts";
import { LatticeError } from "../../model/error.ts";
import { checkPrincipal, type Principal } from "../../model/principal.ts";
import { lastingClient, lastingClientOf } from "../../node/lasting-client.ts";
import type { LatticeNode } from "../../node/lattice-node.ts";
import { calleesOf, clientOf, type Interceptor } from "../../node/node-client.ts";
import { outlive } from "../../platform/node/outlived-errors.ts";
import { isBuiltIn } from "../../runtime/clients/access.ts";
import { isTrustedPage, type AllowedOrigins } from "../../transport/origins.ts";
import { atExpiry, credentialsOf, passedOn } from "../authorization.ts";
import type { RequestLife } from "./request-life.ts";
import { ShownCredentials } from "./route-login.ts";
import { checkCall, permittedWatch } from "./user-grants.ts";
import { watchUntil } from "./watch-until.ts";

export function routeContextOf(
  node: LatticeNode,
  life: RequestLife,
  origins: AllowedOrigins,
): RouteContext {
  const clientAs = (principal?: Principal) =>
    clientOf(calleesOf(node, new RouteCalls(node, life, principal)));
  return Object.assign(clientAs(), {
    authenticate: (request: Request) => authenticate(node, life, request, origins),
    as: (principal: Principal) => {
      if (principal !== passedOn && !isBuiltIn(principal)) checkPrincipal(principal);
      return clientAs(principal);
    },
    upgrade: () => life.offerSocket(),
    now: node.parts.clusterNow,
    remoteAddress: life.exchange.remoteAddress,
    log: logOf(life),
    [lastingClient]: lastingClientOf(node),
  });
}

/** The logger is made only when it is used, because that needs the ids of a trace. */
function logOf({ run }: RequestLife): Log {
  const at =
    (level: keyof Log): Log[keyof Log] =>
    (...line) =>
      run.logger[level](...line);
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}

async function authenticate(
  { access }: LatticeNode,
  life: RequestLife,
  request: Request,
  origins: AllowedOrigins,
): Promise<Principal | undefined> {
  if (access.isOpen) return passedOn;
  const headers = headersOf(request);
  if (isOfForeignPage(headers, origins)) delete headers["cookie"];
  const { remoteAddress } = life.exchange;
  const credentials = new ShownCredentials(credentialsOf({ headers, remoteAddress }));
  let principal: Principal | undefined;
  try {
    principal = await access.admit(credentials.given);
  } catch (error) {
    if (!(error instanceof LatticeError && error.code === "unauthenticated")) throw error;
  }
  life.noteLogin(credentials, principal);
  return principal;
}

export function headersOf({ url, headers }: Request): Record<string, string> {
  return { host: new URL(url).host, ...Object.fromEntries(headers) };
}

/** Ties the calls and watches of a client to its request, and holds those of a user to the user's grants. */
class RouteCalls implements Interceptor {
  readonly principal: Principal | undefined;
  readonly #node: LatticeNode;
  readonly #life: RequestLife;

  constructor(node: LatticeNode, life: RequestLife, principal: Principal | undefined) {
    this.principal = principal;
    this.#node = node;
    this.#life = life;
  }

  call(call: HandleCall, perform: HandleCallee["call"]): Promise<unknown> {
    const life = this.#life;
    try {
      if (life.lateness !== undefined) throw life.lateness;
      if (this.principal !== undefined) checkCall(this.#node, call, this.#standing(this.principal));
    } catch (error) {
      if (!(error instanceof LatticeError)) throw error;
      return Promise.reject(error);
    }
    const result = perform(this.#completed(call));
    const { registry } = this.#node;
    const isChange =
      registry.has(call.functionName) && mayWrite(call, registry.find(call.functionName));
    return isChange ? life.noteChange(result) : result;
  }

  /** Adds the request's trace and, to a trusted call with an idempotency key, its user. */
  #completed(call: HandleCall): HandleCall {
    const { run, user } = this.#life;
    const { options } = call;
    const traceparent = options.traceparent === undefined ? run.traceparent : undefined;
    const traced = traceparent ? { ...call, options: { ...options, traceparent } } : call;
    const isKeyed = this.principal === undefined && options.idempotencyKey !== undefined;
    return isKeyed ? { ...traced, user } : traced;
  }

  watch(watch: HandleWatch, perform: HandleCallee["watch"]): Watch<unknown> {
    const [node, user] = [this.#node, this.principal];
    const values = perform(user ? permittedWatch(node, watch, this.#standing(user)) : watch);
    return watchUntil(values, (end) => {
      const forget = this.#life.addWatch(end);
      const expiry = user && atExpiry(node, user, (error) => end(outlive(error)));
      return () => {
        forget();
        expiry?.cancel();
      };
    });
  }

  /** @throws LatticeError if the user's login has ended */
  #standing(user: Principal): Principal {
    const failure = this.#life.endOfLogin(user);
    if (failure !== undefined) throw outlive(failure);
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
